import AviaryClient
import AviaryRecipes
import MidoNetStorage
import Shared

/// The agent of one host: it moves packets between the ports that are bound to the host and those of
/// others, by what the topology says, and tells the others how it is.
///
/// All that it hears of it keeps up to date by itself. It is over when its session may be.
actor Agent {
    struct Settings: Sendable {
        var sessionTimeout = Duration.seconds(30)
        /// For its containers, which are soon started elsewhere.
        var failFastTimeout = Duration.seconds(5)
        /// How long it goes on by itself; nil for the session's timeout.
        var grace: Duration?
        /// How long it waits for another agent of its host to end; nil for twice the session's timeout,
        /// which is enough for one that has crashed.
        var patience: Duration?
        var listen = NetworkAddress.loopback
        /// The published address; nil for that of the socket.
        var tunnelAddress: String?
        /// Where flow state is stored; nil for ZooKeeper.
        var flowStore: RedisURL?
        /// Whether ports carry real packets, instead of those of simulated machines.
        var usesTAPDevices = false
        var mtu = 1400
        /// The shell commands that containers may run, by name.
        var containerCommands: [String: String] = [:]
    }

    enum Failure: Error {
        /// Another agent runs under this host's name, and did not end while it was waited for.
        case hostTaken(Host.ID)
    }

    /// A port that is bound to this host.
    struct LocalPort {
        var isInterfaceUp = true { didSet { changedAt = .now } }
        var changedAt = ContinuousClock.now
        /// For an uplink: whether the simulated BGP peer is up.
        var isPeerUp = true
        /// For an uplink with a real peer: what its daemon last said, and the link to that daemon.
        var bgp: Bird.Report?
        var daemonLink: EthernetLink?
        /// Whether the wait for its stored connections is over, even if in vain.
        var isPrepared = false
        /// Whether its stored connections have been loaded.
        var isLoaded = false
        /// Why its TAP device cannot be opened.
        var linkFailure: String?
    }

    let host: Host.ID
    nonisolated let tunnelAddress: String
    let root: Path
    let tunnel: Tunnel<Frame>
    let servers: Servers
    let settings: Settings
    /// Takes what there is to tell those who watch.
    let report: @Sendable (String) -> Void
    /// Packets for the virtual machines of this host.
    nonisolated let deliveries: AsyncStream<PortPacket>
    let deliver: AsyncStream<PortPacket>.Continuation
    /// Answers to the packets of this host's virtual machines that cannot be delivered.
    nonisolated let icmpErrors = AsyncStream.makeStream(
        of: ICMPError.self, bufferingPolicy: .bufferingNewest(1000))

    // See Agent+Work.
    var known: [Tag: any Sendable] = [:]
    /// Work under nil waits for a connection.
    var waiting: [Tag?: [Work]] = [:]
    /// Each job removes itself.
    var running: Set<Job> = []
    let jobs = AsyncStream.makeStream(of: (@Sendable (Agent) async throws -> Void).self)

    // See Agent+Packets.
    var flows = FlowCache()
    var connections = Connections()
    /// Masqueraded packets whose source port this agent has leased.
    var natPorts: [PortPacket: PortLeaser] = [:]
    var awaitingNATPort: [PortPacket: [IPv4Packet?]] = [:]
    var failedLeases = 0

    // See Agent+Datapath and Agent+Namespaces.
    var interfaces: [Port.ID: Interface] = [:]
    let frames = AsyncStream.makeStream(
        of: (Port.ID, [[UInt8]]).self, bufferingPolicy: .bufferingOldest(1000))
    var tunnelKeys: [Int64: TunnelKey] = [:]
    var drops: [DropReason: Int] = [:]
    var health: [Pool.ID: [Port.ID: Bool]] = [:]

    // See Agent+VTEPs.
    let vxlanDatagrams: AsyncStream<VXLANDatagram>

    // See Agent+Switching and Agent+Flooding.
    var bridgePorts: [BridgePort: BridgePortState] = [:]
    var recentFloods = RecentFloods()

    // See Agent+FlowState.
    var unsaved: [PortPacket: Connection] = [:]
    var failedSaves = 0
    /// Why the store does not accept writes; nil while it does.
    var storeFailure: String?
    let saves = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))

    // What it has: see Agent+Ports.
    var ports: [Port.ID: LocalPort] = [:]
    let changedPorts = AsyncStream.makeStream(of: Port.ID.self)

    var zk: ZooKeeper?
    var store: ObjectStore?

    init(
        _ host: Host.ID, servers: Servers, root: Path = MidoNet.root,
        settings: Settings = Settings(),
        report: @escaping @Sendable (String) -> Void = { _ in }
    ) throws {
        let vxlan = AsyncStream.makeStream(
            of: VXLANDatagram.self, bufferingPolicy: .bufferingOldest(Self.maximumQueuedDatagrams))
        vxlanDatagrams = vxlan.stream
        tunnel = try Tunnel(on: settings.listen, codec: Frame.codec) { bytes, sender in
            guard settings.usesTAPDevices else { return }
            vxlan.continuation.yield(VXLANDatagram(bytes: bytes, sender: sender.ipv4Text))
        }
        let published = settings.tunnelAddress ?? "\(tunnel.address)"
        if let address = NetworkAddress(argument: published), address.port == 0 {
            tunnelAddress = "\(address.with(port: tunnel.address.port))"
        } else {
            tunnelAddress = published
        }
        self.host = host
        self.servers = servers
        self.root = root
        self.settings = settings
        self.report = report
        (deliveries, deliver) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1000))
    }

    /// Runs until the task is cancelled.
    ///
    /// - Parameter predecessor: the session of an agent of this process that has stopped. After an outage
    ///   it would keep the host for another timeout, so it is closed.
    /// - Throws: ``Failure/hostTaken(_:)``; `SessionGuard.Loss`, after which others have taken the
    ///   ports for dead: only a new agent may go on.
    func run(after predecessor: SessionCredentials? = nil) async throws {
        try await servers.with(sessionTimeout: settings.sessionTimeout).withSession {
            [settings] zk in
            try await SessionGuard(zk, grace: settings.grace).run {
                try await zk.withShutdownOnCancellation {
                    try await self.run(with: zk, after: predecessor)
                }
            }
        }
    }

    private func run(with zk: ZooKeeper, after predecessor: SessionCredentials?) async throws {
        try await zk.waitUntilConnected()
        if let predecessor {
            var resuming = servers
            resuming.configuration.resuming = predecessor
            // This fails if the session has expired already.
            try? await resuming.withSession { try await $0.waitUntilConnected() }
            try await zk.withRetries { try await zk.sync() }
        }
        self.zk = zk
        // From here on nobody else speaks for the host.
        try await takeHost(zk, patience: settings.patience ?? zk.negotiatedTimeout * 2)
        let store = ObjectStore.topology(zk, root: root)
        self.store = store
        try await zk.withRetries {
            try await store.register(host: host, tunnelAddress: tunnelAddress)
        }
        report("\(host) is there")
        let state = OwnedState(
            zk, at: root.store("state"), namespace: host, objects: store.root)
        let flowStores = flowStores(zk)
        try await withThrowingDiscardingTaskGroup { group in
            group.addTask { while !Task.isCancelled { try await self.runFailFastServices(store) } }
            group.addTask { try await self.runUplinks(peered: false, zk, store) }
            group.addTask { try await self.monitorPools(zk, store, state) }
            group.addTask { [root] in try await BlockRecycler(zk: zk, root: root).run() }
            group.addTask { try await self.tellStatus(state) }
            group.addTask { try await self.tellPorts(state) }
            group.addTask { try await self.followPorts(store, flowStores) }
            group.addTask { try await self.runJobs() }
            group.addTask { await self.receive() }
            if settings.usesTAPDevices {
                group.addTask { try await self.followLinks() }
                group.addTask { await self.receiveFrames() }
                group.addTask { await self.receiveFromVTEPs() }
            }
            group.addTask { try await self.saveConnections(to: flowStores[0]) }
            group.addTask { try await self.sendHeartbeats() }
            group.addTask {
                for await state in zk.states where state.isConnected { await self.resume(nil) }
            }
        }
    }

    /// The agent writes to the first store, and reads all: a port may come from an agent without Redis.
    private func flowStores(_ zk: ZooKeeper) -> [any FlowStateStore] {
        let nodes = ZooKeeperFlowStore(zk, root: root)
        guard let url = settings.flowStore else { return [nodes] }
        return [RedisFlowStore(url), nodes]
    }

    // MARK: the host

    /// Two agents of one host would fight for its ports. The second waits for the end of the first.
    private func takeHost(_ zk: ZooKeeper, patience: Duration) async throws {
        let state = OwnedState(zk, at: root.store("state"), namespace: host)
        try await withThrowingTaskGroup(of: Void.self) { [host, report] group in
            group.addTask {
                for try await value in state.updates(.alive, of: "Host", host) {
                    guard value.values.isEmpty else {
                        report("\(host): waiting for the session of another agent to end")
                        continue
                    }
                    do {
                        return try await state.set(.alive, of: "Host", host, to: "alive")
                    } catch RecipeError.nameTaken { continue }
                }
            }
            group.addTask {
                try await Task.sleep(for: patience)
                throw Failure.hostTaken(host)
            }
            defer { group.cancelAll() }
            try await group.next()
        }
    }

    private func tellStatus(_ state: OwnedState) async throws {
        var told: String?
        var (shownDrops, previousDrops) = (drops, drops)
        while true {
            await removeExpired(at: .now)
            var status = "flows: \(flows.count)"
            if storeFailure != nil { status += ", flow-state store unavailable" }
            for (id, port) in ports.sorted(by: { $0.key < $1.key })
            where port.isPrepared && !port.isLoaded {
                status += ", flow state of \(id) not loaded"
            }
            if failedSaves > 0 { status += ", connections not saved: \(failedSaves)" }
            if failedLeases > 0 { status += ", packets without a NAT port: \(failedLeases)" }

            // A count that keeps growing is not shown again, so that a storm causes no writes.
            for reason in DropReason.allCases {
                let isSettled = shownDrops[reason] == nil || drops[reason] == previousDrops[reason]
                if isSettled { shownDrops[reason] = drops[reason] }
                status += shownDrops[reason].map { ", dropped as \(reason.rawValue): \($0)" } ?? ""
            }
            previousDrops = drops
            if status != told { try await state.set(.host, of: "Host", host, to: status) }
            told = status
            try await Task.sleep(for: .seconds(1))
        }
    }
}
