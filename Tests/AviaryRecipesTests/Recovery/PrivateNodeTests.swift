import AviaryClient
import AviaryRecipes
import AviaryTesting
import TestSupport
import Testing

@Suite(.sessions, .timeLimit(.minutes(2)))
struct PrivateNodeTests {
    private struct Thing: StoredObject { var id: String }

    private let reported = Kept<[Path]>([])
    private let secret = [ACL.digest(.all, user: "other", password: "secret")]

    private func withSkippingSession(_ body: (ZooKeeper) async throws -> Void) async throws {
        try await TestingServer.withServer { server in
            var configuration = ClientConfiguration()
            configuration.skipUnreadableNodes { path in reported.withLock { $0.append(path) } }
            try await ZooKeeper.withSession(server.connectString, configuration: configuration) {
                zk in
                try await zk.create("/Thing")
                try await body(zk)
            }
        }
    }

    @Test func `a private item stays queued, blocks no other, and is reported once`() async throws {
        try await withSkippingSession { zk in
            let item = try await zk.create("/Thing/qn-", acl: secret, mode: .persistentSequential)
            let queue = DistributedQueue(zk, at: "/Thing")
            for text in ["a", "b"] { try await queue.put(text) }
            #expect(try await queue.items() == ["a", "b"])
            #expect(try await queue.take() == "a")
            #expect(try await queue.withNext(takenAt: "/taken") { $0 } == "b")
            #expect(try await queue.takeIfAny() == nil)
            #expect(try await zk.getChildren("/Thing") == [item.path.lastComponent])
            #expect(reported.value == [item.path])
        }
    }

    @Test func `listings leave a private node out, but a private root is an error`() async throws {
        try await withSkippingSession { zk in
            try await zk.create("/Thing/0", acl: secret)
            try await zk.create("/Thing/1", #"{"id":"1"}"#)
            #expect(try await MemberGroup(zk, at: "/Thing").members().map(\.id) == ["1"])
            #expect(try await ObjectStore(zk, at: "/").all(Thing.self).map(\.id) == ["1"])
            #expect(
                try await TreeCache.withCache(zk, of: "/Thing") { $0.unreadable } == ["/Thing/0"])
            #expect(try await BlockLeases(zk, at: "/Thing").take(from: 0..<2).block == 1)
            await #expect(throws: ClientError.self) {
                try await MemberGroup(zk, at: "/Thing/0").members()
            }
            #expect(reported.value == ["/Thing/0"])
        }
    }

    @Test(arguments: [false, true])
    func `a contender waits for a holder whose node it cannot read`(isClaim: Bool) async throws {
        try await withSkippingSession { zk in
            let holder = try await zk.create(
                "/Thing/0123456789abcdef0123456789abcdef__lock__", acl: secret,
                mode: .ephemeralSequential
            ).path
            let lock = Lock(zk, at: "/Thing")
            let waiter = Task {
                if isClaim {
                    return try await ExclusiveClaim(zk, at: holder).run("me") { $0.token }
                }
                return try await lock.withLock { _ in
                    try await zk.setData("/Thing", "").mzxid.rawValue
                }
            }
            try await eventually("the holder is reported") { reported.value == [holder] }
            #expect(try await lock.contenders().filter(\.isHolding).map(\.node) == [holder])
            for try await leader in LeaderLatch(zk, at: "/Thing").leaders.prefix(1) {
                #expect(leader?.node == holder)
            }
            let before = try await zk.setData("/Thing", "").mzxid.rawValue
            try await zk.delete(holder)
            #expect(try await waiter.value > before)
        }
    }

    @Test func `a group's reader survives a reload beside a private member in any session`()
        async throws
    {
        try await withSession { server, zk in
            try await zk.create("/group")
            var changes = MemberGroup(zk, at: "/group").changes.makeAsyncIterator()
            #expect(try await changes.next() == [])
            try await zk.create("/group/private", acl: secret)
            try await server.restart()
            try await zk.ensurePath("/group/open")
            var members = try await changes.next()
            while members == [] { members = try await changes.next() }
            #expect(members?.map(\.id) == ["open"])
        }
    }
}
