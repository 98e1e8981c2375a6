import AviaryClient
import AviaryRecipes
import AviaryTesting
import Programs
import Shared
import Testing

@testable import MidoNet
@testable import MidoNetStorage

@Suite(.timeLimit(.minutes(1)))
struct TopologyTests {
    /// A sample of the demo as it was released without routers.
    private static let released = [
        "Network/net-1": #"{"id":"net-1","prefix":"10.0.0.","ports":["10.0.0.5"],"rules":["web"]}"#,
        "Port/10.0.0.5": #"{"id":"10.0.0.5","network":"net-1","host":"host-1"}"#,
        "Host/host-1": #"{"id":"host-1","tunnelAddress":"172.16.0.1","ports":["10.0.0.5"]}"#,
        "Pool/web": #"{"id":"web","members":["10.0.0.5"]}"#,
        "Progress/neutron": #"{"id":"neutron","tasksDone":8}"#,
    ]

    @Test(arguments: [[:], released])
    func `the cloud starts from empty or existing data and creates the expected subtrees`(
        existing: [String: String]
    )
        async throws
    {
        try await TestingServer.withServer { server in
            try await ZooKeeper.withSession(server.connectString) { zk in
                for (name, text) in existing {
                    try await ConfigurationNode(zk, at: zk.topology.root / name).store(text)
                }
                try await ClusterView.withView(zk, root: "/midonet") { view in
                    try await withThrowingTaskGroup(of: Void.self) { group in
                        let cloud = Cloud(
                            servers: Servers(server.connectString), root: "/midonet",
                            journal: Journal())
                        group.addTask { try await cloud.run() }
                        defer { group.cancelAll() }
                        try await eventually("all ports work") {
                            let ports = view.all(Port.self)
                            return ports.count == 9 && ports.allSatisfy(view.isActive)
                        }
                        try await eventually("all that is there once has its host") {
                            let containers = view.all(ServiceContainer.self)
                            let members = view.all(Pool.self).flatMap(\.members)
                            return view.proxy(of: "zone-1") != nil && containers.count == 1
                                && containers.allSatisfy { view.status(of: $0)?.code == .running }
                                && members.count == 3 && members.allSatisfy(view.isWell)
                        }
                        try await eventually("each has a tree of its own") {
                            let trees = try await zk.getChildren("/midonet")
                            let shared = try await zk.getChildren("/midonet/zoom/0")
                            return trees.sorted() == [
                                "containers", "flow-state", "lb", "leader-latch", "nat", "vxgw",
                                "zoom",
                            ]
                                && shared.sorted() == ["locks", "models", "state", "tables"]
                        }
                    }
                }
            }
        }
    }

