import AviaryCore
import AviaryLoad
import AviaryText
import AviaryWire

/// The tables of `aviary top`, as text in which clients' control characters are escaped.
struct TopView: Sendable {
    static let overview: [LoadRanking.Grouping] = [.client, .path, .operation]

    /// Empty for the slow requests alone.
    var groupings: [LoadRanking.Grouping]
    var measure: LoadRanking.Measure
    let subtree: String?
    var limit: Int
    /// The width of the terminal. The rows of a wider table continue on a second line.
    var columns = Int.max

    func summary(of answers: LoadPoller.Answers) -> LoadSummary {
        LoadSummary(answers, by: groupings, measure: measure, subtree: subtree, limit: limit)
    }

    func lines(of summary: LoadSummary) -> [String] {
        let measured = Words.count(summary.members.count { $0.problem == nil }, "member")
        let period =
            groupings.isEmpty
            ? "slow requests of the last 10 minutes"
            : "per second over the last \(Self.number(summary.seconds)) s, by \(measure.rawValue)"
        var lines = ["\(measured), \(period)" + (subtree.map { ", under \($0)" } ?? "")]
        lines += summary.members.compactMap { member in
            member.problem.map { "Not measured: \(member.name) \($0)" }
        }
        if groupings.count > 1 {
            lines += summary.members.compactMap { member in
                member.largestHolder.map { "Memory on \(member.name): \($0.phrase)" }
            }
        }
        if summary.restricted {
            lines.append(
                "Not logged in as an administrator: identities and private paths are hidden.")
        }
        for grouping in groupings {
            lines +=
                [""]
                + table(
                    summary.top[grouping.rawValue] ?? [], by: grouping, seconds: summary.seconds)
        }
        if groupings.count != 1 { lines += [""] + table(summary.slow) }
        return lines.map(Self.shown)
    }

    private func table(
        _ rows: [LoadRanking.Row], by grouping: LoadRanking.Grouping, seconds: Double
    ) -> [String] {
        let figures = ["SHARE", "REQS", "BYTES", "EVENTS", "ERRORS", "CONNS"].map {
            ($0, TextTable.Side.right)
        }
        var table = TextTable(
            figures + [(grouping.rawValue.uppercased(), .left), ("MOSTLY", .left)])
        var numbers = TextTable(figures)
        var texts = [grouping.rawValue.uppercased()]
        for row in rows {
            let counts = row.counts
            let totals = [
                counts.requests, counts.bytesIn &+ counts.bytesOut, counts.events, counts.errors,
                counts.connects,
            ]
            // They are ranked separately, and need not belong to the same requests.
            let subjects = [
                grouping == .operation ? nil : row.operation, grouping == .path ? nil : row.path,
            ].compactMap(\.self)
            let mostly = [
                subjects.isEmpty ? nil : subjects.joined(separator: "; "),
                grouping == .client ? nil : row.client.map { "by \($0.name)" },
            ]
            let rates = totals.map { Self.number(Double($0) / max(1, seconds)) }
            let names = [row.name, mostly.compactMap(\.self).joined(separator: " ")].map(Self.shown)
            let cells = [Self.number(100 * row.share) + "%"] + rates
            table.add(cells + names)
            numbers.add(cells)
            texts.append(names.filter { !$0.isEmpty }.joined(separator: ", mostly "))
        }
        let lines = table.lines { $0 }
        if lines.allSatisfy({ DisplayWidth.of($0) <= columns }) { return lines }
        return zip(numbers.lines { $0 }, texts).flatMap { wrapped($1, after: $0) }
    }

    private func wrapped(_ text: String, after numbers: String) -> [String] {
        var first = numbers + " "
        var words = text.split(separator: " ", omittingEmptySubsequences: false)[...]
        while let word = words.first, DisplayWidth.of("\(first) \(word)") <= columns {
            first += " \(words.removeFirst())"
        }
        return words.isEmpty ? [first] : [first, "       " + words.joined(separator: " ")]
    }

    private func table(_ slow: [SlowEntry]) -> [String] {
        if slow.isEmpty { return ["No slow requests were recorded in the last 10 minutes."] }
        var table = TextTable([
            ("SLOW (UTC)", .left), ("MS", .right), ("WAITED FOR", .left), ("MEMBER", .left),
            ("REQUEST", .left), ("CLIENT", .left),
        ])
        for entry in slow {
            let time = Timestamp(milliseconds: entry.time).text.drop { $0 != "T" }.dropFirst()
                .prefix(8)
            let cells = [
                entry.pending ? "pending" : String(time), "\(entry.waits.total)",
                entry.cause.phrase,
                entry.member ?? "", "\(entry.operation) \(entry.path ?? "")", entry.client.name,
            ]
            table.add(cells.map(Self.shown))
        }
        return table.lines { $0 }
    }

    private static func shown(_ text: String) -> String { Path.shown(Array(text.utf8)) }

    /// Two or three digits, as in 0.4, 37 or 1.2M.
    private static func number(_ value: Double) -> String {
        var (scaled, units) = (value, ["", "k", "M", "G", "T"][...])
        while scaled >= 999.5, units.count > 1 {
            (scaled, units) = (scaled / 1000, units.dropFirst())
        }
        guard let tenths = Int(exactly: (10 * scaled).rounded()) else { return "?" }
        let digits =
            tenths >= 100 || tenths == 0 ? "\((tenths + 5) / 10)" : "\(tenths / 10).\(tenths % 10)"
        return digits + (units.first ?? "")
    }
}
