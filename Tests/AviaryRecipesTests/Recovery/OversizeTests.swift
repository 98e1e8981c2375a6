import AviaryClient
import AviaryRecipes
import AviaryTesting
import TestSupport
import Testing

/// Requests and replies that break the connection each time that they are sent.
@Suite(.sessions, .timeLimit(.minutes(2)))
struct OversizeTests {
    private struct Note: StoredObject {
        var id = "note"
        var text = ""
    }

    private typealias Write = @Sendable (ZooKeeper) async throws -> Void

    private static let value = String(repeating: "x", count: 5000)
    private static let bytes = Array(value.utf8)
    private static let settings = ["jute.maxbuffer": "4000", "extendedTypesEnabled": "true"]
    private static let writes: [String: Write] = [
        "store": { try await ConfigurationNode($0, at: "/a").store(value) },
        "conditional store": {
            try await ConfigurationNode($0, at: "/a").store(value, ifVersion: 0)
        },
        "fill": { try await Rendezvous($0, at: "/a").fill(value) },
        "put": { try await DistributedQueue($0, at: "/a").put(value) },
        "publish": { try await ReadyConfiguration($0, at: "/a").publish(["b": bytes]) },
        "member": { try await MemberGroup($0, at: "/a").withMembership("b", value) { _ in } },
        "claim": { try await ExclusiveClaim($0, at: "/a/b").run(value) { _ in } },
        "lead": { try await LeaderLatch($0, at: "/a", id: value).run { _ in } },
        "TTL node": { try await PersistentTTLNode($0, at: "/a/b", ttl: .seconds(60)).run(bytes) },
        "transaction": { zk in
            let store = ObjectStore(zk, at: "/a", bindings: [])
            try await store.transaction { try await $0.create(Note()) }
            try await store.transaction { try await $0.update(Note(text: value)) }
        },
        "read": { _ = try await ConfigurationNode($0, at: "/a" / value).load() },
        "pipeline with retries": { zk in
            try await zk.withRetries {
                let replies = [[1], bytes].map { zk.submit(.setData("/a", $0)) }
                for reply in replies { _ = try await reply.value }
            }
        },
    ]

    private var configuration = ClientConfiguration()

    init() {
        configuration.backoff = Backoff(initial: .milliseconds(1), maximum: .milliseconds(1))
    }

    @Test(arguments: writes.keys.sorted())
    func `a request above the server's limit is refused, and the session continues`(kind: String)
        async throws
    {
        let write = try #require(Self.writes[kind])
        try await withLimitedServer(configuration) { _, zk in
            try await zk.create("/a")
            let error = await #expect(throws: ClientError.self) { try await write(zk) }
            #expect(error?.code == .invalidArgument)
            #expect(error?.message.contains("jute.maxbuffer") == true)
            try await zk.setData("/a", Array(Self.bytes.prefix(3000)))
        }
    }

    @Test func `session renewal does not retry an oversized request forever`() async throws {
        try await TestingServer.withServer(settings: Self.settings) { server in
            let error = await #expect(throws: ClientError.self) {
                try await ZooKeeper.withSessionRenewal(
                    server.connectString, configuration: configuration
                ) { zk in
                    try await zk.create("/own-", mode: .ephemeralSequential)
                    try await zk.create("/a", Self.value)
                }
            }
            #expect(error?.code == .invalidArgument)
        }
    }

    @Test func `a configuration is published in transactions that fit the client's limit`()
        async throws
    {
        var configuration = configuration
        configuration.maximumRequestBytes = 4000
        let entries = (0..<20).map { ("\($0)", Array(Self.bytes.prefix(500))) }
        let files = Dictionary(uniqueKeysWithValues: entries)
        try await withLimitedServer(configuration) { _, zk in
            try await ReadyConfiguration(zk, at: "/a").publish(files)
            #expect(try await ReadyConfiguration(zk, at: "/a").snapshot()?.entries == files)
        }
    }

    @Test func `watches are restored in requests that fit the client's limit`() async throws {
        var configuration = configuration
        configuration.maximumRequestBytes = 4000
        try await withLimitedServer(configuration) { server, zk in
            let paths = (0..<10).map { Path("/\($0)\(Self.value.prefix(500))") }
            var watches: [Watch] = []
            for path in paths { watches.append(try await zk.addWatch(path)) }
            try await server.reconnect(zk)
            for (path, watch) in zip(paths, watches) {
                try await zk.ensurePath(path)
                try await watch.waitFor("the watch is lost") { $0.kind == .created }
            }
        }
    }

    @Test func `a read whose reply is above the client's limit is not retried`() async throws {
        var configuration = configuration
        configuration.maximumFrameBytes = 2000
        try await withLimitedServer(configuration) { _, zk in
            try await zk.create("/a", Array(Self.bytes.prefix(3000)))
            let error = await #expect(throws: ClientError.self) {
                try await zk.withRetries { try await ConfigurationNode(zk, at: "/a").load() }
            }
            #expect(error?.code == .connectionLost)
            #expect(error?.message.contains("maximumFrameBytes") == true)
        }
    }

    private func withLimitedServer(
        _ configuration: ClientConfiguration,
        _ body: (TestingServer, ZooKeeper) async throws -> Void
    ) async throws {
        try await TestingServer.withServer(settings: Self.settings) { server in
            try await ZooKeeper.withSession(server.connectString, configuration: configuration) {
                try await body(server, $0)
            }
        }
    }
}
