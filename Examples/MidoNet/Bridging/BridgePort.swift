import MidoNetStorage

/// Where a frame enters a bridge: at a virtual machine's port, or from a VTEP.
struct BridgePort: Codable, Hashable, Sendable {
    let network: Network.ID
    /// The port as flows and firewalls know it.
    let id: Port.ID
    var vtep: VTEP.ID?
}

/// The MAC addresses that a bridge's port holds, and the limits on what its frames may cause.
struct BridgePortState {
    static let maximumAddresses = 16
    static let ageingTime = Duration.seconds(120)
    /// How long a port that is down keeps its addresses, so that nobody takes them during a migration.
    static let handoverTime = Duration.seconds(10)

    /// When each address ages out.
    var addresses: [MACAddress: ContinuousClock.Instant] = [:]
    var fragments = FragmentTable()
    var floods = RateLimit(burst: 500, interval: .milliseconds(10))
    private var newEntries = RateLimit(burst: Self.maximumAddresses, interval: .seconds(1))
    private var changes = RateLimit(burst: Self.maximumAddresses, interval: .seconds(1))
    private var lastCandidate: String?

    /// - Returns: false if the port does not hold the address.
    mutating func renew(_ mac: MACAddress, at now: ContinuousClock.Instant) -> Bool {
        guard let index = addresses.index(forKey: mac) else { return false }
        addresses.values[index] = now + Self.ageingTime
        return true
    }

    /// A full port refuses the new address, since evicting another would let a storm cause writes.
    mutating func add(_ mac: MACAddress, at now: ContinuousClock.Instant) -> Bool {
        let hasRoom = addresses.count < Self.maximumAddresses
        guard admitsEntry(for: "\(mac)", at: now), hasRoom else { return false }
        addresses[mac] = now + Self.ageingTime
        return true
    }

    /// Whether a table may get another entry. A machine that repeats one address is not a storm.
    mutating func admitsEntry(for key: String, at now: ContinuousClock.Instant) -> Bool {
        defer { lastCandidate = key }
        return newEntries.admits(at: now, countsRefusal: key != lastCandidate)
    }

    /// Whether an ARP entry may get another MAC address.
    mutating func admitsChange(at now: ContinuousClock.Instant) -> Bool {
        changes.admits(at: now, countsRefusal: true)
    }

    /// - Returns: the addresses that have aged out.
    mutating func removeExpired(at now: ContinuousClock.Instant, isUp: Bool) -> [MACAddress] {
        if !isUp { addresses = addresses.mapValues { min($0, now + Self.handoverTime) } }
        let expired = addresses.filter { $0.value <= now }.map(\.key)
        for mac in expired { addresses[mac] = nil }
        return expired
    }
}
