import AviaryClient
import AviaryRecipes
import FoundationEssentials
import Synchronization

/// The owner of an ARP table. A network's table answers for the virtual machines on it.
public enum Device: Hashable, Sendable {
    case network(Network.ID)
    case router(Router.ID)
}

/// Finds out a device's neighbours for all the hosts that it spans: where one has asked, none of the
/// others needs to.
public final class ARPBroker: Sendable {
    public typealias Table = ReplicatedMap<String, ARPEntry>

    /// Packets that wait for one address.
    private struct Inquiry {
        var attempts = 1
        var packets: [AsyncStream<Void>.Continuation] = []
    }

    private static let mostAttempts = 6

    private let table: Table
    private let now: @Sendable () -> Int64
    private let ask: @Sendable (String) async -> Void
    private let inquiries = Mutex<[String: Inquiry]>([:])
    /// Hosts that wait for different times do not all ask again at once.
    private let hesitation = Int64.random(in: 0...12_000)

    private init(
        _ table: Table, _ now: @escaping @Sendable () -> Int64,
        _ ask: @escaping @Sendable (String) async -> Void
    ) {
        self.table = table
        self.now = now
        self.ask = ask
    }

    /// - Parameters:
    ///   - period: after which an address is asked for again, and old entries are looked for.
    ///   - now: milliseconds since 1970.
    ///   - ask: sends an ARP request for an address. The reply goes to ``heard(_:from:)``.
    public static func withBroker<Result>(
        _ zk: ZooKeeper, root: Path, device: Device, period: Duration = .seconds(10),
        now: @escaping @Sendable () -> Int64 = { Int64(Date().timeIntervalSince1970 * 1000) },
        ask: @escaping @Sendable (String) async -> Void,
        _ body: (ARPBroker) async throws -> Result
    ) async throws -> Result {
        try await Table.withMap(zk, at: root.arpTable(of: device)) { table in
            let broker = ARPBroker(table, now, ask)
            return try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { try await broker.resumePackets() }
                group.addTask { try await broker.repeatAndForget(every: period) }
                defer { group.cancelAll() }
                return try await body(broker)
            }
        }
    }

    public var changes: Updates<[Table.Change]> { table.updates }

    /// The entry for an address, without asking. ``mac(of:)`` refreshes a stale one.
    public func cached(_ address: String) -> (mac: String, isStale: Bool)? {
        valid(address).map { ($0.mac, isStale($0)) }
    }

    /// The addresses whose entries have this MAC address. It reads the whole table.
    public func addresses(at mac: String) -> [String] {
        table.entries.filter { $0.value.mac == mac && $0.value.expiry > now() }.map(\.key)
    }

    /// Where to send a packet for an address. Waits until it is known.
    ///
    /// - Returns: nil if nobody answers.
    public func mac(of address: String) async throws -> String? {
        if let entry = valid(address) {
            if isStale(entry), begin(address, waiting: nil) { await ask(address) }
            return entry.mac
        }
        let (arrival, packet) = AsyncStream<Void>.makeStream()
        let isFirst = begin(address, waiting: packet)
        if valid(address) != nil {
            // It has arrived meanwhile.
            end(address)
        } else if isFirst {
            await ask(address)
        }
        for await _ in arrival {}
        try Task.checkCancellation()
        return valid(address)?.mac
    }

    /// Takes in what a neighbour says of itself. If all know it already, nothing is written.
    public func heard(_ mac: String, from address: String) async throws {
        if let entry = valid(address), entry.mac == mac, !isStale(entry) { return }
        try await table.put(address, ARPEntry(mac: mac, at: now()))
    }

    private func valid(_ address: String) -> ARPEntry? {
        table[address].flatMap { $0.expiry > now() ? $0 : nil }
    }

    private func isStale(_ entry: ARPEntry) -> Bool { entry.stale + hesitation <= now() }

    /// - Returns: whether nobody on this host has asked yet.
    private func begin(_ address: String, waiting packet: AsyncStream<Void>.Continuation?) -> Bool {
        inquiries.withLock { inquiries in
            let isFirst = inquiries[address] == nil
            if let packet { inquiries[address, default: Inquiry()].packets.append(packet) }
            if isFirst, packet == nil { inquiries[address] = Inquiry() }
            return isFirst
        }
    }

    private func end(_ address: String) {
        let inquiry = inquiries.withLock { $0.removeValue(forKey: address) }
        for packet in inquiry?.packets ?? [] { packet.finish() }
    }

    private func resumePackets() async throws {
        for try await changes in table.updates {
            for change in changes where change.new != nil { end(change.key) }
        }
    }

    private func repeatAndForget(every period: Duration) async throws {
        while true {
            try await Task.sleep(for: period)
            let open = inquiries.withLock { inquiries in
                for address in inquiries.keys { inquiries[address]?.attempts += 1 }
                return inquiries.mapValues(\.attempts)
            }
            for (address, attempts) in open {
                if attempts > Self.mostAttempts { end(address) } else { await ask(address) }
            }
            // Each host removes its own entries only.
            for (address, entry) in table.entries where entry.expiry <= now() {
                // Readers ignore an expired entry, and the next round tries again.
                _ = try? await table.remove(address, ifValue: entry)
            }
        }
    }
}
