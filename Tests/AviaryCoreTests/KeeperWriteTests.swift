import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore

/// The writes of ClickHouse Keeper, alone and in a multi.
@Suite(.unit)
struct KeeperWriteTests {
    private static let locked = [ACL(.all, "ip", "192.0.2.1")]
    private static let end = "ffffffff 01 ffffffff"

    private func tree(_ change: (inout ServerSettings) -> Void = { _ in }) -> TestClient {
        let client = CoreHarness(change).keeperClient()
        client.make("/a", "/a/b", "/a/b/c", "/a/d")
        return client
    }

    private func checkStat(_ path: String, _ stat: Stat, version: Int32 = -1) -> Part {
        Part(.checkStat) {
            $0.writeVersion(path, version)
            stat.write(to: &$0)
        }
    }

    @Test func `checkNotExists fails only for a node of that version`() {
        let client = tree()
        client.refusal(of: .create("/locked", acl: Self.locked))
        let cases: [(String, Int32, ZooKeeperError?)] = [
            ("/a", -1, .nodeExists), ("/a", 0, .nodeExists), ("/", -1, .nodeExists), ("/a", 1, nil),
            ("/x", -1, nil), ("/x/y", 0, nil), ("/locked", 1, .noAuth), ("a", -1, .badArguments),
        ]
        for (path, version, error) in cases {
            #expect(client.refusal(of: Part(.checkNotExists, path, version)) == error, "\(path)")
        }
    }

    @Test func `checkStat compares every field that is not -1`() throws {
        let client = tree()
        client.refusal(of: .create("/locked", acl: Self.locked))
        let reply = try #require(client.exists("/a"))
        let stat = try #require(reply.stat)
        #expect(client.refusal(of: checkStat("/a", stat)) == nil)
        #expect(client.refusal(of: checkStat("/a", stat, version: 1)) == .badVersion)
        #expect(client.refusal(of: checkStat("/x", stat)) == .noNode)
        #expect(client.refusal(of: checkStat("/locked", stat)) == .noAuth)
        var start = 0
        for width in [8, 8, 8, 8, 4, 4, 4, 8, 4, 4, 8] {
            for (byte, error) in [(0x7f, .badVersion), (0xff, nil)] as [(UInt8, ZooKeeperError?)] {
                var bytes = reply.body
                bytes.replaceSubrange(
                    start..<start + width, with: repeatElement(byte, count: width))
                var reader = JuteReader(bytes.raw)
                let changed = try Stat(from: &reader)
                #expect(client.refusal(of: checkStat("/a", changed)) == error, "at \(start)")
            }
            start += width
        }
    }

    @Test func `createIfNotExists answers with the path, and leaves a node as it is`() {
        let client = tree()
        for data in ["first", "second"] {
            #expect(client.ask(.ensure("/n", data))?.hex == hex("00000002 2f6e"))
        }
        #expect(client.get("/n")?.text == "first")
        client.refusal(of: .ensure("/e", flags: 1))
        client.refusal(of: .create("/locked", acl: Self.locked))
        #expect(client.refusal(of: .ensure("/x/y")) == .noNode)
        #expect(client.refusal(of: .ensure("/e/y")) == .noChildrenForEphemerals)
        #expect(client.refusal(of: .ensure("/locked/y")) == .noAuth)
        #expect(client.refusal(of: .ensure("/s-", flags: 2)) == .badArguments)
    }