    @Test func `a network is created atomically, even when the leader dies`() async throws {
        try await TestingEnsemble.withEnsemble { ensemble in
            try await ZooKeeper.withSession(ensemble.connectString) { zk in
                let store = zk.topology
                try await store.transaction {
                    try await $0.create(Host(id: "h", tunnelAddress: "172.16.0.1"))
                }
                for number in 0..<30 {
                    async let death: Void? = number == 10 ? ensemble.waitForLeader().kill() : nil
                    do {
                        try await addNetwork("\(number)", to: store)
                    } catch RecipeError.outcomeUnknown {
                        // Then it is there or not; what is looked at below is that it is not there in part.
                    } catch let error as ClientError where error.code == .connectionLost {}
                    _ = try await death
                }
                let networks = try await store.all(Network.self)
                let ports = try await store.all(Port.self)
                #expect(networks.count >= 28)
                #expect(networks.allSatisfy { $0.ports == ["\($0.id).1", "\($0.id).2"] })
                #expect(networks.flatMap(\.ports).sorted() == ports.map(\.id))
                #expect(
                    ports.allSatisfy { $0.network.map($0.id.hasPrefix) == true && $0.host == "h" })
                #expect(try await store.get(Host.self, "h")?.ports.sorted() == ports.map(\.id))
            }
        }
    }

    private func addNetwork(_ id: String, to store: ObjectStore) async throws {
        try await store.transaction { transaction in
            try await transaction.create(Network(id: id, subnet: Lab.subnet))
            for port in ["\(id).1", "\(id).2"] {
                try await transaction.create(
                    Port(id: port, address: port, network: id, host: "h", interface: "eth0"))
            }
        }
    }

    @Test func `updating an object invalidates only the flows that depend on it`() async throws {
        try await Lab.withLab { lab in
            let peer = try await lab.pretend("host-2", ports: ["10.0.0.3", "10.0.0.4"])
            try await lab.withAgent("host-1", ports: ["10.0.0.2"]) { agent in
                let frames = peer.tunnel.messages
                let keys = ["10.0.0.3", "10.0.0.4"].map { destination in
                    PortPacket(packet: request("10.0.0.2", destination), port: "10.0.0.2")
                }
                for key in keys { await agent.send(key.packet, from: key.port) }
                try await eventually("both have a flow") { await agent.flows.count == 2 }
                let before = await agent.flows[keys[1]]

                var port = try #require(try await lab.store.get(Port.self, "10.0.0.3"))
                port.interface = "eth1"
                try await lab.store.transaction { [port] in try await $0.update(port) }
                try await eventually("the flow is gone") { await agent.flows[keys[0]] == nil }
                #expect(await agent.flows[keys[1]] == before)

                // What was computed without a connection could be old.
                try await lab.server.withSessionCutOff(try #require(await agent.zk).sessionID) {
                    try await eventually("it knows") { await agent.zk?.state.isConnected == false }
                    await agent.send(keys[0].packet, from: keys[0].port)
                    #expect(await agent.flows[keys[0]] == nil)
                    port.interface = "eth2"
                    try await lab.store.transaction { [port] in try await $0.update(port) }
                }
                // The packet goes on, as the third. Its flow may be old, and end at once.
                var packets = frames.filter { if case .packet = $0 { true } else { false } }
                    .makeAsyncIterator()
                for _ in 1...3 { #expect(await packets.next() != nil) }
                try await eventually("the newest is known") {
                    await (agent.known[.port("10.0.0.3")] as? Port)?.interface == "eth2"
                }
            }
        }
    }

    @Test func `packets follow a migrated port and are dropped once it is unbound`() async throws {
        try await Lab.withLab { lab in
            let one = try await lab.pretend("host-2", ports: ["10.0.0.3"])
            let other = try await lab.pretend("host-3", ports: [])
            try await lab.withAgent("host-1", ports: ["10.0.0.2"]) { agent in
                let packet = request("10.0.0.2", "10.0.0.3")
                let key = PortPacket(packet: packet, port: "10.0.0.2")
                func leads(_ action: Flow.Action) async -> Bool {
                    await agent.send(packet, from: "10.0.0.2")
                    return await agent.flows[key]?.action == action
                }
                try await eventually("to the first") {
                    await leads(.tunnel(to: "\(one.tunnel.address)"))
                }
                try await lab.api.bind("10.0.0.3", to: "host-3")
                // The new host has not said yet that the port works, whatever the old one says.
                try await eventually("nowhere") { await leads(.drop) }
                try await other.state.set(.active, of: "Port", "10.0.0.3", to: "host-3")
                try await eventually("to the second") {
                    await leads(.tunnel(to: "\(other.tunnel.address)"))
                }
                try await lab.api.bind("10.0.0.3", to: nil)
                try await eventually("nowhere") { await leads(.drop) }
                #expect(try await lab.store.get(Host.self, "host-3")?.ports == [])
            }
        }
    }
}

@Suite(.timeLimit(.minutes(1)))
struct NeutronTests {
    @Test func `a floating IP is created and deleted with its NAT rules`() async throws {
        try await Lab.withLab { lab in
            let floating = NeutronFloatingIP(
                id: "f", address: "203.0.113.5", port: "10.0.0.2")
            try await lab.store.transaction { try await floating.store(in: $0) }
            let models = lab.store.root
            var made: Set<Zxid?> = []
            for path in ["NeutronFloatingIP/f", "NATRule/f-in", "NATRule/f-out"] {
                made.insert(try await lab.zk.exists(models / path)?.czxid)
            }
            #expect(made.count == 1 && made != [nil])
            #expect(try await lab.store.get(NeutronFloatingIP.self, "f") == floating)

            try await lab.store.transaction { try await NeutronFloatingIP.remove("f", in: $0) }
            #expect(try await lab.store.all(NATRule.self).isEmpty)
            #expect(try await lab.store.all(NeutronFloatingIP.self).isEmpty)
            #expect(try await lab.store.get(Router.self, "r")?.rules == [])
        }
    }

