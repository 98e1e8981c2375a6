/// The load that a client, a path or an operation has caused.
package struct LoadCounts: Hashable, Codable, Sendable {
    /// See `Work`.
    package var work = 0
    package var requests = 0
    package var bytesIn = 0
    package var bytesOut = 0
    /// The watch events that its writes have fired.
    package var events = 0
    package var errors = 0
    /// The connections that it has opened, or that were refused.
    package var connects = 0

    package init(work: Int = 0, requests: Int = 0, bytesIn: Int = 0, bytesOut: Int = 0) {
        self.work = work
        self.requests = requests
        self.bytesIn = bytesIn
        self.bytesOut = bytesOut
    }

    /// Wraps on overflow, since the counts may come from another process.
    package mutating func add(_ other: LoadCounts, times factor: Int = 1) {
        work &+= other.work &* factor
        requests &+= other.requests &* factor
        bytesIn &+= other.bytesIn &* factor
        bytesOut &+= other.bytesOut &* factor
        events &+= other.events &* factor
        errors &+= other.errors &* factor
        connects &+= other.connects &* factor
    }
}

/// Estimated costs, in the unit of fair scheduling: about 100 ns of CPU time.
enum Work {
    static let frame = 8
    static let handshake = 100
    /// Logging and applying a write, in addition to `frame`.
    static let write = 24
    /// Accepting and closing a socket.
    static let connection = 200
    /// Sending a watch event to one connection.
    static let event = 24
}
