import AviaryCommandLine
import AviaryText
import Histogram

/// Prints a benchmark's results.
extension BenchResult {
    // MARK: Text

    func write(to output: Output) {
        output.line(output.bold("\(plan.workload.rawValue) on \(plan.shownServers)"))
        output.line(output.dim(settings))
        output.line("")
        let head = ["", "throughput", "p50", "p95", "p99", "p99.9", "max", "errors"]
        var rows = [head]
        let all = totals.all
        rows.append(
            row(plan.workload.rawValue, throughput, all, errors: "\(totals.errorCount)"))
        if plan.workload.kinds.count > 1 {
            for (kind, latencies) in zip(plan.workload.kinds, totals.latencies) {
                let share = Double(latencies.totalCount) / Double(max(1, all.totalCount))
                rows.append(row("  " + kind.rawValue, throughput * share, latencies, errors: ""))
            }
        }
        for line in Self.aligned(rows) { output.line(line) }
        for note in notes { output.line(note) }
    }

    private func row(
        _ name: String, _ throughput: Double, _ latencies: BenchRecorder.Latencies, errors: String
    ) -> [String] {
        let latency = BenchLatency(latencies)
        let times = [latency.p50, latency.p95, latency.p99, latency.p999, latency.max]
        return [name, BenchWords.rate(throughput)] + times.map(BenchWords.time) + [errors]
    }

    private static func aligned(_ rows: [[String]]) -> [String] {
        let widths = rows[0].indices.map { column in rows.map { $0[column].count }.max() ?? 0 }
        return rows.map { row in
            zip(row, widths).enumerated().map { index, cell in
                let blank = cell.0.padding(to: cell.1)
                return index == 0 ? cell.0 + blank : blank + cell.0
            }.joined(separator: "   ")
        }
    }

    /// The settings, in one line.
    var settings: String {
        var parts = [Words.count(plan.connections, "connection")]
        if plan.workload.usesRequests && plan.rate == nil {
            parts.append("\(Words.count(plan.depth, "request")) in flight on each")
        }
        if let rate = plan.rate { parts.append("\(rate) operations per second requested") }
        if plan.workload.needsNodes && plan.workload != .watch {
            parts.append(Words.count(plan.nodes, "node"))
        }
        if plan.workload != .connect { parts.append("\(Words.count(plan.size, "byte")) of data") }
        if plan.workload == .mixed { parts.append("\(plan.readPercent) % reads") }
        if plan.workload == .multi {
            parts.append("\(Words.count(plan.operations, "operation")) in each")
        }
        let seconds = BenchWords.fixed(Double(nanoseconds) / 1e9, 1)
        let warmUp = BenchWords.fixed(Double(plan.warmUpNanoseconds) / 1e9, 1)
        parts.append("\(seconds) s after \(warmUp) s of warm-up")
        return parts.joined(separator: ", ")
    }

    private var notes: [String] {
        var notes: [String] = []
        if isInterrupted { notes.append("interrupted: these are the results up to then") }
        let missed = Int(totals.missed.totalCount)
        if missed > 0 {
            notes.append(
                "the servers did not keep up with the rate: \(Words.count(missed, "operation")) "
                    + "were not sent in time, and count with the time that they waited")
        }
        if let error = totals.firstError { notes.append("first error: \(error)") }
        for (reason, count) in totals.errors.sorted(by: { $0.key < $1.key }) {
            notes.append("  \(reason): \(count)")
        }
        return notes
    }

    // MARK: JSON

    var json: JSONObject {
        let all = totals.all
        let kinds = zip(plan.workload.kinds, totals.latencies).map {
            kind, latencies -> JSONObject in
            [
                "kind": kind.rawValue, "measured": latencies.totalCount,
                "latencyMicroseconds": BenchLatency(latencies).microseconds,
            ]
        }
        return [
            "workload": plan.workload.rawValue, "servers": plan.shownServers,
            "connections": plan.connections, "depth": plan.depth, "nodes": plan.nodes,
            "dataLength": plan.size, "readPercent": plan.readPercent,
            "operationsOfMulti": plan.operations, "rate": plan.rate ?? JSONObject.null,
            "milliseconds": nanoseconds / 1_000_000,
            "warmUpMilliseconds": plan.warmUpNanoseconds / 1_000_000,
            "isInterrupted": isInterrupted, "completed": totals.completed,
            "throughput": Int(throughput.rounded()), "missed": totals.missed.totalCount,
            "errors": totals.errorCount, "errorsByReason": totals.errors,
            "measured": all.totalCount, "latencyMicroseconds": BenchLatency(all).microseconds,
            "kinds": kinds, "intervals": intervalsJSON,
        ]
    }

    private var intervalsJSON: [JSONObject] {
        intervals.map {
            [
                "milliseconds": $0.milliseconds, "completed": $0.count,
                "throughput": Int($0.throughput.rounded()),
                "latencyMicroseconds": $0.latency.microseconds,
            ]
        }
    }
}

extension BenchLatency {
    fileprivate var microseconds: some Encodable {
        ["p50": p50, "p95": p95, "p99": p99, "p999": p999, "max": max, "mean": mean]
            .mapValues { $0 / 1000 }
    }
}
