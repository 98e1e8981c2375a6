import AviaryClient
import AviaryRecipes
import MidoNetStorage
import Shared

/// Runs work from memory, and holds it back while data is being fetched.
extension Agent {
    enum Work: Hashable, Sendable {
        case packet(PortPacket, IPv4Packet?)
        /// A virtual machine tells the network its addresses, as in an ARP reply.
        case announcement(Port.ID)
        case arpRequest(String, Device)
        case flood(Broadcast, Network.ID)
        case frame(EthernetFrame, BridgePort)
        case copy(FloodedFrame, to: Port)
        case fromVTEP(VXLANDatagram)
        /// A packet for a machine behind one of a network's VTEPs.
        case toVTEP(IPv4Packet, Network.ID)
    }

    /// A background task, of which one runs at a time.
    enum Job: Hashable, Sendable {
        case fetch(Tag)
        case announce(Port.ID)
        case lease(PortPacket)
        case store(MACAddress, BridgePort)
        case answer(ARPMessage, BridgePort)
        /// Stores the MAC address of a machine behind a VTEP.
        case learn(Neighbour)
        case askVTEPs(Neighbour)
    }

    /// Beyond these limits packets are dropped, as in any switch.
    private static let maximumWaitingPerTag = 1000
    private static let maximumJobs = 100_000

    func perform(_ work: Work, natPort: Int? = nil) {
        // Without a connection, the cached topology may be out of date.
        guard zk?.state.isConnected == true else { return postpone(work, until: nil) }
        performOnCachedData(work, natPort: natPort)
    }

    /// For work that established flows need, since those go on without a connection to the ensemble.
    func performOnCachedData(_ work: Work, natPort: Int? = nil) {
        do {
            switch work {
            case .packet(let key, let payload): try process(key, payload, natPort: natPort)
            case .announcement(let port): try announce(port)
            case .arpRequest(let address, let device): try askFor(address, from: device)
            case .flood(let broadcast, let network):
                for peer in try known.need(.allTunnels, Set<String>.self) {
                    tunnel.send(.broadcast(broadcast, network), to: peer)
                }
            case .frame(let frame, let ingress): try process(frame, from: ingress)
            case .copy(let frame, let port): try deliver(frame, to: port)
            case .fromVTEP(let datagram): try receive(datagram)
            case .toVTEP(let packet, let network): try transmit(packet, toVTEPOn: network)
            }
        } catch {
            switch error {
            case Obstacle.unknown(let tag):
                if fetch(tag) { postpone(work, until: tag) }
            case Obstacle.unresolved(let neighbour, let tag):
                if resolve(neighbour, tag) { postpone(work, until: tag) }
            case let reason as DropReason: drops[reason, default: 0] += 1
            // The topology does not let it pass.
            default: break
            }
        }
    }

    /// Keeps a tag's data in `known` from now on. Returns false if there are too many jobs.
    @discardableResult
    func fetch(_ tag: Tag) -> Bool { launch(.fetch(tag)) { try await $0.follow(tag) } }

    /// Starts a job unless it is running. An error ends the agent.
    ///
    /// - Returns: false if there are too many.
    @discardableResult
    func launch(_ job: Job, _ body: @escaping @Sendable (Agent) async throws -> Void) -> Bool {
        if running.count < Self.maximumJobs, running.insert(job).inserted {
            jobs.continuation.yield(body)
        }
        return running.contains(job)
    }

    func runJobs() async throws {
        try await withSupervisedTasks { [self] group in
            for await job in jobs.stream { group.addTask { try await job(self) } }
        }
    }

    func postpone(_ work: Work, until tag: Tag?) {
        if waiting[tag, default: []].count < Self.maximumWaitingPerTag {
            waiting[tag, default: []].append(work)
        }
    }

    func resume(_ tag: Tag?) {
        for work in waiting.removeValue(forKey: tag) ?? [] { perform(work) }
    }

    private func follow(_ tag: Tag) async throws {
        guard let zk, let store else { return }
        // Tables in `known` keep these closures. A cycle would keep the tunnel's port from the next agent.
        let reader = TopologyReader(
            zk: zk, store: store, root: root, host: host,
            askARP: { [weak self] in await self?.perform(.arpRequest($0, $1)) },
            changed: { [weak self] in await self?.update(tag: $0, to: $1) })
        try await reader.follow(tag)
        try Task.checkCancellation()
        update(tag: tag, to: TopologyReader.Missing())
        // The next packet that needs it looks again.
        known[tag] = nil
        running.remove(.fetch(tag))
    }

    private func update(tag: Tag, to value: (any Sendable)?) {
        if value is TopologyReader.Denied {
            if known[tag] is TopologyReader.Denied { return }
            report("\(host): skips \(tag), because its ACL excludes this agent")
        }
        known[tag] = value
        let count = flows.invalidate(tag)
        if count > 0 { report("\(host): \(tag) changed; flows ended: \(count)") }
        resume(tag)
    }
}
