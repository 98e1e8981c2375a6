import AviaryCore

/// Those who take the replies of one loop's connections, touched only on that loop.
final class LoopClients {
    private var handlers: [ConnectionID: ClientConnectionHandler] = [:]
    /// Few, and asked after the others: those have no time to lose.
    private var innerClients: [ConnectionID: InProcessClient] = [:]
    private let scheduler = TurnScheduler()

    func add(_ handler: ClientConnectionHandler, at id: ConnectionID) {
        handlers[id] = handler
        handler.scheduler = scheduler
    }

    func add(_ client: InProcessClient, at id: ConnectionID) { innerClients[id] = client }

    func isWritable(_ id: ConnectionID) -> Bool {
        handlers[id]?.isWritable ?? (innerClients[id] != nil)
    }

    func send(_ outbox: ServerCore.Outbox, to id: ConnectionID) {
        if let handler = handlers[id] {
            handler.send(outbox)
        } else {
            innerClients[id]?.take(outbox)
        }
    }

    /// Each takes itself out as its channel closes.
    func resetAll() {
        for handler in Array(handlers.values) { handler.reset() }
    }

    func remove(_ id: ConnectionID) {
        if innerClients.removeValue(forKey: id) != nil { return }
        handlers[id] = nil
        handlers.giveBackRoom()
    }
}
