package import AviaryCore
import AviaryWire
package import NIOCore
import Zab

/// One server behind several addresses, for clients outside this simulation. To a client, switching
/// addresses looks like switching servers.
///
/// All time and randomness come from the timeline, which the clients share.
package final class StandaloneServer {
    package let timeline: Timeline
    package private(set) var core: ServerCore
    /// The time until which each address is down.
    private var downUntil: [Int64]
    private let sleeper: Sleeper
    private var effects = StepEffects()
    /// The open connections by id; their order does not matter.
    private var links: [ConnectionID: ClientLink] = [:]
    private var timerAt = Int64.max
    private var persistedAt: Int64 = 0
    /// The maximum network latency, in microseconds.
    private let delay: Int64

    package init(
        _ timeline: Timeline, addresses: Int, settings: ServerSettings
    ) {
        self.timeline = timeline
        sleeper = Sleeper(timeline)
        downUntil = Array(repeating: 0, count: addresses)
        delay = [300, 3000, 20_000][timeline.random.below(3)]
        let seed = timeline.random.next()
        core = ServerCore(
            settings: settings,
            tree: DataTree(hashSeed: seed, extendedTypes: settings.extendedTypes),
            authentication: Authentication(digest: nil), randomSeed: seed,
            sessionIDKey: SipHashKey(low: seed, high: 0),
            at: Self.clock(at: timeline.now))
        step { core, now, effects in core.step(.started, at: now, into: &effects) }
    }

    private static func clock(at time: Int64) -> Now {
        Now(monotonicMilliseconds: time / 1000, wallMilliseconds: 1_700_000_000_000 + time / 1000)
    }

    private var now: Now { Self.clock(at: timeline.now) }

    // MARK: Clients

    /// - Parameters:
    ///   - answer: receives the connection, or nil if it is refused. It may never be called.
    package func connect(to address: Int, _ answer: @escaping (ClientLink?) -> Void) {
        timeline.schedule(in: timeline.below(delay)) { [self] in
            if downUntil[address] > timeline.now {
                if timeline.oneIn(2) { answer(nil) }
                return
            }
            var id: ConnectionID?
            step { core, now, effects in
                id = core.connect(
                    from: RemoteAddress(host: "10.0.0.1", port: 1), at: now, into: &effects)
            }
            guard let id else { return answer(nil) }
            setTimer()
            let link = ClientLink(address: address, id: id, server: self)
            links[id] = link
            timeline.schedule(in: timeline.below(delay)) { answer(link) }
        }
    }

    fileprivate func send(_ bytes: ByteBuffer, on link: ClientLink) {
        link.up.lastArrival = max(
            link.up.lastArrival, link.up.heldUntil, timeline.now + timeline.below(delay))
        timeline.schedule(at: link.up.lastArrival) { [self] in
            sleeper.whenAwake { self.arrive(bytes, on: link) }
        }
    }

    private func arrive(_ bytes: ByteBuffer, on link: ClientLink) {
        guard !link.isCut, links[link.id] != nil else { return }
        var bytes = bytes
        step { core, now, effects in
            core.receive(&bytes, on: link.id, at: now, into: &effects)
        }
        empty(link)
    }

    fileprivate func closed(_ link: ClientLink) {
        let after = max(link.up.lastArrival, timeline.now + timeline.below(delay))
        timeline.schedule(at: after) { [self] in sleeper.whenAwake { self.lose(link) } }
    }

    private func lose(_ link: ClientLink) {
        guard links.removeValue(forKey: link.id) != nil else { return }
        step { core, _, effects in core.disconnect(link.id, into: &effects) }
    }

    // MARK: Faults

    /// Breaks all connections to an address, and rejects new connections until `end`.
    package func takeDown(_ address: Int, until end: Int64) {
        downUntil[address] = max(downUntil[address], end)
        for link in links.values.sorted(by: { $0.id.slot < $1.id.slot })
        where link.address == address { cut(link) }
    }

    /// Breaks a connection, losing bytes in flight. Each end notices after a random delay, and the
    /// client sometimes only by timeout.
    package func cut(_ link: ClientLink) {
        guard link.isOpen else { return }
        link.isOpen = false
        link.isCut = true
        timeline.schedule(in: timeline.below(300_000)) { [self] in
            sleeper.whenAwake { self.lose(link) }
        }
        if timeline.oneIn(4) { return }
        timeline.schedule(in: timeline.below(300_000)) { link.lost() }
    }

    package func pause(until end: Int64) { sleeper.sleep(until: end) }

    // MARK: Steps

    private func step(_ body: (inout ServerCore, Now, inout StepEffects) -> Void) {
        body(&core, now, &effects)
        core.endRun(into: &effects)
        for case .append(let run) in effects.disk {
            for zxid in run.map(\.zxid) {
                persistedAt = max(persistedAt, timeline.now + timeline.below(4000))
                timeline.schedule(at: persistedAt) { [self] in
                    sleeper.whenAwake { self.persisted(zxid) }
                }
            }
        }
        effects.disk.removeAll()
        effects.notices.removeAll()
        let listed = effects.clients
        effects.clients.removeAll()
        for id in listed { if let link = links[id] { empty(link) } }
        setTimer()
    }

    private func persisted(_ zxid: Zxid) {
        step { core, now, effects in core.step(.persisted(zxid), at: now, into: &effects) }
    }

    private func setTimer() {
        guard core.deadline < .max else { return }
        let due = max(timeline.now + 1, core.deadline * 1000)
        guard due < timerAt else { return }
        timerAt = due
        timeline.schedule(at: due) { self.timerFired(due) }
    }

    /// After a pause the server reads from its clients before it expires sessions, as
    /// `ServerDriver` does.
    private func timerFired(_ due: Int64) {
        guard due == timerAt else { return }
        if sleeper.isAsleep {
            timerAt = sleeper.end + 100_000
            let later = timerAt
            return timeline.schedule(at: later) { self.timerFired(later) }
        }
        timerAt = .max
        step { core, now, effects in core.step(.deadlinePassed, at: now, into: &effects) }
    }

    private func empty(_ link: ClientLink) {
        while links[link.id] != nil {
            let outbox = core.takeOutbox(of: link.id, at: now)
            let bytes = outbox.bytes
            if bytes.readableBytes > 0, link.isOpen { sendDown(bytes, on: link) }
            switch outbox.next {
            case .takeMore:
                step { core, now, effects in
                    var nothing = ByteBuffer()
                    core.receive(&nothing, on: link.id, at: now, into: &effects)
                }
                continue
            case .close:
                if link.isOpen {
                    link.isOpen = false
                    timeline.schedule(at: max(link.down.lastArrival, timeline.now)) { link.lost() }
                }
                lose(link)
            case .read, .wait: break
            }
            return
        }
    }

    private func sendDown(_ bytes: ByteBuffer, on link: ClientLink) {
        link.down.lastArrival = max(
            link.down.lastArrival, link.down.heldUntil, timeline.now + timeline.below(delay))
        timeline.schedule(at: link.down.lastArrival) { if !link.isCut { link.received(bytes) } }
    }
}

/// A connection to a `StandaloneServer`: the client's end, and the network path.
package final class ClientLink {
    /// One direction of the connection. Bytes are delivered in order.
    package struct Way {
        fileprivate var lastArrival: Int64 = 0
        /// Packets are lost until this time, and then retransmitted.
        package var heldUntil: Int64 = 0
    }

    package let address: Int
    /// Called with the bytes that arrive from the server, in order.
    package var received: (ByteBuffer) -> Void = { _ in }
    /// Called when the client learns that the connection is broken.
    package var lost: () -> Void = {}
    package var up = Way()
    package var down = Way()
    /// Whether neither side has closed the connection.
    package fileprivate(set) var isOpen = true
    fileprivate var isCut = false
    fileprivate let id: ConnectionID
    private unowned let server: StandaloneServer

    fileprivate init(address: Int, id: ConnectionID, server: StandaloneServer) {
        self.address = address
        self.id = id
        self.server = server
    }

    package func send(_ bytes: ByteBuffer) {
        if isOpen { server.send(bytes, on: self) }
    }

    package func close() {
        guard isOpen else { return }
        isOpen = false
        server.closed(self)
    }
}
