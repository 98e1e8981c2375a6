import NIOCore
import Synchronization

/// Tracks established connections, so that they can be closed if a peer's certificate is revoked.
final class OpenConnections: Sendable {
    private struct Connection {
        let channel: any Channel
        let chain: [TLSCertificate]
    }

    private let connections = Mutex<[ObjectIdentifier: Connection]>([:])

    /// Keeps the channel until it closes.
    func add(_ channel: any Channel, chain: [TLSCertificate]) {
        let id = ObjectIdentifier(channel)
        connections.withLock { $0[id] = Connection(channel: channel, chain: chain) }
        channel.closeFuture.whenComplete { [self] _ in connections.withLock { $0[id] = nil } }
    }

    /// - Returns: the subject of each closed connection's certificate.
    func close(where isRevoked: ([TLSCertificate]) -> Bool) -> [String] {
        let revoked = connections.withLock { Array($0.values) }.filter { isRevoked($0.chain) }
        for connection in revoked { connection.channel.close(promise: nil) }
        return revoked.compactMap(\.chain.first?.shownName)
    }
}
