import AviaryCore
import AviaryWire
import NIOCore
import NIOPosix

/// Resource limits shared by all connections of one HTTP port. Confined to their event loop.
final class AdminLimits {
    /// The connection limit. At the limit, a new connection evicts an existing one, so that a
    /// health check can always connect.
    static let maximumConnections = 128
    /// The limit on the total size of large request and response bodies. A single body may exceed
    /// the limit.
    private static let maximumBufferedBytes = 64 << 20
    /// A body up to this size is always allowed.
    private static let smallBytes = 512 << 10

    let timeout: TimeAmount
    let downloads = ConnectionCount(limit: SnapshotCommands.maximumDownloads)
    private let worker: NIOThreadPool
    /// The open connections, ordered by last request, oldest first.
    private var connections: [AdminHandler] = []
    /// Requests that wait for the worker, at most one per connection.
    private var waiting: [(owner: AdminHandler, start: () -> EventLoopFuture<Void>)] = []
    private var isWorking = false

    init(timeout: TimeAmount, worker: NIOThreadPool) {
        self.timeout = timeout
        self.worker = worker
    }

    func add(_ connection: AdminHandler) {
        if connections.count >= Self.maximumConnections {
            let counts = Dictionary(connections.map { ($0.remote.host, 1) }, uniquingKeysWith: +)
            let rank = { (other: AdminHandler) in
                other.isAdministrators ? 0 : -counts[other.remote.host, default: 0]
            }
            if let victim = connections.min(by: { rank($0) < rank($1) }) {
                remove(victim)
                victim.abort("there are more than \(Self.maximumConnections) connections")
            }
        }
        connections.append(connection)
    }

    func touch(_ connection: AdminHandler) {
        guard let index = connections.firstIndex(where: { $0 === connection }) else { return }
        connections.append(connections.remove(at: index))
    }

    func remove(_ connection: AdminHandler) {
        connections.removeAll { $0 === connection }
        waiting.removeAll { $0.owner === connection }
    }

    /// Whether a connection may hold a body of this size.
    func reserve(_ byteCount: Int, for connection: AdminHandler) -> Bool {
        connection.bufferedBytes = 0
        if byteCount <= Self.smallBytes { return true }
        let others = connections.reduce(0) { $0 + $1.bufferedBytes }
        guard others == 0 || others + byteCount <= Self.maximumBufferedBytes else { return false }
        connection.bufferedBytes = byteCount
        return true
    }

    /// Runs handlers off the event loop, one at a time.
    func run(
        _ handler: @escaping @Sendable () -> AdminResponse, for connection: AdminHandler,
        on loop: any EventLoop, then send: @escaping (AdminResponse) -> Void
    ) {
        let start = { [worker] in
            worker.runIfActive(eventLoop: loop, handler).assumeIsolated().map(send).nonisolated()
        }
        waiting.append((connection, start))
        if !isWorking { runNext() }
    }

    private func runNext() {
        isWorking = !waiting.isEmpty
        if isWorking {
            waiting.removeFirst().start().assumeIsolated().whenComplete { _ in self.runNext() }
        }
    }
}
