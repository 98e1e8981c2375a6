import AviaryCommandLine
import AviarySimulation
import AviarySystem
import AviaryText

/// The accumulated results of a series of seeds.
struct SimulationRuns {
    private let start = ContinuousClock.now
    let progress: Progress
    private(set) var count: UInt64 = 0
    private(set) var statistics = SimulationStatistics()
    private(set) var failures: [SimulationOutcome] = []
    /// Nil unless the runs are searches.
    private var coverage: SearchCoverage?

    init(isSingle: Bool, isSearch: Bool) {
        coverage = isSearch ? SearchCoverage() : nil
        progress = Progress(isShown: !isSingle)
    }

    var elapsed: Duration { ContinuousClock.now - start }

    private var seconds: Double {
        let parts = elapsed.components
        return Double(parts.seconds) + Double(parts.attoseconds) * 1e-18
    }

    private var rate: String { Self.tenths(seconds > 0 ? Double(count) / seconds : 0) }

    private static func tenths(_ value: Double) -> String {
        let tenths = Int(value * 10)
        return "\(tenths / 10).\(tenths % 10)"
    }

    mutating func add(_ outcome: SimulationOutcome) {
        count += 1
        statistics.add(outcome.statistics)
        coverage?.add(outcome.coverage)
        let broken = failures.count + (outcome.violation == nil ? 0 : 1)
        progress.show("\(count) seeds, \(rate) a second, \(Words.count(broken, "violation"))")
    }

    mutating func failed(_ outcome: SimulationOutcome) { failures.append(outcome) }

    func summarize(_ output: Output) {
        let broken = Words.count(failures.count, "violation")
        let result = failures.isEmpty ? output.good(broken) : output.bad(broken)
        output.line(
            "\(Words.count(Int(clamping: count), "seed")) in \(Self.tenths(seconds)) s (\(rate) a"
                + " second): \(result)")
        let words = SimulationStatistics.Count.allCases.map { "\(statistics[$0]) \($0.words)" }
        for start in stride(from: 0, to: words.count, by: 4) {
            output.line("  " + words[start..<min(start + 4, words.count)].joined(separator: ", "))
        }
        if count > 1 { coverage?.summarize(output) }
    }

    var json: JSONObject {
        let violations = failures.compactMap { outcome -> JSONObject? in
            guard let violation = outcome.violation else { return nil }
            return [
                "seed": outcome.seed, "invariant": violation.invariant.rawValue,
                "detail": violation.detail, "timeMicroseconds": violation.time,
                "lastEvents": outcome.lastEvents,
            ]
        }
        var json: JSONObject = ["seeds": count, "seconds": Int(seconds), "violations": violations]
        for count in SimulationStatistics.Count.allCases { json[count.name] = statistics[count] }
        coverage?.describe(in: &json)
        return json
    }
}
