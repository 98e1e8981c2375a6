import AviaryCore

/// The reply handlers of one event loop's connections. Accessed only on that loop.
final class LoopClients {
    private var handlers: [ConnectionID: ClientConnectionHandler] = [:]
    /// In-process clients are rare, so they are looked up after `handlers`, which is on the hot
    /// path.
    private var innerClients: [ConnectionID: InProcessClient] = [:]
    private let scheduler = TurnScheduler()

    func add(_ handler: ClientConnectionHandler, at id: ConnectionID) {
        handlers[id] = handler
        handler.scheduler = scheduler
    }

    func add(_ client: InProcessClient, at id: ConnectionID) { innerClients[id] = client }

    func send(_ outbox: Outbox, to id: ConnectionID) {
        if let handler = handlers[id] {
            handler.send(outbox)
        } else {
            innerClients[id]?.take(outbox)
        }
    }

    /// Each handler removes itself as its channel closes.
    func resetAll() {
        for handler in Array(handlers.values) { handler.reset() }
    }

    func remove(_ id: ConnectionID) {
        if innerClients.removeValue(forKey: id) != nil { return }
        handlers[id] = nil
        handlers.releaseSpareCapacity()
    }
}
