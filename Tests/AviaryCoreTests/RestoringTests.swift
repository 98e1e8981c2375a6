import AviaryWire
import TestSupport
import Testing
import Zab

@testable import AviaryCore

/// A standalone server gets another tree while it runs.
@Suite(.unit)
struct RestoringTests {
    fileprivate static let epoch: Int64 = 7

    /// With one node, `/restored`, at the beginning of an epoch.
    fileprivate static func tree() -> DataTree {
        let source = CoreHarness()
        _ = source.client().create("/restored", "kept")
        var tree = DataTree(hashSeed: 42, extendedTypes: true)
        swap(&tree, &source.core.database.tree)
        for session in tree.sessions.keys {
            let header = TxnHeader(
                session: session, cxid: 0, zxid: tree.lastProcessedZxid, time: 0,
                type: .closeSession)
            tree.apply(header, .closeSession(ephemerals: nil))
        }
        tree.finishLoading(zxid: Zxid(epoch << 32))
        return tree
    }

    @Test func `no client is served until the restored tree is on disk`() throws {
        let harness = CoreHarness()
        let client = harness.client()
        _ = client.create("/lost")
        #expect(harness.restore())
        _ = client.replies()
        #expect(client.isClosed)
        #expect(harness.installing?.zxid == Zxid(Self.epoch << 32))
        let early = try #require(harness.connect())
        early.shake()
        #expect(early.connectResponse() == nil)
        #expect(early.isClosed)
        harness.installed()
        let late = harness.client()
        #expect(late.get("/restored")?.text == "kept")
        #expect(late.exists("/lost")?.error == ZooKeeperError.noNode.rawValue)
        #expect(late.create("/next")?.zxid == Zxid(Self.epoch << 32 | 2))
    }

    @Test func `a restore discards writes in flight`() {
        let harness = CoreHarness()
        let client = harness.client()
        harness.persistsAtOnce = false
        client.send(.create) { $0.writeCreate("/late") }
        #expect(harness.restore())
        harness.persist()
        harness.installed()
        harness.persistsAtOnce = true
        #expect(client.replies().isEmpty)
        #expect(harness.client().exists("/late")?.error == ZooKeeperError.noNode.rawValue)
    }

    @Test func `a session from before a restore cannot be resumed`() throws {
        let harness = CoreHarness()
        let client = harness.client()
        let session = try #require(harness.core.tree.sessions.keys.first)
        #expect(harness.restore())
        harness.installed()
        client.disconnect()
        let again = try #require(harness.connect())
        again.shake(session: session, password: session.password)
        #expect(again.connectResponse()?.session == SessionID.none)
    }

    @Test func `a restore is refused on an ensemble member or during another restore`() {
        #expect(!CoreHarness.leader().restore())
        let harness = CoreHarness()
        #expect(harness.restore())
        #expect(!harness.restore())
    }

    @Test func `restoring a tree with an older zxid is refused`() {
        let harness = CoreHarness(tree: Self.tree())
        _ = harness.client().create("/later")
        #expect(!harness.restore())
        let isServing = harness.core.servesClients
        #expect(isServing)
    }
}

extension CoreHarness {
    fileprivate func restore() -> Bool {
        let isBegun = core.restore(RestoringTests.tree(), at: now, into: &effects)
        carry(&effects)
        return isBegun
    }
}

/// What somebody hears who looks at the console.
@Suite(.unit)
struct ObservedChangesTests {
    @Test func `after 1,000 notices, changes are only counted until the console renews`() {
        let harness = CoreHarness()
        let client = harness.client()
        _ = client.create("/a")
        #expect(harness.changeCount == 0)
        harness.core.observedChanges = ObservedChanges()
        for _ in 0..<1500 { _ = client.set("/a", "") }
        #expect(harness.changeCount == 1000)
        #expect(harness.core.observedChanges?.renew() == 500)
        _ = client.set("/a", "")
        #expect(harness.changeCount == 1001)
        #expect(harness.core.observedChanges?.renew() == 0)
    }
}

extension CoreHarness {
    fileprivate var changeCount: Int {
        notices.count { if case .treeChanged = $0 { true } else { false } }
    }
}
