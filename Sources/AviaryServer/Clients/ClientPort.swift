import AviaryConfiguration
import Logging
import NIOCore
import Synchronization
import Zab

/// The port on which clients connect. A reconfiguration can move it; existing connections stay
/// open.
final class ClientPort: Sendable {
    private struct State {
        var endpoint: PeerAddress.Endpoint
        var sockets: ListeningSockets?
        /// The endpoint that `sockets` are bound to.
        var bound: PeerAddress.Endpoint?
        var isClosed = false
    }

    typealias Listening =
        @Sendable (PeerAddress.Endpoint) -> EventLoopFuture<ListeningSockets>

    private let state: Mutex<State>
    private let listen: Listening
    private let logger: Logger

    /// - Parameter endpoint: where to listen, unless `move` is called before the port opens.
    init(_ endpoint: PeerAddress.Endpoint, logger: Logger, listen: @escaping Listening) {
        state = Mutex(State(endpoint: endpoint))
        self.listen = listen
        self.logger = logger
    }

    /// The bound port; nil if not listening.
    var number: Int? { state.withLock { $0.sockets?.channels.first?.localAddress?.port } }

    func open() async throws {
        let endpoint = state.withLock { $0.endpoint }
        let sockets = try await awaitingOwnName(logger) {
            try await listen(endpoint).get()
        }
        for absence in sockets.absences {
            logger.warning(
                "the client port is not bound to an address that clients may try",
                metadata: ["address": "\(absence.endpoint)", "error": "\(absence)"])
        }
        install(sockets, at: endpoint)
        let latest = state.withLock { $0.endpoint }
        if latest != endpoint { reopen() }
    }

    /// Rebinds the port to a new address. If the new address cannot be bound, the old address is
    /// kept.
    func move(to address: EnsembleConfiguration.ClientAddress) {
        let isEverywhere = HostText.isWildcard(canonical: address.host)
        let endpoint = PeerAddress.Endpoint(isEverywhere ? "::" : address.host, address.port)
        let isOpen = state.withLock { state in
            if state.endpoint == endpoint { return false }
            state.endpoint = endpoint
            return state.sockets != nil
        }
        if isOpen { reopen() }
    }

    private func reopen() {
        let (endpoint, bound, channels) = state.withLock {
            ($0.endpoint, $0.bound, $0.sockets?.channels ?? [])
        }
        guard bound?.port == endpoint.port, let loop = channels.first?.eventLoop else {
            return open(at: endpoint, fallback: nil)
        }
        // The old sockets must close before the same port can be bound again.
        EventLoopFuture.andAllComplete(channels.map { $0.close() }, on: loop)
            .whenComplete { _ in self.open(at: endpoint, fallback: bound) }
    }

    private func open(at endpoint: PeerAddress.Endpoint, fallback: PeerAddress.Endpoint?) {
        listen(endpoint).whenComplete { result in
            switch result {
            case .success(let sockets):
                self.install(sockets, at: endpoint)
                self.logger.notice("the client port is now bound to \(endpoint)")
            case .failure(let error):
                self.logger.error(
                    "cannot bind the new client address",
                    metadata: ["address": "\(endpoint)", "error": "\(plainText(of: error))"])
                if let fallback { self.open(at: fallback, fallback: nil) }
            }
        }
    }

    private func install(_ sockets: ListeningSockets, at endpoint: PeerAddress.Endpoint) {
        let old = state.withLock { state in
            if state.isClosed { return sockets as ListeningSockets? }
            let old = state.sockets
            state.sockets = sockets
            state.bound = endpoint
            return old
        }
        for channel in old?.channels ?? [] { channel.close(promise: nil) }
    }

    func close() async {
        let sockets = state.withLock { state in
            state.isClosed = true
            return state.sockets
        }
        for channel in sockets?.channels ?? [] {
            do {
                try await channel.close()
            } catch {
                logger.debug("closing the port failed", metadata: ["error": "\(error)"])
            }
        }
    }
}
