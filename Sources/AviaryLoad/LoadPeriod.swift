import AviaryCore

/// The load during one period, in bounded memory.
struct LoadPeriod: Sendable {
    typealias Entry = (client: RecordedClient, counts: LoadCounts)

    static let maximumClients = 768
    private static let minimumEntriesToMerge = 64

    /// In monotonic milliseconds.
    let start: Int64
    private(set) var end: Int64
    /// A client may have several entries, until `mergeClients`.
    private(set) var clients: [Entry]
    private(set) var samples: [RecordedSample]
    /// The entries are merged whenever their number has doubled.
    private var mergedCount = 0

    init(start: Int64, end: Int64, clients: [Entry] = [], samples: [RecordedSample] = []) {
        (self.start, self.end, self.clients, self.samples) = (start, end, clients, samples)
    }

    mutating func append(_ next: LoadPeriod, maximumSamples: Int, using random: inout SeededRandom)
    {
        end = next.end
        if clients.isEmpty {
            (clients, mergedCount) = (next.clients, min(next.clients.count, Self.maximumClients))
        } else {
            clients += next.clients
        }
        if clients.count > max(2 * mergedCount, Self.minimumEntriesToMerge) { mergeClients() }
        if samples.isEmpty { samples = next.samples } else { samples += next.samples }
        if samples.count <= maximumSamples { return }
        let count = samples.thin(to: maximumSamples, using: &random).count
        samples = Array(samples[..<count])
    }

    /// Leaves one entry for each of at most `maximumClients`. Beyond that it keeps the busiest sessions,
    /// and sums the others by host. The hosts with the least load are summed too, so no count is lost.
    mutating func mergeClients() {
        clients = Self.merged(clients)
        if clients.count > Self.maximumClients {
            let busiest = Self.folded(clients, keeping: Self.maximumClients / 2) {
                $0.withoutSession
            }
            let hosts = Self.folded(busiest.rest, keeping: Self.maximumClients / 4) { _ in
                RecordedClient()
            }
            clients = Self.merged(busiest.kept + hosts.kept + hosts.rest)
        }
        mergedCount = clients.count
    }

    private static func folded(
        _ entries: [Entry], keeping count: Int, into group: (RecordedClient) -> RecordedClient
    ) -> (kept: [Entry], rest: [Entry]) {
        let work = entries.map(\.counts.work)
        let order = entries.indices.sorted { work[$0] > work[$1] }
        let rest = order.dropFirst(count).map { (group(entries[$0].client), entries[$0].counts) }
        return (order.prefix(count).map { entries[$0] }, merged(rest))
    }

    private static func merged(_ entries: [Entry]) -> [Entry] {
        var (result, index) = ([Entry](), HashIndex())
        for entry in entries {
            let hash = UInt32(truncatingIfNeeded: entry.client.hashValue)
            if let place = index.find(hash: hash, where: { result[Int($0)].client == entry.client })
            {
                result[Int(place)].counts.add(entry.counts)
            } else {
                index.insert(hash: hash, UInt32(result.count))
                result.append(entry)
            }
        }
        return result
    }
}
