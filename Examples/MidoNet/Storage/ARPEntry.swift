/// What a router knows of a neighbour, and until when. Times are in milliseconds since 1970.
public struct ARPEntry: Hashable, LosslessStringConvertible, Sendable {
    public var mac: String
    /// From then on nobody uses it.
    var expiry: Int64
    /// From then on somebody should ask again.
    var stale: Int64
    /// When the neighbour was last heard of.
    var lastARP: Int64

    init(mac: String, at now: Int64) {
        self.mac = mac
        expiry = now + 90_000
        stale = now + 60_000
        lastARP = now
    }

    public init?(_ text: String) {
        let parts = text.split(separator: ";")
        let times = parts.dropFirst().compactMap { Int64($0) }
        guard parts.count == 4, times.count == 3 else { return nil }
        mac = String(parts[0])
        (expiry, stale, lastARP) = (times[0], times[1], times[2])
    }

    public var description: String { "\(mac);\(expiry);\(stale);\(lastARP)" }
}
