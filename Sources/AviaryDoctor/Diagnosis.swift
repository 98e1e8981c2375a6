/// What the checks have to say, put in order.
package struct Diagnosis: Sendable {
    package let facts: EnsembleFacts
    /// The most urgent first.
    package let findings: [Finding]
    /// Checks that found nothing.
    package let silentCount: Int
    /// Checks that were not made, by what they need.
    package let missing: [(need: String, count: Int)]

    package init(_ facts: EnsembleFacts, _ checks: [DoctorCheck]) {
        self.facts = facts
        var findings: [Finding] = []
        var needs: [String: Int] = [:]
        var silentCount = 0
        for check in checks {
            switch check.outcome(facts) {
            case .found(let found):
                findings += found
                if found.isEmpty { silentCount += 1 }
            case .notMade(let need): needs[need, default: 0] += 1
            }
        }
        self.findings = findings.enumerated()
            .sorted { ($0.element.urgency, $0.offset) < ($1.element.urgency, $1.offset) }
            .map(\.element)
        self.silentCount = silentCount
        missing = needs.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }
}
