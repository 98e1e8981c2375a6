import AviaryWire
import TestSupport
import Testing
import Zab

@testable import AviaryCore

/// Applying and applying again, by the numbers of the pitfalls in `Tests/Pitfalls.md`.
@Suite(.unit)
struct TreePitfallTests {
    private let session = SessionID(7)

    private func header(_ counter: Int64, _ code: OpCode) -> TxnHeader {
        TxnHeader(session: session, cxid: 1, zxid: zxid(1, counter), time: 1, type: code)
    }

    private func create(_ path: Path, cversion: Int32, isEphemeral: Bool = false) -> Txn {
        .create(
            CreateTxn(
                path: path, data: nil, acl: ACL.openToAll, isEphemeral: isEphemeral,
                parentCVersion: cversion))
    }

    /// A tree with `/p` and the session's ephemeral `/p/e`.
    private func tree() -> DataTree {
        var tree = DataTree(hashSeed: 3, extendedTypes: false)
        tree.apply(header(1, .createSession), .createSession(timeoutMilliseconds: 9))
        tree.apply(header(2, .create), create("/p", cversion: 1))
        tree.apply(header(3, .create), create("/p/e", cversion: 1, isEphemeral: true))
        return tree
    }

    /// ZOOKEEPER-3127: who takes a snapshot must find all of a transaction in it, or nothing.
    @Test func `H.17: a snapshot's nodes and zxid reflect all of a multi or none of it`() {
        var tree = tree()
        let before = tree.snapshot
        let parts = ["/p/a", "/p/b"].map { (path: Path) in
            Txn.Part(type: .create, txn: create(path, cversion: path == "/p/a" ? 2 : 3))
        }
        tree.apply(header(4, .multi), .multi(parts))
        let after = tree.snapshot
        #expect(before.zxid == zxid(1, 3) && after.zxid == zxid(1, 4))
        #expect(after.nodeCount == before.nodeCount + 2)
    }

    /// ZOOKEEPER-3145: in a fuzzy snapshot the nodes may be gone, and the session there, or the other
    /// way round.
    @Test(arguments: [true, false])
    func `H.18: replaying a partly applied closeSession gives the same tree`(listed: Bool) throws {
        let end = Txn.closeSession(ephemerals: ["/p/e"])
        var whole = tree()
        whole.apply(header(4, .closeSession), end)
        let expected = whole.digest
        whole.apply(header(4, .closeSession), end)
        #expect(whole.digest == expected)
        var partly = tree()
        if listed {
            partly.apply(header(3, .delete), .delete("/p/e"))
        } else {
            partly.apply(header(4, .closeSession), .closeSession(ephemerals: []))
        }
        partly.apply(header(4, .closeSession), end)
        #expect(partly.digest == expected)
        #expect(partly.sessions.isEmpty && partly.ephemeralPaths(of: session).isEmpty)
        let found = partly.find("/p")
        let parent = try #require(found)
        #expect(partly.stat(of: parent).pzxid == zxid(1, 4))
    }

    @Test func `H.18: closeSession logs an empty list for a session without ephemerals`() {
        let harness = CoreHarness()
        let client = harness.client()
        client.send(.closeSession)
        harness.persist()
        #expect(harness.appended.last?.txn == .closeSession(ephemerals: []))
    }

    /// ZOOKEEPER-3249.
    @Test func `H.19: replaying older transactions leaves the parent's stat unchanged`() throws {
        var tree = tree()
        tree.apply(header(4, .create), create("/p/a", cversion: 2))
        tree.apply(header(5, .delete), .delete("/p/a"))
        let found = tree.find("/p")
        let parent = try #require(found)
        let stat = tree.persistedStat(of: parent)
        #expect(stat.pzxid == zxid(1, 5))
        tree.apply(header(3, .create), create("/p/e", cversion: 1, isEphemeral: true))
        tree.apply(header(4, .delete), .delete("/p/b"))
        #expect(tree.persistedStat(of: parent) == stat)
    }

    @Test(arguments: [(0, 0), (1, 1), (128, 128), (254, 254), (300, 44)] as [(Int64, Int64)])
    func `H.34: a session id starts with the server id and is never 0 or the minimum`(
        server: Int64, top: Int64
    ) {
        var ids = SessionIDGenerator(
            server: ServerID(server), hasSecret: false, key: SipHashKey(low: 0, high: 0))
        for _ in 0..<100 {
            let id = ids.next { _ in false }
            #expect(id.rawValue >> 56 & 0xff == top)
            #expect(NodeOwner.session(id).session(extendedTypes: true) == id)
        }
    }
}
