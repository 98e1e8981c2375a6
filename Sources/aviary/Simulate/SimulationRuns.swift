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

    init(isSingle: Bool) {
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
    }

    func write(to json: inout JSONWriter) {
        json.beginObject()
        json.add("seeds", count)
        json.add("seconds", Int(seconds))
        json.beginArray("violations")
        for outcome in failures {
            guard let violation = outcome.violation else { continue }
            json.beginObject()
            json.add("seed", outcome.seed)
            json.add("invariant", violation.invariant.rawValue)
            json.add("detail", violation.detail)
            json.add("timeMicroseconds", violation.time)
            json.add("lastEvents", outcome.lastEvents)
            json.endObject()
        }
        json.endArray()
        for count in SimulationStatistics.Count.allCases {
            json.add(name: count.name, statistics[count])
        }
        json.endObject()
    }
}