    @Test func `tryRemove deletes what it can, and fails only without permission`() {
        let client = tree()
        for (path, version) in [("/x", -1), ("/x/y", -1), ("/a", -1), ("/a/d", 7)]
            as [(String, Int32)]
        {
            #expect(
                client.ask(Part(.tryRemove, path, version)).map {
                    [$0.error, Int32($0.body.count)]
                } == [0, 0])
        }
        #expect(client.has("/a/d"))
        #expect(client.refusal(of: Part(.tryRemove, "/a/d", 0)) == nil && !client.has("/a/d"))
        client.refusal(of: .create("/locked", acl: Self.locked))
        #expect(client.refusal(of: Part(.tryRemove, "/locked/y")) == .noAuth)
    }

    @Test func `removeRecursive is logged as deletes, children first, and fires their watches`() {
        let client = tree()
        let owner = client.harness.client()
        _ = owner.create("/a/b/c/e", flags: 1)
        for path in ["/a", "/a/b/c/e"] { _ = owner.exists(path, watch: true) }
        #expect(client.ask(Part(.removeRecursive, "/a", 5))?.body == [])
        #expect(owner.replies().map { $0.event?.path } == ["/a/b/c/e", "/a"])
        guard case .multi(let parts)? = client.harness.appended.last?.txn else {
            Issue.record("the transaction is not a multi")
            return
        }
        #expect(parts.map(\.type) == [.delete, .delete, .delete, .delete, .delete, .check])
        #expect(!client.has("/a") && client.harness.core.tree.ephemeralCount == 0)
        client.harness.core.checkInvariants()
    }

    @Test func `removeRecursive removes all or nothing`() {
        let client = tree { $0.maximumFrameLength = 400 }
        let cases: [(String, Int32, ZooKeeperError?)] = [
            ("/a", 3, .notEmpty), ("/a/d", 0, .notEmpty), ("/x", 0, nil), ("/x/y", 1, nil),
            ("/", -1, .badArguments), ("/zookeeper", -1, .badArguments), ("/a/", -1, .badArguments),
        ]
        for (path, limit, error) in cases {
            #expect(client.refusal(of: Part(.removeRecursive, path, limit)) == error, "\(path)")
        }
        for index in 0..<20 { client.make("/a/d/\(index)") }
        #expect(client.refusal(of: Part(.removeRecursive, "/a")) == .notEmpty)
        client.refusal(of: .create("/a/b/c/locked", acl: Self.locked))
        #expect(client.refusal(of: Part(.removeRecursive, "/a/b")) == .noAuth)
        #expect(client.refusal(of: Part(.removeRecursive, "/a/b/c/locked/x")) == .noAuth)
        #expect(client.harness.core.tree.nodeCount == 4 + 25)
    }

    @Test func `removeRecursive sees the writes that are not committed yet`() {
        let client = tree()
        let (harness, leaving) = (client.harness, client.harness.client())
        _ = leaving.create("/a/gone", flags: 1)
        harness.persistsAtOnce = false
        leaving.send(.closeSession)
        let writes: [Part] = [
            .create("/a/new"), .create("/a/new/deep"), .create("/ab"), Part(.delete, "/a/b/c"),
            Part(.delete, "/a/b"), .create("/a/b"), .create("/a/b/other"),
            Part(.removeRecursive, "/a", 5), Part(.removeRecursive, "/a", 6), .create("/a"),
        ]
        for write in writes { client.send(write) }
        harness.persist()
        #expect(client.replies().map(\.error) == [0, 0, 0, 0, 0, 0, 0, -111, 0, 0])
        #expect(client.children("/a")?.names == [] && client.has("/ab"))
        #expect(harness.core.statistics.digestMismatches == 0)
        harness.core.checkInvariants()
    }

    @Test func `each part of a multi sees those before it, and has one result`() {
        let client = tree()
        let parts: [Part] = [
            Part(.delete, "/a/d"), Part(.removeRecursive, "/a"), Part(.checkNotExists, "/a"),
            .ensure("/a"), .ensure("/a"), .create("/a/x"), Part(.tryRemove, "/a"),
            Part(.removeRecursive, "/a/x"), Part(.removeRecursive, "/x"), Part(.tryRemove, "/a"),
        ]
        let expected = hex(
            "00000002 00 00000000", "000001f7 00 00000000", "000001f5 00 00000000",
            "000001f6 00 00000000 00000002 2f61", "000001f6 00 00000000 00000002 2f61",
            "00000001 00 00000000 00000004 2f612f78", "000001f9 00 00000000",
            "000001f7 00 00000000", "000001f7 00 00000000", "000001f9 00 00000000", Self.end)
        #expect(client.ask(.multi(parts))?.hex == expected)
        #expect(!client.has("/a"))
    }

    @Test func `a failed multi changes nothing, and is answered as in ZooKeeper`() {
        let client = tree()
        let parts = [Part(.removeRecursive, "/a/b"), Part(.checkNotExists, "/a"), .ensure("/n")]
        let expected = hex(
            "ffffffff 00 00000000 00000000", "ffffffff 00 ffffff92 ffffff92",
            "ffffffff 00 fffffffe fffffffe", Self.end)
        #expect(client.ask(.multi(parts))?.hex == expected)
        #expect(client.has("/a/b/c") && !client.has("/n"))
        client.harness.core.checkInvariants()
    }

    @Test func `a large removal counts against the write window`() {
        let client = tree { $0.writeWindowBytes = 100 }
        client.harness.persistsAtOnce = false
        for path in ["/x", "/a", "/y"] { client.send(Part(.removeRecursive, path)) }
        #expect(client.harness.core.outstandingCount == 2)
    }

    @Test func `quotas and the tree's limit refuse a create, but not a node that exists`() {
        let client = tree { ($0.enforceQuota, $0.memoryLimitBytes) = (true, 500_000) }
        client.make("/zookeeper/quota/a")
        _ = client.create(
            "/zookeeper/quota/a/zookeeper_limits", "count=-1,bytes=-1,countHardLimit=4")
        _ = client.create("/zookeeper/quota/a/zookeeper_stats", "count=0,bytes=0")
        #expect(client.refusal(of: .ensure("/a/n")) == .quotaExceeded)
        #expect(client.refusal(of: .ensure("/a/d")) == nil)
        client.refusal(
            of: .multi([Part(.removeRecursive, "/a/b"), .ensure("/a/m"), .ensure("/a/n")]))
        #expect(client.has("/a/n"))
        #expect(
            client.refusal(of: .ensure("/n", String(repeating: "x", count: 600_000)))
                == .systemError)
    }

    @Test func `a tenant's limit on ephemeral nodes holds`() {
        var tenant = Tenant(name: "app", scope: .subtree("a"))
        tenant.ephemerals = 1
        let client = tree { $0.tenants = [tenant] }
        for _ in 0..<2 { #expect(client.refusal(of: .ensure("/a/e", flags: 1)) == nil) }
        let hidden = Part.multi([Part(.checkNotExists, "/x"), .create("/a/f", flags: 1)])
        let swap = Part.multi([Part(.tryRemove, "/a/d"), .ensure("/a/d", flags: 1)])
        for write in [Part.ensure("/a/f", flags: 1), hidden, swap] {
            #expect(client.refusal(of: write) == .systemError)
        }
    }

    @Test func `a local session gets no ephemeral node`() {
        let client = CoreHarness { $0.localSessions = true }.keeperClient()
        let hidden = Part.multi([Part(.checkNotExists, "/x"), .create("/e", flags: 1)])
        for write in [Part.ensure("/e", flags: 1), hidden] {
            #expect(client.refusal(of: write) == .ephemeralOnLocalSession)
        }
    }

    @Test func `the audit log has each change and each refusal`() {
        let client = tree { $0.audits = true }
        client.refusal(
            of: .multi([.ensure("/a"), Part(.checkNotExists, "/e"), .ensure("/e", flags: 1)]))
        client.refusal(of: Part(.removeRecursive, "/a", 1))
        client.refusal(of: Part(.removeRecursive, "/a/b"))
        client.refusal(of: Part(.tryRemove, "/a"))
        let entries = client.harness.notices.compactMap { notice -> AuditEntry? in
            if case .audited(let entry) = notice { entry } else { nil }
        }.dropFirst(4)
        #expect(entries.map(\.operation) == [.create(flags: 1), .delete, .delete, .delete])
        #expect(entries.map(\.path) == ["/e", "/a", "/a/b/c", "/a/b"])
        #expect(entries.map(\.isSuccess) == [true, false, true, true])
    }
}
