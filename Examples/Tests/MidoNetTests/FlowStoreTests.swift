import AviaryClient
import AviaryRecipes
import NIOCore
import Programs
import Testing

@testable import MidoNet
@testable import MidoNetStorage

private func connection(
    from port: Int = 5000, to egress: String = "10.0.0.3", over transport: Packet.Transport = .tcp
) -> Connection {
    var connection = Connection(
        sent: PortPacket(packet: request("10.0.0.2", "10.0.0.100", from: port), port: "10.0.0.2"),
        received: PortPacket(packet: request("10.0.0.2", egress, from: port), port: egress))
    connection.sent.packet.transport = transport
    connection.received.packet.transport = transport
    return connection
}

@Suite(.timeLimit(.minutes(1)))
struct FlowStoreTests {
    private let redis = Redis()

    @Test(.needsRedis)
    func `both stores return the connections of all transports as they were saved`() async throws {
        let saved = [.tcp, .udp, .icmp].map { connection(over: $0) }
        try await redis.run { _ in
            try await Lab.withLab { lab in
                let stores: [any FlowStateStore] = [
                    RedisFlowStore(try redis.url()), ZooKeeperFlowStore(lab.zk, root: Lab.root),
                ]
                for store in stores {
                    try await store.connect()
                    try await store.save(saved)
                    for port in ["10.0.0.2", "10.0.0.3"] {
                        let loaded = try await store.connections(of: port)
                        #expect(loaded.count == saved.count, "\(store)")
                        #expect(Set(loaded) == Set(saved), "\(store)")
                    }
                }
            }
        }
    }

    @Test(.needsRedis)
    func `stored state outlasts a renewal period, a session timeout and a restart`() async throws {
        let outage = FlowCache.lifetime + .seconds(30) + .seconds(60)
        try await redis.run { _ in
            let store = RedisFlowStore(try redis.url())
            try await store.connect()
            try await store.save([connection()])
            let reply = try await RedisConnection(to: redis.url())
                .send([["TTL", "midonet:flow-state:10.0.0.3"]])
            let seconds = try #require(reply.first.flatMap { Int($0) })
            #expect(.seconds(seconds) > outage)
            #expect(.seconds(seconds) < Connections.lifetime)
        }
    }

