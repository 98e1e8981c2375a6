import AviaryClient
import Synchronization

/// A service's earlier sessions that ended without a connection. After an outage the ensemble gives them
/// a whole new timeout, during which their nodes would keep the service out.
final class AbandonedSessions: Sendable {
    private static let pollInterval = Duration.milliseconds(100)

    private let connectString: String
    private let sessions = Mutex<[ZooKeeper]>([])

    init(at connectString: String) { self.connectString = connectString }

    func add(_ ended: ZooKeeper) {
        if ended.isAbandoned { sessions.withLock { $0.append(ended) } }
    }

    /// Closes each once its holders have stopped, and `successor` has found a server.
    func close(for successor: ZooKeeper) async throws {
        while let old = sessions.withLock({ $0.first }) {
            repeat {
                try await Task.sleep(for: Self.pollInterval)
            } while !(old.users.names.isEmpty && successor.state.isConnected)
            var configuration = old.configuration
            configuration.resuming = old.credentials
            let resumed = try await ZooKeeper.withSession(
                connectString, configuration: configuration
            ) { zk in
                try? await zk.waitUntilConnected()
                return zk
            }
            try Task.checkCancellation()
            if !resumed.isAbandoned || resumed.state == .authenticationFailed {
                sessions.withLock { _ = $0.removeFirst() }
            }
        }
    }
}
