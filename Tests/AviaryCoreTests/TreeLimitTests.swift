import AviaryWire
import NIOCore
import TestSupport
import Testing
import Zab

@testable import AviaryCore

@Suite(.unit)
struct TreeLimitTests {
    private static let full = ZooKeeperError.systemError.rawValue
    private let value = String(repeating: "x", count: 3000)

    /// Creates nodes until one is refused, and then uses up the rest of the room.
    private func fill(_ client: TestClient) {
        for number in 0..<1000 where client.create("/n\(number)", value)?.error != 0 { break }
        for number in 0..<1000 where client.create("/s\(number)")?.error != 0 { break }
    }

    @Test func `a full tree still accepts the nodes used for membership changes`() {
        let harness = CoreHarness { ($0.memoryLimitBytes, $0.skipACL) = (500_000, true) }
        let client = harness.client()
        fill(client)
        #expect(client.create("/zookeeper/large", value)?.error == Self.full)
        #expect(client.create("/zookeeper/config/change", value)?.error == 0)
    }

    @Test func `a full tree refuses growth, and everything else works`() {
        let harness = CoreHarness { $0.memoryLimitBytes = 500_000 }
        let client = harness.client()
        fill(client)
        let limit = harness.core.treeLimit?.bytes ?? 0
        #expect((limit - 200...limit).contains(harness.core.tree.memoryBytes))
        #expect(client.create("/more")?.error == Self.full)
        #expect(client.set("/n0", value + value)?.error == Self.full)
        #expect(client.create("/large", value, flags: 1)?.error == Self.full)
        #expect(harness.core.statistics.growthRefused == 5)
        #expect(harness.notices.count { if case .treeFull = $0 { true } else { false } } == 1)

        #expect(client.set("/n0", value)?.error == 0 && client.get("/n0")?.text == value)
        #expect(harness.client().create("/lock", "me", flags: 1)?.error == 0)
        for path in ["/n1", "/n2"] { #expect(client.delete(path)?.error == 0) }
        #expect(client.create("/more", value)?.error == 0)
        harness.core.checkInvariants()
    }

    @Test func `ephemeral creates in a full tree fail once the reserve is used up`() {
        let client = CoreHarness { $0.memoryLimitBytes = 500_000 }.client()
        fill(client)
        let errors = (0..<100).map { client.create("/e\($0)", flags: 1)?.error }
        #expect(errors.first == 0 && errors.last == Self.full)
    }

    @Test func `a tree that is already above its limit has one reserve for locks`() {
        let harness = CoreHarness()
        let client = harness.client()
        for number in 0..<100 { _ = client.create("/n\(number)", value) }
        let errors = (0..<100).map { number in
            harness.core.limitMemory(to: 500_000, into: &harness.effects)
            return client.create("/e\(number)", flags: 1)?.error
        }
        #expect(errors.first == 0 && errors.last == Self.full)
        #expect(client.create("/more")?.error == Self.full)
    }

    @Test
    func `high measured memory refuses growth, but freed space can be reused`() {
        let harness = CoreHarness()
        let client = harness.client()
        func create(_ number: Int, using bytes: Int) -> Int32? {
            let used = bytes + harness.core.connections.fixedBytes
            harness.core.limitMemory(to: 1_000_000, usedBytes: used, into: &harness.effects)
            return client.create("/n\(number)", value)?.error
        }
        #expect((0..<30).allSatisfy { create($0, using: 500_000) == 0 })
        #expect(create(30, using: 880_000) == Self.full)
        #expect(client.create("/lock", flags: 1)?.error == 0)
        for number in 0..<20 { _ = client.delete("/n\(number)") }
        #expect((0..<10).allSatisfy { create($0, using: 880_000) == 0 })
        #expect(create(10, using: 890_000) == Self.full)
        #expect(create(10, using: 600_000) == 0)
    }

    @Test func `a disconnect drops a voter's measured tree limit, but keeps its configured one`() {
        var limits = LearnerTreeLimits()
        for bytes in [5000, 2000] { limits.note(bytes, of: ServerID(1), over: LinkID(1)) }
        #expect(limits.lowest(of: [ServerID(1)], own: nil)?.bytes == 2000)
        limits.disconnect(LinkID(1))
        #expect(limits.lowest(of: [ServerID(1)], own: nil)?.bytes == 5000)
    }

    @Test func `writes in flight count against the tree limit`() {
        let harness = CoreHarness { $0.memoryLimitBytes = 50_000_000 }
        let client = harness.client()
        harness.core.pipeline.limitTree(to: TreeLimit(bytes: 30_000, server: ServerID(1)))
        harness.persistsAtOnce = false
        for number in 0..<20 { client.send(.create) { $0.writeCreate("/n\(number)", value) } }
        harness.persist()
        #expect(client.replies().count { $0.error == 0 } == 9)
        #expect(harness.core.tree.memoryBytes <= 30_000)
    }

    @Test func `writes in flight when the limit falls leave the reserve for locks`() {
        let harness = CoreHarness { $0.memoryLimitBytes = 50_000_000 }
        let client = harness.client()
        harness.persistsAtOnce = false
        for number in 0..<20 { client.send(.create) { $0.writeCreate("/n\(number)", value) } }
        harness.core.pipeline.limitTree(to: TreeLimit(bytes: 30_000, server: ServerID(1)))
        harness.persist()
        #expect(client.replies().count { $0.error == 0 } == 20)
        harness.persistsAtOnce = true
        #expect(client.create("/lock", flags: 1)?.error == 0)
    }

    @Test func `deleting all created nodes restores the tree's initial memory size`() {
        let harness = CoreHarness()
        let client = harness.client()
        let before = harness.core.tree.memoryBytes
        _ = client.create("/parent", value)
        _ = client.ask(.create) {
            $0.writeCreate("/parent/child", acl: [ACL(.all, "ip", "127.0.0.1")], flags: 1)
        }
        #expect(harness.core.tree.memoryBytes > before + value.count)
        for path in ["/parent/child", "/parent"] { _ = client.delete(path) }
        #expect(harness.core.tree.memoryBytes == before)
    }

    @Test func `the tree may exceed its limit if refusesGrowthWhenFull is off`() {
        let harness = CoreHarness {
            ($0.memoryLimitBytes, $0.refusesGrowthWhenFull) = (1000, false)
        }
        #expect(harness.client().create("/a", value)?.error == 0)
    }

    @Test func `a leader enforces the lowest tree limit among its voters`() {
        let harness = CoreHarness.leader()
        let client = harness.client()
        #expect(harness.core.treeLimit == nil)
        harness.fromLearner(.treeLimit(2000))
        #expect(client.create("/a", value)?.error == Self.full)
        harness.fromLearner(.treeLimit(20_000))
        #expect(client.create("/a", value)?.error == 0)
    }

    @Test func `a refusal is reported once for each limit, with the voter that has it`() {
        let harness = CoreHarness.leader { $0.memoryLimitBytes = 10_000 }
        let client = harness.client()
        let own = harness.core.treeLimit ?? TreeLimit(bytes: 0, server: ServerID(0))
        #expect(own.server == ServerID(3))
        for bytes in [20_000, 20_000, 1000, 1000] as [Int64] {
            harness.fromLearner(.treeLimit(bytes))
            #expect(client.create("/a", value)?.error == Self.full)
        }
        let reported = harness.notices.compactMap { notice -> TreeLimit? in
            if case .treeFull(_, _, let limit) = notice { limit } else { nil }
        }
        #expect(reported == [own, TreeLimit(bytes: 1000, of: own.bytes, server: ServerID(1))])
    }

    @Test func `a follower applies what is committed, and sends an Apache leader no limit`() {
        let harness = CoreHarness.follower()
        harness.core.limitMemory(to: 1000, into: &harness.effects)
        let node = CreateTxn(
            path: "/a", data: Array(value.utf8), acl: ACL.openToAll, isEphemeral: false,
            parentCVersion: 1)
        harness.decide(.create(node), .create, session: SessionID(5), cxid: 1, zxid: zxid(1, 1))
        #expect(harness.core.tree.find("/a") != nil)
        #expect(harness.saidToLeader() == [.ack(zxid(1, 1))])
    }
}
