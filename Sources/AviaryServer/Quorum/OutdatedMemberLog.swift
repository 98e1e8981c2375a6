import AviarySystem
import AviaryWire
import Logging

/// Logs the members whose messages fail with `WireError.outdatedMember`. They keep retrying on both
/// ports, so each is named only once a minute.
final class OutdatedMemberLog {
    private static let intervalNanoseconds: Int64 = 60_000_000_000
    /// Bounds the lines per interval, since a peer can claim any id.
    private static let maximumCount = 16

    private let logger: Logger
    private var loggedAt: [ServerID: Int64] = [:]

    init(_ logger: Logger) {
        self.logger = logger
    }

    func report(_ server: ServerID) {
        let now = Clock.monotonicNanoseconds
        loggedAt = loggedAt.filter { now - $0.value < Self.intervalNanoseconds }
        guard loggedAt[server] == nil, loggedAt.count < Self.maximumCount else { return }

        loggedAt[server] = now
        logger.error(
            "refusing a member that runs an outdated release of Aviary; roll to 1.1.0 first",
            metadata: ["peer": "\(server)"])
    }
}
