import AviaryCore

/// The load of an ensemble, as `aviary top --json` prints it and the console shows it.
package struct LoadSummary: Encodable, Sendable {
    package struct Member: Encodable, Sendable {
        package let name: String
        /// Why the member was not measured; nil if it was.
        package let problem: String?
        package var largestHolder: MemoryHolder?
    }

    package enum Answer: Sendable {
        case report(LoadReport)
        /// A phrase that follows the member's name.
        case problem(String)
    }

    package let seconds: Double
    package let restricted: Bool
    package let members: [Member]
    /// The rows of each grouping.
    package let top: [String: [LoadRanking.Row]]
    package let slow: [SlowEntry]

    package init(
        _ answers: [(name: String, answer: Answer)], by groupings: [LoadRanking.Grouping],
        measure: LoadRanking.Measure, subtree: String? = nil, limit: Int
    ) {
        var reports: [(name: String, report: LoadReport)] = []
        members = answers.map { name, answer in
            switch answer {
            case .problem(let problem): return Member(name: name, problem: problem)
            case .report(let report):
                reports.append((name, report))
                return Member(name: name, problem: nil, largestHolder: report.largestHolder)
            }
        }
        let merged = LoadReport(merging: reports)
        let ranking = LoadRanking(merged, measure: measure, subtree: subtree)
        seconds = merged.seconds
        restricted = merged.restricted
        top = groupings.reduce(into: [:]) { $0[$1.rawValue] = ranking.rows(by: $1, limit: limit) }
        slow = Self.newest(limit, of: ranking.slow)
    }

    /// Shares the rows among the causes, so that a rare cause is not crowded out.
    private static func newest(_ limit: Int, of entries: [SlowEntry]) -> [SlowEntry] {
        let ranked = Dictionary(grouping: entries.indices) { entries[$0].cause }.values.flatMap {
            $0.enumerated()
        }
        return ranked.sorted { ($0.offset, $0.element) < ($1.offset, $1.element) }.prefix(limit)
            .map(\.element).sorted().map { entries[$0] }
    }
}
