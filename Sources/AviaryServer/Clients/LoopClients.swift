import AviaryCore

/// The reply handlers of one event loop's connections. Accessed only on that loop.
final class LoopClients {
    /// An in-process client has no handler.
    typealias Delivery = (id: ConnectionID, handler: ClientConnectionHandler?, outbox: Outbox)

    private var handlers: [ConnectionID: ClientConnectionHandler] = [:]
    /// In-process clients are rare, so they are looked up after `handlers`, which is on the hot
    /// path.
    private var innerClients: [ConnectionID: InProcessClient] = [:]
    let scheduler: TurnScheduler

    init(_ scheduler: TurnScheduler) { self.scheduler = scheduler }

    func add(_ handler: ClientConnectionHandler, at id: ConnectionID) {
        handlers[id] = handler
        handler.scheduler = scheduler
    }

    func add(_ client: InProcessClient, at id: ConnectionID) { innerClients[id] = client }

    /// Takes the outboxes of these connections, each within the limit that the scheduler allows.
    func collect(_ ids: [ConnectionID], take: (ConnectionID, _ limit: Int) -> Outbox?) -> [Delivery]
    {
        var deliveries: [Delivery] = []
        deliveries.reserveCapacity(ids.count)
        for id in ids {
            let handler = handlers[id]
            let outbox =
                if let handler { handler.takeOutOfTurn { take(id, $0) } } else { take(id, .max) }
            if let outbox { deliveries.append((id, handler, outbox)) }
        }
        return deliveries
    }

    func deliver(_ deliveries: [Delivery]) {
        for (id, handler, outbox) in deliveries {
            if let handler { handler.send(outbox) } else { innerClients[id]?.take(outbox) }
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
