import AviaryCore
package import Zab

/// Statistics of the network layer, counted since the start or the last `srst`.
package struct PortStatistics: Sendable {
    /// TLS handshakes of clients that are under way.
    var handshakes = 0
    /// How often a port reached the handshake limit.
    var handshakePauses = 0
    /// TLS handshakes of clients that failed, on either side.
    var failedHandshakes = 0
    /// Plaintext client connections, from loopback and from other addresses.
    package private(set) var plainFromHere = 0
    package private(set) var plainFromElsewhere = 0
    /// Plaintext connections to an admin port that also accepts TLS.
    package var plainVisitors = 0
    /// Snapshot requests that the rate limit refused.
    package var snapshotsRefused = 0
    /// The time to restore an uploaded snapshot, in milliseconds.
    package var restorations = Distribution()
    package var restorationErrors = 0
    /// Uploads refused because another was in progress.
    package var restorationsRefused = 0

    mutating func addPlain(from remote: RemoteAddress) {
        if HostText.isLoopback(canonical: "\(remote.host)") {
            plainFromHere += 1
        } else {
            plainFromElsewhere += 1
        }
    }

    mutating func reset() {
        let handshakes = handshakes
        self = PortStatistics()
        self.handshakes = handshakes
    }
}
