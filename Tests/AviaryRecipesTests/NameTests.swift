import AviaryClient
import AviaryRecipes
import AviaryTesting
import TestSupport
import Testing

@Suite(.sessions, .timeLimit(.minutes(2)))
struct NameTests {
    private struct Subnet: StoredObject { var id: String }

    @Test func `an invalid or reserved node name is refused`() async throws {
        try await withSession { _, zk in
            let writes: [() async throws -> Void] = [
                { try await ReadyConfiguration(zk, at: "/a").publish(["ready": []]) },
                { try await ReadyConfiguration(zk, at: "/a").publish(["db/url": []]) },
                {
                    try await ObjectStore(zk, at: "/a").transaction {
                        try await $0.create(Subnet(id: "10.0.0.0/8"))
                    }
                },
                {
                    try await ExpiringState(zk, at: "/a", ttl: .seconds(1)).put(
                        "a/b", [], in: ["group"])
                },
                { try await MemberGroup(zk, at: "/a").withMembership("a/b") { _ in } },
            ]
            for write in writes {
                let error = await #expect(throws: ClientError.self) { try await write() }
                #expect(error?.code == .invalidArgument)
            }
        }
    }

    @Test func `a refused configuration leaves the current one in place`() async throws {
        try await withSession { _, zk in
            let configuration = ReadyConfiguration(zk, at: "/a")
            try await configuration.publish(["a": [1]])
            let large = [UInt8](repeating: 1, count: 600_000)
            for entries in [["a": large + large], ["a": large, "b\0": []]] {
                await #expect(throws: ClientError.self) { try await configuration.publish(entries) }
                #expect(try await configuration.snapshot()?.entries == ["a": [1]])
            }
        }
    }

    @Test func `a map's value may begin with a combining mark`() async throws {
        try await withSession { _, zk in
            try await ReplicatedMap<String, String>.withMap(zk, at: "/a") { map in
                try await map.put("key", "\u{301}a")
                try await eventually("it arrives") { map["key"] == "\u{301}a" }
            }
        }
    }

    @Test func `a missing chroot is an error at once`() async throws {
        try await TestingServer.withServer { server in
            try await ZooKeeper.withSession(server.connectString + "/missing") { zk in
                let writes: [() async throws -> Void] = [
                    { try await SharedCounter(zk, at: "/a").add(1) },
                    { _ = try await PeriodicGate(zk, at: "/a", every: .seconds(1)).pass() },
                    { try await ReadyConfiguration(zk, at: "/a").publish([:]) },
                    {
                        try await ReplicatedMap<Int, Int>.withMap(zk, at: "/a") {
                            try await $0.putPersistent(1, 1)
                        }
                    },
                ]
                for write in writes {
                    let error = await #expect(throws: ClientError.self) { try await write() }
                    #expect(error?.refusal == .noNode)
                }
            }
        }
    }

    @Test func `the newer of two canonically equivalent names wins`() async throws {
        try await withSession { _, zk in
            let configuration = ReadyConfiguration(zk, at: "/a")
            try await configuration.publish(["Jos\u{e9}": [1]])
            try await zk.create("/a/Jose\u{301}", [2])
            #expect(try await configuration.snapshot()?.entries == ["José": [2]])
            try await configuration.publish(["Jos\u{e9}": [3]])
            #expect(try await zk.getChildren("/a").count == 2)
        }
    }
}
