import AviaryCore
package import Zab

/// What ports see and the core does not, counted since the start or the last `srst`.
package struct PortStatistics: Sendable {
    /// TLS handshakes of clients that are under way.
    var handshakes = 0
    /// How often no more clients were accepted until some handshakes were over.
    var handshakePauses = 0
    /// Connections of clients without TLS.
    private(set) var plainFromHere = 0
    private(set) var plainFromElsewhere = 0
    /// Connections without TLS to an admin port that takes both.
    package var plainVisitors = 0
    /// Snapshots that were asked for too soon after another.
    package var snapshotsRefused = 0
    /// How long it took to go on from a snapshot, in milliseconds.
    package var restorations = Distribution()
    package var restorationErrors = 0
    /// Snapshots that came while another was being uploaded.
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
