import NIOCore

/// Delivers the links' events in order.
final class LinkEvents {
    private let loop: any EventLoop
    private let receive: ([PeerLinks.Event]) -> Void
    private var waiting: [PeerLinks.Event] = []
    private var isStopped = false

    init(loop: any EventLoop, receive: @escaping ([PeerLinks.Event]) -> Void) {
        self.loop = loop
        self.receive = receive
    }

    /// Delivers an event after the caller has returned, so that executing effects never reenters
    /// the state machine.
    func report(_ event: PeerLinks.Event) {
        waiting.append(event)
        guard waiting.count == 1 else { return }
        loop.assumeIsolated().execute { self.deliver([]) }
    }

    /// Delivers events now, after any that were reported earlier.
    func deliver(_ batch: [PeerLinks.Event]) {
        if isStopped { return }
        guard !waiting.isEmpty else {
            if !batch.isEmpty { receive(batch) }
            return
        }
        var events: [PeerLinks.Event] = []
        swap(&events, &waiting)
        events.append(contentsOf: batch)
        receive(events)
    }

    /// Drops undelivered events that are obsolete.
    func withdraw(_ isPointless: (PeerLinks.Event) -> Bool) {
        waiting.removeAll(where: isPointless)
    }

    func stop() {
        isStopped = true
        waiting = []
    }
}
