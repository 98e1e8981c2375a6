import AviaryClient
import AviaryRecipes
import AviaryTesting
import TestSupport
import Testing

@Suite(.sessions, .timeLimit(.minutes(5)))
struct ReplicatedMapTests {
    private typealias Table = ReplicatedMap<String, String>

    @Test func `a put reaches every copy, and the newest value wins`() async throws {
        try await withSessions { _, one, other in
            try await Table.withMap(one, at: "/tables/arp") { ours in
                try await Table.withMap(other, at: "/tables/arp") { theirs in
                    var updates = theirs.updates.makeAsyncIterator()
                    #expect(try await updates.next() == [])
                    try await ours.put("10.0.0.1", "aa:bb")
                    #expect(
                        try await updates.next() == [.init(key: "10.0.0.1", old: nil, new: "aa:bb")]
                    )
                    #expect(
                        try await one.getChildren("/tables/arp") == ["10.0.0.1,aa:bb,0000000000"])
                    try await ours.put("10.0.0.1", "aa:bb")
                    try await theirs.put("10.0.0.1", "cc:dd")
                    try await ours.updates.waitFor("the newer value arrives") { _ in
                        ours["10.0.0.1"] == "cc:dd"
                    }
                    // Whose value was replaced takes it away.
                    try await TreeCache.withCache(one, of: "/tables/arp", extent: .children) {
                        cache in
                        try await cache.updates.waitFor("one entry is left") {
                            $0.snapshot.nodes.keys.map(\.lastComponent)
                                == ["10.0.0.1,cc:dd,0000000001"]
                        }
                    }
                    #expect(ours.keys(of: "cc:dd") == ["10.0.0.1"])
                    #expect(try await ours.remove("10.0.0.1") == nil)
                    #expect(try await theirs.remove("10.0.0.1", ifValue: "aa:bb") == nil)
                    #expect(try await theirs.remove("10.0.0.1") == "cc:dd")
                    try await ours.updates.waitFor("it is gone") { _ in ours.entries.isEmpty }
                }
            }
        }
    }

    @Test func `a persistent entry applies unless an ephemeral one overrides it`() async throws {
        try await withSessions { server, one, other in
            try await ReplicatedMap<Int, Int>.withMap(one, at: "/t") { ours in
                try await ours.putPersistent(1, 10)
                try await ours.putPersistent(1, 11)
                #expect(try await one.getChildren("/t") == ["1,11,2147483647"])
                try await ours.updates.waitFor("it arrives") { _ in ours[1] == 11 }
                try await withTask {
                    try await ReplicatedMap<Int, Int>.withMap(other, at: "/t") { theirs in
                        try await theirs.put(1, 99)
                        try await untilCancelled()
                    }
                } _: { _ in
                    try await ours.updates.waitFor("the learned one counts") { _ in ours[1] == 99 }
                    try await server.expireSession(other.sessionID)
                    try await ours.updates.waitFor("it went with its session") { _ in ours[1] == 11
                    }
                }
                try await ours.removePersistent(1)
                try await ours.updates.waitFor("nothing is left") { _ in ours[1] == nil }
            }
        }
    }

    @Test func `a map is stale while disconnected, and then catches up`() async throws {
        try await withSessions { server, one, other in
            try await Table.withMap(one, at: "/t") { ours in
                for key in ["a", "b"] { try await ours.put(key, "1") }
                try await Table.withMap(other, at: "/t") { theirs in
                    #expect(theirs.entries == ["a": "1", "b": "1"] && !theirs.isStale)
                    try await server.withSessionCutOff(other.sessionID) {
                        try await ours.remove("a")
                        try await ours.put("b", "2")
                        try await ours.put("c", "3")
                        try await eventually("the map is stale") { theirs.isStale }
                        let error = await #expect(throws: ClientError.self) {
                            try await theirs.put("d", "4")
                        }
                        #expect(error?.code == .connectionLost)
                        #expect(theirs.entries == ["a": "1", "b": "1"])
                    }
                    try await theirs.updates.waitFor("it has caught up") { _ in
                        theirs.entries == ["b": "2", "c": "3"] && !theirs.isStale
                    }
                }
            }
            #expect(try await other.childNames("/t").isEmpty)
        }
    }

    @Test func `malformed nodes are ignored, and keys with separators refused`() async throws {
        try await withSession { _, zk in
            for name in ["/t", "/t/stranger", "/t/1,x,0000000001", "/t/1,2,3,4", "/t/1,2,-5"] {
                try await zk.create(Path(name))
            }
            try await ReplicatedMap<Int, Int>.withMap(zk, at: "/t") { map in
                #expect(map.entries.isEmpty)
            }
            try await Table.withMap(zk, at: "/u") { map in
                for bad in ["a,b", "a/b"] {
                    let error = await #expect(throws: ClientError.self) {
                        try await map.put(bad, "")
                    }
                    #expect(error?.code == .invalidArgument)
                }
            }
        }
    }

    @Test func `a map loads 10,000 entries, and reports a put as one change`() async throws {
        try await withSessions { _, one, other in
            try await ReplicatedMap<Int, Int>.withMap(one, at: "/t") { ours in
                try await ours.put(-1, 0)
                var pending: [Pending<CreatedNode>] = []
                for key in 0..<10_000 {
                    let path = Path("/t/\(key),\(key),")
                    pending.append(one.submit(.create(path, mode: .ephemeralSequential)))
                }
                for reply in pending { _ = try await reply.value }
                try await ReplicatedMap<Int, Int>.withMap(other, at: "/t") { theirs in
                    #expect(theirs.entries.count == 10_001)
                    var updates = theirs.updates.makeAsyncIterator()
                    #expect(try await updates.next()?.count == 10_001)
                    try await ours.put(-1, 1)
                    #expect(try await updates.next() == [.init(key: -1, old: 0, new: 1)])
                }
            }
        }
    }
}
