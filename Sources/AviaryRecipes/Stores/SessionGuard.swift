public import AviaryClient

/// Cancels work that must not continue while the ensemble is unreachable, such as an agent whose
/// state other processes may remove in the meantime.
///
/// The guard monitors only the connection, and a server that is partitioned from the quorum keeps
/// its client connections open for a while. Work that must stop before another process takes it
/// over needs a ``Grant``.
public struct SessionGuard: Sendable {
    /// The reason why the work was ended.
    public enum Loss: Error, Hashable {
        /// There was no connection for the whole grace period. The session may still exist.
        case graceExpired
        /// The session has ended, and its ephemeral nodes and watches are gone.
        case sessionOver(ClientError)
    }

    private let zk: ZooKeeper
    private let grace: Duration?

    /// - `grace`: the longest time without a connection; nil for the session timeout.
    public init(_ zk: ZooKeeper, grace: Duration? = nil) {
        self.zk = zk
        self.grace = grace
    }

    /// Runs `body`, and cancels it if the session is lost.
    ///
    /// `body` releases its locks and nodes before it ends, which requires a reachable server. To
    /// end without a server, wrap its work in the client's `withShutdownOnCancellation`.
    ///
    /// - Throws: ``Loss`` after `body` has ended, or the error of `body`.
    public func run<Result: Sendable>(
        @_inheritActorContext _ body: @escaping @Sendable () async throws -> Result
    ) async throws -> Result {
        let session = zk.sessionID
        return try await supervised {
            do {
                return try await body()
            } catch let error as ClientError where error.code == .sessionExpired {
                // The body noticed the expiry before the guard did.
                throw Loss.sessionOver(error)
            }
        } by: {
            try await untilLost(session)
        }
    }

    private func untilLost(_ first: SessionID) async throws {
        var session = first
        for await state in zk.states {
            if state.isConnected {
                // A different session has none of the original session's nodes.
                let isOther = session != .none && zk.sessionID != session
                if isOther { throw Loss.sessionOver(ClientError(.sessionExpired)) }
                session = zk.sessionID
                continue
            }
            do throws(ClientError) {
                try await zk.waitUntilConnected(timeout: grace ?? zk.negotiatedTimeout)
            } catch {
                switch error.code {
                case .cancelled: return
                case .timedOut: throw Loss.graceExpired
                default: throw Loss.sessionOver(error)
                }
            }
        }
    }
}
