import AviaryClient
import AviaryRecipes
import AviaryTesting
import TestSupport
import Testing

/// Listing and deleting with Keeper's requests, and without them.
@Suite(.sessions, .timeLimit(.minutes(2)))
struct SubtreeTests {
    private static let locked = [ACL(.all, "ip", "192.0.2.1")]

    /// /a has the children b and c, and b has the child d. Each node's data is its path.
    private func withTree(
        _ settings: [String: String] = [:],
        _ body: @escaping @Sendable (ZooKeeper, Wiretap) async throws -> Void
    ) async throws {
        try await TestingServer.withServer(settings: settings) { server in
            let bench = LockBench(connectString: server.connectString, server: server)
            let tap = Wiretap()
            try await bench.withSession(tap: tap) { zk in
                for path: Path in ["/a", "/a/b", "/a/c", "/a/b/d"] {
                    try await zk.create(path, path.description)
                }
                tap.reset()
                try await body(zk, tap)
            }
        }
    }

    @Test(arguments: [true, false])
    func `a listing and a recursive delete use Keeper's requests only if offered`(isOn: Bool)
        async throws
    {
        try await withTree(["keeperExtensions": "\(isOn)"]) { zk, tap in
            let children = try await zk.getChildrenWithData("/a").sorted { $0.path < $1.path }
            #expect(children.map(\.text) == ["/a/b", "/a/c"])
            #expect(children.map(\.stat.numChildren) == [1, 0])
            try await zk.deleteRecursively("/a")
            let extended: [OpCode] = [.getData, .listWithStatAndData, .removeRecursive]
            #expect((tap.counts.requests == extended) == isOn)
            #expect(tap.counts.requests.contains { $0.rawValue >= 500 } == isOn)
            let missing = await #expect(throws: ClientError.self) {
                try await zk.getChildrenWithData("/a")
            }
            #expect(missing?.refusal == .noNode)
        }
    }

    @Test func `a cache loads with two requests for each parent, and none for a leaf`() async throws
    {
        try await withTree { zk, tap in
            try await TreeCache.withCache(zk, of: "/a") { cache in
                #expect(cache.snapshot.nodes.count == 4)
                let reads = tap.counts.requests.filter { $0 != .addWatch && $0 != .sync }
                #expect(
                    reads == [.getData, .getData] + repeatElement(.listWithStatAndData, count: 4))
            }
        }
    }

    @Test func `a cache reads large children one by one, and a holder still lists them at once`()
        async throws
    {
        try await withTree { zk, tap in
            let data = [UInt8](repeating: 0, count: 100_000)
            for number in 0..<3 { try await zk.create("/a/c/\(number)", data) }
            #expect(try await zk.supports(.listWithStatAndData))
            tap.reset()
            #expect(
                try await MemberGroup(zk, at: "/a/c").members().map(\.data) == [data, data, data])
            #expect(
                tap.counts.requests == [
                    .exists, .listWithStatAndData, .getData, .getData, .getData,
                ])
            let held = zk.hold(try await zk.create("/lock", mode: .ephemeral))
            #expect(try await zk.getChildrenWithData("/a/c").count == 3)
            #expect(tap.counts.requests.last == .listWithStatAndData)
            _ = try await held.confirm()
        }
    }

    @Test func `listing and recursive delete fall back if a child's ACL denies access`()
        async throws
    {
        try await withTree { zk, _ in
            try await zk.setACL("/a/c", Self.locked)
            let denied = await #expect(throws: ClientError.self) {
                try await zk.getChildrenWithData("/a")
            }
            #expect(denied?.refusal == .noAuth && denied?.path == "/a/c")
            let readable = try await zk.getChildrenWithData("/a", whenUnreadable: .skip)
            #expect(readable.map(\.path) == ["/a/b"])
            try await zk.setACL("/a/b/d", [ACL(.read, "world", "anyone")])
            try await zk.deleteRecursively("/a/b")
            #expect(try await zk.getChildren("/a") == ["c"])
        }
    }

    @Test func `a subtree that is too large for one transaction is deleted in parts`() async throws
    {
        try await withTree(["jute.maxbuffer": "4096"]) { zk, tap in
            for number in 0..<300 { _ = zk.submit(.create("/a/c/\(number)")) }
            try await zk.deleteRecursively("/a")
            #expect(tap.counts.requests.count { $0 == .delete } == 304)
            #expect(try await zk.exists("/a") == nil)
        }
    }

    @Test func `children that are too large for one reply are read one by one`() async throws {
        try await withTree { zk, _ in
            let data = [UInt8](repeating: 0, count: 1_000_000)
            for number in 0..<34 { try await zk.create("/a/c/\(number)", data) }
            #expect(
                try await zk.getChildrenWithData("/a/c").map(\.data.count)
                    == Array(repeating: data.count, count: 34))
        }
    }

    @Test func `an extension is not sent on a connection that was not offered it`() async throws {
        try await withTree(["keeperExtensions": "false"]) { zk, tap in
            try await zk.create("/keeper/feature_flags", [0xfe, 0x60], parents: .persistent)
            #expect(try await !zk.supports(.removeRecursive))
            let refused = await #expect(throws: ClientError.self) {
                try await zk.submit(.removeRecursive("/a")).value
            }
            #expect(refused?.refusal == .unimplemented)
            #expect(!tap.counts.requests.contains(.removeRecursive))
        }
    }

    @Test func `listing and recursive delete respect a chroot, and multiRead reports errors`()
        async throws
    {
        try await withSession { server, zk in
            try await zk.create("/app/a/b", "b", parents: .persistent)
            try await ZooKeeper.withSession(server.connectString + "/app") { inner in
                #expect(try await inner.getChildrenWithData("/a").map(\.path) == ["/a/b"])
                try await inner.deleteRecursively("/a")
                var reads = MultiRead()
                let (gone, root) = (reads.getData("/a"), reads.getChildren("/"))
                let results = try await inner.multiRead(reads)
                #expect(throws: ClientError.self) { try results[gone].get() }
                #expect(try results[root].get().isEmpty)
            }
        }
    }
}
