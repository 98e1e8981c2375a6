import FoundationEssentials
import MidoNetStorage

/// A frame that has no flow, on its way to a bridge's other ports.
struct FloodedFrame: Codable, Hashable, Sendable {
    let ingress: BridgePort
    /// The host that floods the frame.
    let host: Host.ID
    /// The port that has the frame's destination; nil for all.
    let egress: Port.ID?
    /// Nil for ARP, which firewalls do not filter.
    let flow: Packet?
    let bytes: Data
}

/// Recognizes a frame that enters a bridge for the second time: a switch has sent it to two proxies, or
/// has passed an agent's copy on to its own proxy. A machine's own repetitions enter at the same place.
struct RecentFloods {
    /// Tenants may send equal frames, so each network has its own.
    private var entries: [Network.ID: [Data: (frame: FloodedFrame, end: ContinuousClock.Instant)]] =
        [:]

    /// - Returns: false for a duplicate.
    mutating func insert(_ frame: FloodedFrame, at now: ContinuousClock.Instant) -> Bool {
        let first = entries[frame.ingress.network]?[frame.bytes]
        if let first, now < first.end, first.frame != frame { return false }
        entries[frame.ingress.network, default: [:]][frame.bytes] = (frame, now + .seconds(1))
        return true
    }

    mutating func removeExpired(at now: ContinuousClock.Instant) {
        entries = entries.mapValues { $0.filter { now < $0.value.end } }
    }
}
