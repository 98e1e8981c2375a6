import AviaryClient
import AviaryRecipes
import AviaryTesting
import Programs
import Testing

/// What the tables promise to those that are made of them.
struct TableTests {
    private typealias Table = ReplicatedMap<String, String>

    private func withTables(
        _ count: Int, _ body: (TestingServer, [(zk: ZooKeeper, part: Table)]) async throws -> Void
    ) async throws {
        try await TestingServer.withServer { server in
            try await Fleet.withParts(count, server.connectString) { zk, _, use in
                try await Table.withMap(zk, at: "/table", use)
            } _: {
                try await body(server, $0)
            }
        }
    }

    @Test func `a sequence number just below the persistent marker is ignored`() async throws {
        try await TestingServer.withServer { server in
            try await ZooKeeper.withSession(server.connectString) { zk in
                for name in ["", "/a,1,2147483646", "/b,2,2147483647", "/c,3,2146435071"] {
                    try await zk.create(Path("/table" + name))
                }
                try await Table.withMap(zk, at: "/table") { table in
                    #expect(table.entries == ["b": "2", "c": "3"])
                }
            }
        }
    }

    // The newest value is gone before the owner of the one before has heard of it.
    @Test func `an overwritten value can reappear until its owner sees the newer one`()
        async throws
    {
        try await withTables(3) { server, hosts in
            let (old, new, reader) = (hosts[0], hosts[1].part, hosts[2].part)
            try await old.part.put("a", "old")
            try await server.withSessionCutOff(old.zk.sessionID) {
                try await new.put("a", "new")
                try await eventually("it is replaced") { reader["a"] == "new" }
                try await new.remove("a")
                try await eventually("the old one counts again") { reader["a"] == "old" }
                try await new.put("a", "newest")
            }
            try await eventually("the old one is taken away") {
                try await new.keysOnServer(hosts[1].zk) == ["a,newest"]
            }
            try await new.remove("a")
            try await eventually("nothing is left") { reader.entries.isEmpty }
        }
    }

    @Test func `a removal made while disconnected completes after reconnecting`() async throws {
        try await withTables(2) { server, hosts in
            let (own, reader) = (hosts[0], hosts[1].part)
            try await own.part.put("a", "1")
            try await eventually("it is known") { reader["a"] == "1" }
            async let removal = server.withSessionCutOff(own.zk.sessionID) {
                try await eventually("it is noticed") { !own.zk.state.isConnected }
                return Task { try await own.part.remove("a") }
            }
            #expect(try await removal.value == "1")
            try await eventually("it is gone") { reader["a"] == nil }
        }
    }

    @Test func `session expiry fails a table's updates and marks it stale`() async throws {
        try await withTables(1) { server, hosts in
            var changes = hosts[0].part.updates.makeAsyncIterator()
            #expect(try await changes.next() == [])
            try await server.expireSession(hosts[0].zk.sessionID)
            let error = await #expect(throws: ClientError.self) { try await changes.next() }
            #expect(error?.code == .sessionExpired && hosts[0].part.isStale)
        }
    }
}

extension ReplicatedMap {
    /// The entries as the server has them, without their numbers.
    fileprivate func keysOnServer(_ zk: ZooKeeper) async throws -> [String] {
        try await zk.getChildren(path).map { name in
            name.split(separator: ",").prefix(2).joined(separator: ",")
        }
    }
}