    @Test func `an importer resumes after a failover without repeating a task`() async throws {
        try await TestingEnsemble.withEnsemble { ensemble in
            try await ZooKeeper.withSession(ensemble.connectString) { zk in
                let store = zk.topology
                for number in 0..<40 {
                    let id = "\(number)"
                    try await store.enqueue(.create(NeutronNetwork(id: id, subnet: Lab.subnet)))
                    // If one were done twice it would fail: there would be nothing to delete.
                    if number % 2 == 0 { try await store.enqueue(.delete(NeutronNetwork.self, id)) }
                }
                try await withThrowingTaskGroup(of: Void.self) { group in
                    for number in 0..<3 {
                        group.addTask {
                            try await runImporter("importer-\(number)", ensemble)
                        }
                    }
                    defer { group.cancelAll() }
                    try await eventually("some are done") { try await done(store) > 10 }
                    let latch = LeaderLatch(zk, at: "/midonet/leader-latch")
                    let leader = try #require(try await latch.participants().first)
                    try await ensemble.expireSession(leader.session)
                    try await ensemble.waitForLeader().kill()
                    try await eventually("all are done") { try await done(store) == 60 }
                }
                #expect(try await store.all(Network.self).count == 20)
                #expect(try await store.all(NeutronNetwork.self).count == 20)
            }
        }
    }

    @Test func `an invalid task is skipped and reported, and the next is imported`() async throws {
        try await Lab.withLab { lab in
            // As an earlier release has left it.
            try await lab.store.transaction { try await $0.create(Importer.Progress(tasksDone: 3)) }
            let invalid: [NeutronChange] = try [
                .create(NeutronRouter(id: "r")), .delete(NeutronRouter.self, "r"),
                .create(NeutronPort(id: "p", network: "net", address: "10.9.9.9")),
                .create(NeutronPort(id: "p", network: "a//\u{1}", address: "10.0.0.9")),
                .delete(NeutronPort.self, ""), .delete(NeutronPort.self, ".."),
            ]
            for change in invalid { try await lab.store.enqueue(change) }
            try await lab.store.enqueue(.create(NeutronRouter(id: "new")))
            let (lines, feed) = AsyncStream.makeStream(of: String.self)
            let importer = Task {
                defer { feed.finish() }
                try await Importer(zk: lab.zk, root: Lab.root, node: "n") { feed.yield($0) }.run()
            }
            defer { importer.cancel() }
            for task in 1...invalid.count {
                let line: String = try await lines.first { $0.contains("task") }
                #expect(line.hasPrefix("n skips task \(task)"))
            }
            #expect(try await lines.first() == "n imports task 7: create Router new")
            let progress = try await lab.store.get(Importer.Progress.self, "neutron")
            #expect(progress?.tasksDone == 10 && progress?.skipped?.count == invalid.count)
            #expect(try await lab.store.all(NeutronTask.self).isEmpty)
        }
    }

    @Test func `a task is refused when the queue is full`() async throws {
        try await Lab.withLab { lab in
            let change = NeutronChange.delete(NeutronRouter.self, "x")
            try await lab.store.enqueue(change)
            try await lab.zk.setData(
                lab.store.root / "NeutronTaskCounter/neutron", #"{"id":"neutron","lastTask":999}"#)
            #expect(try await lab.store.enqueue(change) == NeutronTask.maximumQueued)
            await #expect(throws: TopologyError.self) { try await lab.store.enqueue(change) }
        }
    }

    private func done(_ store: ObjectStore) async throws -> Int {
        try await store.get(Importer.Progress.self, "neutron")?.tasksDone
            ?? 0
    }
}

/// As a service that is started again when it ends.
private func runImporter(
    _ name: String, _ ensemble: TestingEnsemble
) async throws {
    while !Task.isCancelled {
        do {
            try await ZooKeeper.withSession(ensemble.connectString) { zk in
                try await Importer(zk: zk, root: "/midonet", node: name) {
                    #expect(!$0.contains("skips"))
                }.run()
            }
        } catch is ClientError {
        } catch is RecipeError {}
    }
}
