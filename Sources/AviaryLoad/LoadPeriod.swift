import AviaryCore

/// The load during one period, in bounded memory.
struct LoadPeriod: Sendable {
    static let maximumClients = 768

    /// In monotonic milliseconds.
    let start: Int64
    private(set) var end: Int64
    private(set) var clients: [LoadClient: LoadCounts] = [:]
    private(set) var samples: [LoadReport.Entry] = []

    init(
        start: Int64, end: Int64, clients: [LoadReport.Entry] = [], samples: [LoadReport.Entry] = []
    ) {
        self.start = start
        self.end = end
        self.samples = samples
        for entry in clients { self.clients[entry.client, default: LoadCounts()].add(entry.counts) }
    }

    mutating func append(_ next: LoadPeriod, maximumSamples: Int, using random: inout SeededRandom)
    {
        end = next.end
        for (client, counts) in next.clients { clients[client, default: LoadCounts()].add(counts) }
        if clients.count > Self.maximumClients { foldMinorClients() }
        samples += next.samples
        if samples.count <= maximumSamples { return }
        let count = samples.thin(to: maximumSamples, using: &random).count
        samples = Array(samples[..<count])
    }

    /// Keeps the busiest sessions, and sums the others by host. The hosts with the least load are
    /// summed too, so no count is lost.
    private mutating func foldMinorClients() {
        var kept: [LoadClient: LoadCounts] = [:]
        var hosts: [LoadClient: LoadCounts] = [:]
        for (client, counts) in clients.sorted(by: { $0.value.work > $1.value.work }) {
            if kept.count < Self.maximumClients / 2 {
                kept[client] = counts
            } else {
                hosts[client.withoutSession, default: LoadCounts()].add(counts)
            }
        }
        for (host, counts) in hosts.sorted(by: { $0.value.work > $1.value.work }) {
            let hasRoom = kept.count < Self.maximumClients * 3 / 4 || kept[host] != nil
            kept[hasRoom ? host : LoadClient(), default: LoadCounts()].add(counts)
        }
        clients = kept
    }
}
