import TestSupport
import Testing

@testable import AviaryDoctor

/// Checks of values that Apache's servers and earlier releases do not report.
@Suite(.unit)
struct ReleaseDifferenceTests {
    private static let aviary = "3.9.5-aviary-0.6.0, built on x"

    private static func diagnosis(_ check: String, _ change: (inout [MemberFacts]) -> Void)
        -> Diagnosis
    {
        var facts = DoctorTests.healthy
        change(&facts.members)
        return Diagnosis(facts, DoctorCheck.all.filter { $0.name == check })
    }

    @Test func `a release that reports none of its own values changes no exit status`() {
        var facts = DoctorTests.healthy
        facts.members[0].now.server["Zookeeper version"] = Self.aviary
        let diagnosis = Diagnosis(facts, DoctorCheck.all)
        #expect(diagnosis.skipped.isEmpty)
        #expect(diagnosis.unexamined == [])
        #expect(Set(diagnosis.findings.map(\.severity)) == [.remark])
    }

    @Test(arguments: [
        ("snapshots", "snapshot_failed"),
        ("unresolved-flags", "flags_unconfirmed"),
    ])
    func `an earlier release is named, and hides no other member's problem`(
        check: String, key: String
    ) {
        let diagnosis = Self.diagnosis(check) { members in
            for index in members.indices {
                members[index].now.server["Zookeeper version"] = Self.aviary
            }
            members[1].now.values?[key] = "1"
            members[2].now.values?[key] = "0"
        }
        #expect(diagnosis.findings.map(\.severity.isProblem) == [true, false])
        #expect(diagnosis.findings.first?.problem.contains("zk2:2181") == true)
        #expect(diagnosis.findings.last?.problem.hasSuffix("Aviary on zk1:2181.") == true)
        #expect(diagnosis.skipped.isEmpty)
    }

    @Test func `a failed snapshot is not a disk problem that blocks a change of members`() {
        var sample = MemberSample()
        sample.values = ["snapshot_failed": "1"]
        #expect(sample.diskProblem == nil)
    }

    @Test func `sizes are judged by a raised jute.maxbuffer, and otherwise by the default`() {
        func severities(size: Int, limit: Int?) -> [Finding.Severity] {
            ["large-answers", "large-requests"].flatMap { check in
                Self.diagnosis(check) { members in
                    members[1].now.values?["max_client_response_size"] = "\(size)"
                    members[1].now.values?["max_proposal_size"] = "\(size)"
                    members[1].now.values?["jute_maxbuffer_bytes"] = limit.map { "\($0)" }
                }.findings.map(\.severity)
            }
        }
        #expect(severities(size: 3_200_000, limit: 4_000_000) == [.remark])
        #expect(severities(size: 3_200_001, limit: 4_000_000) == [.soon, .soon])
        #expect(severities(size: 900_000, limit: nil) == [.soon, .soon])
        #expect(severities(size: 90_000, limit: 100_000) == [])
    }
}
