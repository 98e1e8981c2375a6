package import AviaryCore

/// Turns a report into the rows of `aviary top`.
package struct LoadRanking: Sendable {
    package enum Grouping: String, CaseIterable, Sendable {
        case client, host, identity, tenant, path, operation
    }

    package enum Measure: String, CaseIterable, Sendable {
        case work, requests, bytes, events, errors

        func of(_ counts: LoadCounts) -> Double {
            switch self {
            case .work: Double(counts.work)
            case .requests: Double(counts.requests)
            case .bytes: Double(counts.bytesIn) + Double(counts.bytesOut)
            case .events: Double(counts.events)
            case .errors: Double(counts.errors)
            }
        }

        func of(_ entries: [LoadReport.Entry]) -> Double {
            entries.reduce(0) { $0 + of($1.counts) }
        }
    }

    package struct Row: Hashable, Encodable, Sendable {
        package let name: String
        package let counts: LoadCounts
        /// Its part of the measure, from 0 to 1.
        package let share: Double
        /// False if the counts are estimated from samples.
        package let exact: Bool
        /// The client, path and operation that contribute most to the row.
        package let client: LoadClient?
        package let path: String?
        package let operation: String?
    }

    private typealias Group = (name: String, entries: [LoadReport.Entry])

    /// A path with less of the load is counted for its parent.
    static let minimumPathShare = 0.05

    private let clients: [LoadReport.Entry]?
    private let samples: [LoadReport.Entry]
    private let measure: Measure
    private let root: String
    package let slow: [SlowEntry]

    /// - Parameter subtree: counts only the requests for this node and its descendants.
    package init(_ report: LoadReport, measure: Measure = .work, subtree: String? = nil) {
        func isIncluded(_ path: String?) -> Bool {
            guard let subtree else { return true }
            guard let path else { return false }
            return subtree == "/" || (path + "/").utf8.starts(with: (subtree + "/").utf8)
        }
        clients = subtree == nil ? report.clients : nil
        samples = report.samples.filter { isIncluded($0.path) }
        slow = report.slow.filter { isIncluded($0.path) }
        root = subtree ?? "/"
        self.measure = measure
    }

    /// The rows with the highest measure first.
    package func rows(by grouping: Grouping, limit: Int) -> [Row] {
        let exact = grouping == .path || grouping == .operation ? nil : clients
        let total = measure.of(exact ?? samples)
        let sampled = groups(of: samples, by: grouping)
        let details = Dictionary(sampled.map { ($0.name, $0.entries) }, uniquingKeysWith: +)
        return (exact.map { groups(of: $0, by: grouping) } ?? sampled).prefix(limit).map {
            name, entries in
            let own = details[name] ?? []
            return Row(
                name: name, counts: entries.reduce(into: LoadCounts()) { $0.add($1.counts) },
                share: total > 0 ? measure.of(entries) / total : 0, exact: exact != nil,
                client: groups(of: entries, by: .client).first?.entries.first?.client,
                path: grouping == .path ? name : groups(of: own, by: .path).first?.name,
                operation: groups(of: own, by: .operation).first?.name)
        }
    }

    private func groups(of entries: [LoadReport.Entry], by grouping: Grouping) -> [Group] {
        let groups: [String?: [LoadReport.Entry]] =
            switch grouping {
            case .client: Dictionary(grouping: entries) { $0.client.name }
            case .host: Dictionary(grouping: entries, by: \.client.host)
            case .identity: Dictionary(grouping: entries, by: \.client.identity)
            case .tenant: Dictionary(grouping: entries, by: \.client.tenant)
            case .operation: Dictionary(grouping: entries, by: \.operation)
            case .path: prefixes(of: entries.filter { $0.path != nil })
            }
        let measured = groups.map {
            (size: measure.of($0.value), name: $0.key ?? "(none)", entries: $0.value)
        }
        return measured.filter { $0.size > 0 }.sorted { ($1.size, $0.name) < ($0.size, $1.name) }
            .map { ($0.name, $0.entries) }
    }

    /// The hierarchical heavy hitters: the deepest prefixes that have `minimumPathShare` of the load,
    /// not counting their descendants that have rows of their own.
    private func prefixes(of entries: [LoadReport.Entry]) -> [String?: [LoadReport.Entry]] {
        let threshold = measure.of(entries) * Self.minimumPathShare
        var rest = entries.map { (names: Self.names(in: $0.path ?? ""), entry: $0) }
        var found: [String?: [LoadReport.Entry]] = [:]
        let top = Self.names(in: root).count
        for depth in stride(from: rest.map(\.names.count).max() ?? 0, through: top, by: -1) {
            let groups = Dictionary(grouping: rest.filter { $0.names.count >= depth }) {
                $0.names[..<depth]
            }
            rest.removeAll { $0.names.count >= depth }
            for (names, members) in groups {
                if depth == top || measure.of(members.map(\.entry)) >= threshold {
                    found["/" + names.joined(separator: "/")] = members.map(\.entry)
                } else {
                    rest += members
                }
            }
        }
        return found
    }

    private static func names(in path: String) -> [String] {
        path.utf8.split(separator: UInt8(ascii: "/")).map { String(decoding: $0, as: UTF8.self) }
    }
}
