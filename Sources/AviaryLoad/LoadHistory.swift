package import AviaryCore
import AviaryWire

/// A server's load during the last ten minutes, in bounded memory.
package struct LoadHistory: Sendable {
    static let maximumSlowRequests = 256
    static let maximumReportedSamples = 1024

    /// Ten complete periods of one length, and the current one.
    private struct Ring: Sendable {
        let milliseconds: Int64
        let maximumSamples: Int
        var periods: [LoadPeriod] = []

        var span: Int64 { 10 * milliseconds }

        mutating func append(_ next: LoadPeriod, using random: inout SeededRandom) {
            if periods.last.map({ $0.end / milliseconds }) != next.end / milliseconds {
                periods.append(LoadPeriod(start: next.start, end: next.start))
            }
            periods[periods.count - 1].append(next, maximumSamples: maximumSamples, using: &random)
            let oldest = next.end - span
            periods.removeAll { $0.end <= oldest }
        }
    }

    private var seconds = Ring(milliseconds: 1000, maximumSamples: 64)
    private var minutes = Ring(milliseconds: 60_000, maximumSamples: 256)
    private var slow: [(at: Int64, entry: SlowEntry)] = []
    private var pending: [SlowEntry] = []
    private var stalls = StallDetector()
    private var random: SeededRandom
    /// The time of the last reading, in monotonic milliseconds.
    private var now: Int64

    package init(seed: UInt64, at time: Int64) {
        random = SeededRandom(seed: seed)
        now = time
    }

    var sampleCount: Int { (seconds.periods + minutes.periods).reduce(0) { $0 + $1.samples.count } }

    /// - Returns: a stall, if one is due to be logged.
    package mutating func add(
        _ reading: LoadReading, streams: StreamLoad = StreamLoad(), at time: Int64
    ) -> Stall? {
        let streamed = streams.samples(in: reading)
        var clients = streamed.map { (client: $0.client, counts: $0.counts) }
        clients.reserveCapacity(clients.count + reading.clients.count)
        for (source, counts) in reading.clients where counts != LoadCounts() {
            clients.append((RecordedClient(source, in: reading), counts))
        }
        let samples = reading.samples.map {
            RecordedSample(
                client: RecordedClient($0.source, in: reading), operation: .request($0.operation),
                path: $0.path, counts: $0.counts)
        }
        let period = LoadPeriod(
            start: now, end: time, clients: clients, samples: samples + streamed)
        seconds.append(period, using: &random)
        minutes.append(period, using: &random)
        now = time
        pending = reading.waiting.map { SlowEntry($0, isPending: true, in: reading) }
        let answered = reading.slow.map { SlowEntry($0, isPending: false, in: reading) }
        remember(answered)
        return stalls.add(answered + pending, answeredCount: reading.slowCount, at: time)
    }

    /// The most frequent cause makes room, so that a limited tenant cannot displace a stall of the disk.
    private mutating func remember(_ entries: [SlowEntry]) {
        let oldest = now - minutes.span
        slow.removeFirst(slow.firstIndex { $0.at > oldest } ?? slow.count)
        slow += entries.map { (at: now, entry: $0) }
        guard slow.count > Self.maximumSlowRequests else { return }
        var counts = WaitCause.allCases.map { cause in slow.count { $0.entry.cause == cause } }
        var excess: [WaitCause: Int] = [:]
        for _ in Self.maximumSlowRequests..<slow.count {
            let frequent = counts.indices.max { counts[$0] < counts[$1] } ?? 0
            counts[frequent] -= 1
            excess[WaitCause.allCases[frequent], default: 0] += 1
        }
        slow = slow.filter {
            excess[$0.entry.cause, default: 0] -= 1
            return excess[$0.entry.cause, default: 0] < 0
        }
    }

    /// - Parameters:
    ///   - wanted: the report covers whole periods, and so may begin earlier.
    ///   - connected: the sessions that have a connection. The others are summed by host.
    package func report(seconds wanted: Int, connected: Set<String>) -> LoadReport {
        let span = Int64(min(max(1, wanted), LoadQuery.maximumSeconds)) * 1000
        let periods = (span <= seconds.span ? seconds : minutes).periods.filter {
            $0.end > now - span
        }
        var (sum, random) = (LoadPeriod(start: periods.first?.start ?? now, end: now), random)
        for period in periods {
            sum.append(period, maximumSamples: Self.maximumReportedSamples, using: &random)
        }
        sum.mergeClients()
        var report = LoadReport(
            seconds: Double(now - sum.start) / 1000,
            clients: sum.clients.map {
                LoadReport.Entry(client: LoadClient($0.client), counts: $0.counts)
            },
            samples: sum.samples.map(\.entry))
        report.unifySessions()
        report.changeClients {
            if $0.host != nil, !connected.contains($0.session ?? "") { $0.session = nil }
        }
        report.slow = pending + slow.reversed().map(\.entry)
        return report
    }
}
