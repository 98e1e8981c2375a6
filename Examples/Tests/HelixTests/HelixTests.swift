import AviaryClient
import AviaryRecipes
import AviaryTesting
import Daemons
import Programs
import Testing

@testable import Helix
@testable import HelixCluster

/// One partition for each of two instances to lead.
private let instances = ["localhost_8901", "localhost_8902"]
private let root: Path = "/test-cluster"

private func withCluster(_ body: (TestingServer, Cluster) async throws -> Void) async throws {
    try await TestingServer.withServer { server in
        try await ZooKeeper.withSession(server.connectString) { zk in
            let cluster = Cluster(zk: zk, root: root, resource: "test-db")
            try await cluster.create(instances, partitionCount: 2)
            try await body(server, cluster)
        }
    }
}

extension Cluster {
    /// Waits until a record is as wanted.
    fileprivate func wait(
        for path: Path, _ isWanted: (Record?) -> Bool
    ) async throws {
        let node = ConfigurationNode<Record>(zk, at: path, codec: .json)
        for try await record in node.updates where isWanted(record?.value) { return }
    }

    fileprivate func session(of instance: String) async throws -> String? {
        try await load(liveInstances / instance)?.simpleFields["SESSION_ID"]
    }
}

@Suite(.timeLimit(.minutes(1)))
struct HelixTests {
    @Test func `processes on a fresh ensemble say what they wait for, and work once it exists`()
        async throws
    {
        try await withServer { server, zk in
            let common = ["--server", server.connectString]
            try await zk.ensurePath("/helix-demo/LIVEINSTANCES")
            try await zk.create(
                "/helix-demo/LIVEINSTANCES/b",
                acl: [.digest(.all, user: "other", password: "secret")])
            try await Program.withProgram("Helix", common + ["--participant", "a"]) {
                participant in
                try await participant.waitUntilWritten("waiting for the cluster")
                try await Program.withProgram("Helix", common + ["--controller", "c"]) { _ in
                    #expect(
                        try await Program.run("Helix", common + ["--create", "a", "b"]).code == 0)
                    try await participant.waitUntilWritten("STANDBY -> LEADER")
                    #expect(try await Program.run("Helix", common + ["--create", "x"]).code != 0)
                }
            }
        }
    }

    @Test func `a new cluster has Helix's znode layout`() async throws {
        try await withCluster { _, cluster in
            let expected = [
                "": [
                    "CONFIGS", "CONTROLLER", "EXTERNALVIEW", "IDEALSTATES", "INSTANCES",
                    "LIVEINSTANCES", "PROPERTYSTORE", "STATEMODELDEFS",
                ],
                "/CONFIGS": ["CLUSTER", "PARTICIPANT", "RESOURCE"],
                "/CONFIGS/PARTICIPANT": instances,
                "/CONTROLLER": ["ERRORS", "HISTORY", "MESSAGES", "STATUSUPDATES"],
                "/INSTANCES": instances,
                "/INSTANCES/localhost_8901": [
                    "CURRENTSTATES", "ERRORS", "HEALTHREPORT", "MESSAGES", "STATUSUPDATES",
                ],
                "/STATEMODELDEFS": [
                    "LeaderStandby", "MasterSlave", "OnlineOffline", "STORAGE_DEFAULT_SM_SCHEMATA",
                ],
            ]
            for (path, names) in expected {
                #expect(try await cluster.zk.getChildren(Path("\(root)\(path)")).sorted() == names)
            }
            let ideal = try JSON(parsing: await cluster.zk.getData(cluster.idealState).data)
            #expect(ideal["id"]?.string == "test-db")
            #expect(ideal["simpleFields"]?["STATE_MODEL_DEF_REF"]?.string == "LeaderStandby")
            #expect(
                ideal["listFields"]?["test-db_1"] == ["localhost_8902", "localhost_8901"])
            #expect(ideal["mapFields"] != nil)
        }
    }

    @Test func `a participant's new session carries its replicas over as offline`() async throws {
        try await withCluster { server, cluster in
            let name = instances[0]
            let states = cluster.currentStates(of: name)
            let old = try await ZooKeeper.withSession(server.connectString) { zk in
                async let end: Void = Participant(
                    cluster: Cluster(zk: zk, root: root, resource: "test-db"), name: name
                )
                .run { _, _, _ in }
                try await zk.waitUntilConnected()
                let session = zk.sessionID.bareHex
                try await cluster.wait(for: states / session / "test-db") { $0 != nil }
                #expect(try await cluster.session(of: name) == session)
                let owner = try await cluster.zk.exists(cluster.liveInstances / name)?
                    .ephemeralOwner
                #expect(owner == zk.sessionID.rawValue)
                var message = Record(id: "test-db_0")
                message.simpleFields = [
                    "PARTITION_NAME": "test-db_0", "TO_STATE": "STANDBY", "TGT_SESSION_ID": session,
                ]
                try await cluster.store(message, at: cluster.messages(of: name) / "test-db_0")
                try await cluster.wait(for: states / session / "test-db") {
                    $0?.mapFields == ["test-db_0": ["CURRENT_STATE": "STANDBY"]]
                }
                // It is acknowledged in the same transaction.
                #expect(try await cluster.zk.getChildren(cluster.messages(of: name)) == [])
                try await server.expireSession(zk.sessionID)
                do {
                    try await end
                    Issue.record("it outlived its session")
                } catch {}
                return session
            }
            try await ZooKeeper.withSession(server.connectString) { zk in
                async let end: Void = Participant(
                    cluster: Cluster(zk: zk, root: root, resource: "test-db"), name: name
                )
                .run { _, _, _ in }
                try await zk.waitUntilConnected()
                let session = zk.sessionID.bareHex
                #expect(session != old)
                try await cluster.wait(for: states / session / "test-db") {
                    $0?.mapFields == ["test-db_0": ["CURRENT_STATE": "OFFLINE"]]
                }
                #expect(try await cluster.zk.getChildren(states) == [session])
                await zk.close()
                _ = try? await end
            }
        }
    }

    @Test func `a participant that is cut off takes its replicas offline`() async throws {
        try await withCluster { server, cluster in
            let states = Newest<[ReplicaState]>([])
            try await cluster.zk.create(cluster.liveInstances / "foreign", "no record")
            try await cluster.zk.create(cluster.messages(of: instances[0]) / "foreign", "no record")
            let controller = Task { try await Controller(cluster: cluster, name: "c").run() }
            defer { controller.cancel() }
            try await ZooKeeper.withSession(server.connectString) { zk in
                let own = Cluster(zk: zk, root: root, resource: "test-db")
                let participant = Task {
                    try await Participant(cluster: own, name: instances[0]).run {
                        partition, _, new in
                        if partition == "test-db_0" { states.withLock { $0.append(new) } }
                    }
                }
                defer { participant.cancel() }
                try await eventually("it leads") {
                    try await cluster.leader(of: "test-db_0") == instances[0]
                }
                try await server.withSessionCutOff(zk.sessionID) {
                    try await eventually("it is offline") { states.withLock { $0.count } == 4 }
                }
                #expect(states.withLock { $0 } == [.standby, .leader, .standby, .offline])
            }
        }
    }

    @Test func `a participant that is connected but no longer live takes its replicas offline`()
        async throws
    {
        try await withCluster { server, cluster in
            let states = Newest<[ReplicaState]>([])
            let controller = Task { try await Controller(cluster: cluster, name: "c").run() }
            defer { controller.cancel() }
            try await ZooKeeper.withSession(server.connectString) { zk in
                let own = Cluster(zk: zk, root: root, resource: "test-db")
                let participant = Participant(cluster: own, name: instances[0])
                let run = Task {
                    try await participant.run { partition, _, new in
                        if partition == "test-db_0" { states.withLock { $0.append(new) } }
                    }
                }
                defer { run.cancel() }
                try await eventually("it leads") {
                    try await cluster.leader(of: "test-db_0") == instances[0]
                }
                try await cluster.zk.delete(cluster.liveInstances / instances[0])
                await #expect(throws: SessionGuard.Loss.graceExpired) { try await run.value }
                #expect(states.withLock { $0 } == [.standby, .leader, .standby, .offline])
                // The session cannot take part again.
                await #expect(throws: SessionGuard.Loss.graceExpired) {
                    try await participant.run { _, _, _ in }
                }
            }
        }
    }

    @Test func `an old leader steps down before another leads`() {
        func steps(_ now: [String: String]) -> [String: String] {
            Controller.steps(replicas: ["a", "b"], now: now)
        }
        #expect(steps([:]) == ["a": "STANDBY", "b": "STANDBY"])
        #expect(steps(["a": "STANDBY", "b": "STANDBY"]) == ["a": "LEADER"])
        #expect(steps(["a": "STANDBY", "b": "LEADER"]) == ["b": "STANDBY"])
        #expect(steps(["a": "LEADER", "b": "STANDBY"]) == [:])
        #expect(steps(["a": "STANDBY", "b": "STANDBY", "c": "LEADER"]) == ["c": "STANDBY"])
        #expect(steps(["a": "LEADER", "b": "STANDBY", "c": "OFFLINE"]) == ["c": "DROPPED"])
    }

    @Test func `killed leaders fail over, and a restarted participant leads again`() async throws {
        try await withCluster { server, cluster in
            let common = ["--server", server.connectString, "--cluster", "\(root)"]
            let participants = instances.map { common + ["--participant", $0] }
            let ideal = [
                "test-db_0": [instances[0]: "LEADER", instances[1]: "STANDBY"],
                "test-db_1": [instances[0]: "STANDBY", instances[1]: "LEADER"],
            ]
            let first = participants + [common + ["--controller", "controller_1"]]
            try await Program.withPrograms("Helix", first) { programs in
                try await cluster.wait(for: cluster.externalView) { $0?.mapFields == ideal }
                let leader = try #require(try await cluster.zk.exists(cluster.leader))
                #expect(leader.ephemeralOwner != 0)

                try await Program.withProgram("Helix", common + ["--controller", "controller_2"]) {
                    _ in
                    programs[0].kill()
                    programs[2].kill()
                    try await cluster.wait(for: cluster.externalView) {
                        // What the dead one said of itself is still there, and counts no more.
                        $0?.mapFields == [
                            "test-db_0": [instances[1]: "LEADER"],
                            "test-db_1": [instances[1]: "LEADER"],
                        ]
                    }
                    #expect(try await cluster.load(cluster.leader)?.id == "controller_2")

                    try await Program.withProgram("Helix", participants[0]) { _ in
                        try await cluster.wait(for: cluster.externalView) { $0?.mapFields == ideal }
                    }
                }
            }
        }
    }

    @Test func `a participant whose name is taken waits, then fails with nameTaken`() async throws {
        try await withCluster { server, cluster in
            let live = cluster.liveInstances / instances[0]
            try await cluster.zk.create(live, mode: .ephemeral)
            var configuration = ClientConfiguration()
            configuration.sessionTimeout = .milliseconds(300)
            try await ZooKeeper.withSession(
                server.connectString, configuration: configuration
            ) { zk in
                var second = Participant(
                    cluster: Cluster(zk: zk, root: root, resource: "test-db"), name: instances[0])
                #expect(second.patience == .seconds(5))
                second.patience = .milliseconds(200)
                let start = ContinuousClock.now
                await #expect(throws: RecipeError.nameTaken(live)) {
                    try await second.run { _, _, _ in }
                }
                #expect(ContinuousClock.now - start >= .milliseconds(500))
            }
        }
    }
}
