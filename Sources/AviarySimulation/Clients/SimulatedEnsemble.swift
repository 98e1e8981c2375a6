import AviaryCore
package import AviaryWire
package import NIOCore
import Zab

/// A simulated ensemble with default timeouts, for testing real clients on the same `Timeline`. The
/// caller injects the faults; the protocol checkers run as usual. Servers and client hosts are
/// numbered from 0, and times are in microseconds.
package final class SimulatedEnsemble {
    package static let size = 3

    package enum Fault {
        /// The server loses power, and restarts within a few seconds.
        case crash(server: Int)
        case pause(server: Int)
        /// The server is cut off from the other servers, but not from its clients.
        case partition(server: Int)
        /// The server is cut off from all servers and clients.
        case unplug(server: Int)
        case delayRequests(client: Int)
        case delayReplies(client: Int)
    }

    private let timeline: Timeline
    fileprivate let simulator: Simulator
    private var wakeAt = Int64.max

    package init(_ timeline: Timeline, clientHosts: Int) {
        self.timeline = timeline
        simulator = Simulator(seed: timeline.random.next(), externalClients: clientHosts)
        // Remove each machine's uptime from its wall clock, so that the wall clocks differ only by
        // seconds.
        for member in simulator.members { member.clock.wallOffset -= member.clock.offset }
        enter { for index in 0..<Self.size { simulator.start(index) } }
    }

    package var violation: Violation? { simulator.violation }
    package var leader: Int? { simulator.members.firstIndex { $0.role == .leading } }
    package var isServing: Bool { simulator.isServing }
    package var epochs: Int { simulator.statistics[.epochs] }

    // MARK: The committed tree

    private var history: History { simulator.checker.history }

    package func ephemerals(of session: SessionID) -> [Path] {
        history.model.ephemerals(of: session)
    }

    package func node(_ path: Path) -> (data: [UInt8], owner: SessionID, czxid: Zxid)? {
        history.model.node(path, at: history.last).map { ($0.data ?? [], $0.owner, $0.created) }
    }

    package func descendants(of path: Path) -> [Path] {
        history.model.children(of: path, at: history.last).map { path.child($0) }
            .flatMap { [$0] + descendants(of: $0) }
    }

    // MARK: Clients and faults

    package func connect(client: Int, to server: Int) -> Connection {
        let connection = Connection(self, server: server)
        enter {
            connection.wire = simulator.connect(
                .client, from: Self.size + client, life: 0, to: server)
            connection.wire?.client = connection
        }
        return connection
    }

    package func inject(_ fault: Fault, for length: Int64) {
        let end = timeline.now + length
        let servers = 0..<Self.size
        func cut(_ node: Int, from others: Range<Int>, isOneWay: Bool = false) {
            for other in others where other != node {
                simulator.network.cut(from: node, to: other, until: end)
                if !isOneWay { simulator.network.cut(from: other, to: node, until: end) }
            }
        }
        enter {
            switch fault {
            case .crash(let server): simulator.crash(server)
            case .pause(let server): simulator.pause(server, until: end)
            case .partition(let server): cut(server, from: servers)
            case .unplug(let server): cut(server, from: 0..<Self.size + simulator.knobs.clients)
            case .delayRequests(let client): cut(Self.size + client, from: servers, isOneWay: true)
            case .delayReplies(let client):
                for server in servers {
                    simulator.network.cut(from: server, to: Self.size + client, until: end)
                }
            }
        }
    }

    /// Expires a session early, as an operator can. Does nothing without a running leader.
    package func expire(_ session: SessionID) {
        guard let leader, simulator.members[leader].pausedUntil == nil,
            let server = simulator.members[leader].server
        else { return }
        enter {
            simulator.step(server) { core, now, effects in
                core.expire(session, at: now, into: &effects)
            }
        }
    }

    /// Runs `body` at the timeline's time, and schedules the simulator's next event on the
    /// timeline.
    fileprivate func enter(_ body: () -> Void) {
        simulator.now = timeline.now
        body()
        guard let due = simulator.agenda.firstTime, due < wakeAt else { return }
        wakeAt = due
        timeline.schedule(at: due) { [weak self] in
            guard let self, wakeAt == due else { return }
            wakeAt = .max
            enter { simulator.advance() }
        }
    }

    /// The client's end of a connection.
    package final class Connection: WireClient {
        package enum Event {
            case opened
            case received(ByteBuffer)
            case closed
        }

        package let server: Int
        /// Receives the connection's events. It must not call back into the ensemble.
        package var handler: ((Event) -> Void)?
        fileprivate var wire: Wire?
        private weak let ensemble: SimulatedEnsemble?

        fileprivate init(_ ensemble: SimulatedEnsemble, server: Int) {
            self.ensemble = ensemble
            self.server = server
        }

        package func send(_ bytes: ByteBuffer) {
            withWire { $0.send(bytes, from: .initiator, on: $1) }
        }

        package func close() {
            withWire { $0.close($1, by: .initiator) }
            (wire, handler) = (nil, nil)
        }

        /// Resets the connection. Bytes in flight may be lost.
        package func reset() {
            withWire { if $1.state == .open { $0.breakOff($1, within: 300_000) } }
        }

        private func withWire(_ body: (Simulator, Wire) -> Void) {
            guard let ensemble, let wire else { return }
            ensemble.enter { body(ensemble.simulator, wire) }
        }

        func connected(_ simulator: Simulator) { handler?(.opened) }

        func disconnected(_ simulator: Simulator) { handler?(.closed) }

        func read(_ simulator: Simulator) {
            guard let wire else { return }
            handler?(.received(wire[.initiator].input))
            wire[.initiator].input = ByteBuffer()
        }
    }
}