    @Test(.needsRedis)
    func `a connection is found by both ports, newest first, until it expires`() async throws {
        try await redis.run { _ in
            let lasting = RedisFlowStore(try redis.url(), lifetime: .seconds(600))
            let normal = RedisFlowStore(try redis.url())
            let brief = RedisFlowStore(try redis.url(), lifetime: .milliseconds(50))
            for store in [lasting, normal, brief] { try await store.connect() }
            try await brief.save([connection(from: 1), connection(from: 2, to: "10.0.0.5")])
            try await normal.save([connection()])
            try await lasting.save([connection(to: "10.0.0.4")])
            try await eventually("the brief ones have expired") {
                try await normal.connections(of: "10.0.0.2")
                    == [connection(to: "10.0.0.4"), connection()]
            }
            #expect(try await normal.connections(of: "10.0.0.3") == [connection()])
            #expect(
                try await RedisFlowStore(redis.url(database: 1)).connections(of: "10.0.0.3") == [])

            // Expired entries also leave the store's memory.
            try await normal.save([connection()])
            let raw = try await RedisConnection(to: redis.url())
            #expect(try await raw.send([["ZCARD", "midonet:flow-state:10.0.0.2"]]) == ["2"])
            #expect(try await raw.send([["EXISTS", "midonet:flow-state:10.0.0.5"]]) == ["0"])
        }
    }

    @Test(.needsRedis)
    func `a TCP entry is read and written in the format of release 0.4.0`() async throws {
        try await redis.run { _ in
            let entry = "10.0.0.2 10.0.0.2:5000 10.0.0.100:80 10.0.0.3 10.0.0.2:5000 10.0.0.3:80"
            let raw = try await RedisConnection(to: redis.url())
            try await raw.send([["ZADD", "midonet:flow-state:10.0.0.3", "9000000000000", entry]])
            let store = RedisFlowStore(try redis.url())
            #expect(try await store.connections(of: "10.0.0.3") == [connection()])

            try await store.connect()
            try await store.save([connection()])
            let written = try await raw.send([["ZRANGE", "midonet:flow-state:10.0.0.2", "0", "-1"]])
            #expect(written == [entry])
        }
    }

    @Test(.needsRedis)
    func `an entry with an unknown transport is not taken for TCP`() async throws {
        try await redis.run { _ in
            let ends = "a 10.0.0.2:5000 10.0.0.3:80 b 10.0.0.2:5000 10.0.0.3:80"
            try await RedisConnection(to: redis.url()).send(
                ["132", "udp", "17 17"].map {
                    ["ZADD", "midonet:flow-state:b", "+inf", "\(ends) \($0)"]
                })
            #expect(try await RedisFlowStore(redis.url()).connections(of: "b") == [nil, nil, nil])
        }
    }

    @Test(.needsRedis)
    func `a wrong password and a full store are errors`() async throws {
        try await redis.run(password: "p@ss") { _ in
            func failure(_ login: String) async throws -> String? {
                let store = RedisFlowStore(try redis.url(login: login))
                return await #expect(throws: FlowStateError.self) { try await store.connect() }?
                    .description
            }
            #expect(try await failure("")?.hasPrefix("NOAUTH") == true)
            #expect(try await failure(":wrong@")?.hasPrefix("WRONGPASS") == true)
            let url = try redis.url(login: "default:p%40ss@")
            #expect(!"\(url)".contains("ss"))
            let store = RedisFlowStore(url)
            try await store.connect()
            try await RedisConnection(to: url).send([["CONFIG", "SET", "maxmemory", "1"]])
            await #expect(throws: FlowStateError.self) { try await store.save([connection()]) }
            #expect(try await failure(":p%40ss@")?.hasPrefix("OOM") == true)
        }
    }

    @Test(.needsRedis)
    func `a store that was down is refilled, and a port that moved meanwhile gets its connections`()
        async throws
    {
        let settings = Agent.Settings(flowStore: try redis.url())
        let packet = request("10.0.0.2", "10.0.0.3")
        try await Lab.withLab { lab in
            func isUnavailable() async throws -> Bool? {
                try await lab.zk.said(.host, of: "Host", "a", by: "a")?
                    .contains("flow-state store unavailable")
            }
            _ = try await lab.pretend("b", ports: ["10.0.0.3"])
            try await lab.withAgent("a", ports: ["10.0.0.2"], settings: settings) { client in
                try await eventually("it is reported") { try await isUnavailable() == true }
                await client.send(packet, from: "10.0.0.2")
                try await redis.run { _ in
                    try await eventually("it is saved") {
                        try await RedisFlowStore(redis.url()).connections(of: "10.0.0.3").count == 1
                    }
                    try await eventually("it works") { try await isUnavailable() == false }
                    #expect(await client.failedSaves == 0)
                }
                try await eventually("an idle agent notices") { try await isUnavailable() == true }
                try await lab.withAgent("c", ports: ["10.0.0.3"], settings: settings) { successor in
                    try await eventually("the pending load is reported") {
                        try await lab.zk.said(.host, of: "Host", "c", by: "c")?
                            .contains("flow state of 10.0.0.3 not loaded") == true
                    }
                    try await redis.run { _ in
                        let reply = PortPacket(packet: packet.reply, port: "10.0.0.3")
                        try await eventually("it is loaded") {
                            await successor.connections[reply] != nil
                        }
                    }
                }
            }
            #expect(try await lab.zk.exists(Lab.root / "flow-state") == nil)
        }
    }

    @Test(.needsRedis)
    func `a flush is noticed, and an unreadable entry hides no other`() async throws {
        try await redis.run { _ in
            let store = RedisFlowStore(try redis.url())
            try await store.connect()
            try await store.save([connection()])
            let raw = try await RedisConnection(to: redis.url())
            try await raw.send([["ZADD", "midonet:flow-state:10.0.0.3", "+inf", "junk"]])
            #expect(try await store.connections(of: "10.0.0.3") == [nil, connection()])
            try await raw.send([["FLUSHALL"]])
            await #expect(throws: FlowStateError.self) { try await store.save([]) }
        }
    }

    @Test(.needsRedis)
    func `a hung store is reported and does not block ports from coming up`() async throws {
        try await redis.run { server in
            server.pause()
            try await Lab.withLab { lab in
                let settings = Agent.Settings(flowStore: try redis.url())
                try await lab.withAgent("a", ports: ["10.0.0.2"], settings: settings) { agent in
                    try await eventually("it fails") { await agent.storeFailure != nil }
                    server.resume()
                    try await eventually("it works") { await agent.storeFailure == nil }
                }
            }
        }
    }

    @Test func `an agent with Redis reads the TTL nodes of earlier releases`() async throws {
        let released = """
            {"sent":{"packet":{"source":{"address":"10.0.0.2","port":5000},\
            "destination":{"address":"10.0.0.100","port":80}},"port":"10.0.0.2"},\
            "received":{"packet":{"source":{"address":"10.0.0.2","port":5000},\
            "destination":{"address":"10.0.0.3","port":80}},"port":"10.0.0.3"}}
            """
        try await Lab.withLab { lab in
            try await ExpiringState(lab.zk, at: "/midonet/flow-state", ttl: .seconds(60))
                .put("10.0.0.2:5000>10.0.0.100:80", Array(released.utf8), in: ["10.0.0.3"])
            let settings = Agent.Settings(flowStore: try redis.url())
            try await lab.withAgent("a", ports: ["10.0.0.3"], settings: settings) { agent in
                try await eventually("it is loaded") {
                    await agent.connections.all == [connection()]
                }
            }
        }
    }

    @Test func `the ZooKeeper store refuses connections beyond its node limit`() async throws {
        try await Lab.withLab { lab in
            let store = ZooKeeperFlowStore(lab.zk, root: Lab.root, maximumNodes: 2000)
            try await store.connect()
            try await store.save((0..<1000).map { connection(from: $0) })
            await #expect(throws: FlowStateError.self) { try await store.save([connection()]) }
            await #expect(throws: FlowStateError.self) { try await store.connect() }
        }
    }

    @Test func `replies are parsed wherever the stream is split`() throws {
        let bytes = Array("+OK\r\n*3\r\n:7\r\n*0\r\n*2\r\n$4\r\na\r\nb\r\n$0\r\n\r\n$-1\r\n".utf8)
        for split in 0...bytes.count {
            var parser = RESPParser()
            let replies =
                try parser.parse(ByteBuffer(bytes: bytes[..<split]))
                + parser.parse(ByteBuffer(bytes: bytes[split...]))
            #expect(replies == [["OK"], ["7", "a\r\nb", ""], []])
        }
    }

    @Test(arguments: [
        "-ERR no\r\n", "HTTP/1.1 400\r\n", "\n", "+\n", "*-2\r\n", "$99999999999\r\n",
    ])
    func `an error or an invalid reply is thrown`(text: String) {
        var parser = RESPParser()
        #expect(throws: FlowStateError.self) { try parser.parse(ByteBuffer(string: text)) }
    }

    @Test func `an endless line is refused`() {
        var parser = RESPParser()
        #expect(throws: FlowStateError.self) {
            try parser.parse(ByteBuffer(repeating: UInt8(ascii: "+"), count: 70_000))
        }
    }

    @Test func `a Redis URL gets defaults, and invalid or unsupported parts are refused`() {
        #expect(RedisURL(argument: "redis://cache")?.description == "redis://cache:6379/0")
        #expect(RedisURL(argument: "valkey://[::1]:7/2")?.description == "redis://[::1]:7/2")
        for text in [
            "cache:6379", "rediss://cache", "redis://", "redis://cache:0", "redis://cache:70000",
            "redis://cache/x", "redis://cache?tls=1",
        ] {
            #expect(RedisURL(argument: text) == nil, "\(text)")
        }
    }
}
