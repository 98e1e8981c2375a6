import AviaryWire
import NIOCore
import TestSupport
import Testing
import Zab

@testable import AviaryCore

/// What a follower does for its clients and with its tree, by the numbers of the pitfalls in
/// `Tests/Pitfalls.md`.
@Suite(.unit)
struct FollowerPitfallTests {
    /// A client of a follower, whose session is the transaction with this zxid.
    private func client(
        of harness: CoreHarness, zxid: Zxid, timeout: Int32 = 10_000
    ) throws -> TestClient {
        let client = try #require(harness.connect())
        client.shake(timeout: timeout)
        guard let request = harness.saidToLeader().last?.forwarded.last?.header else {
            Issue.record("a session is asked for at the leader")
            return client
        }
        #expect(request.type == OpCode.createSession.rawValue && request.cxid == 0)
        harness.decide(
            .createSession(timeoutMilliseconds: timeout), .createSession,
            session: request.session, cxid: 0, zxid: zxid)
        #expect(client.connectResponse() != nil)
        return client
    }

    private func create(_ path: Path) -> Txn {
        .create(
            CreateTxn(
                path: path, data: nil, acl: ACL.openToAll, isEphemeral: false, parentCVersion: 1))
    }

    /// A tree of a leader that has one node and this zxid.
    private func tree(_ path: Path, _ zxid: Zxid) -> DataTree {
        var tree = DataTree(hashSeed: 42, extendedTypes: true)
        let header = TxnHeader(session: .none, cxid: 0, zxid: zxid, time: 1, type: .create)
        tree.apply(header, create(path))
        return tree
    }

    private func votes(_ harness: CoreHarness) -> [Notification] {
        harness.peers.compactMap { if case .vote(let vote, _) = $0 { vote } else { nil } }
    }

    private func awaitingSnapshot() -> (CoreHarness, LinkID) {
        let harness = CoreHarness.follower()
        harness.decide(create("/old"), .create, session: .none, cxid: 0, zxid: zxid(1, 1))
        harness.step(.quorum(.leaderLost(CoreHarness.leaderLink)))
        harness.elect(3, with: 3, round: 2, epoch: 2)
        let link = LinkID(2)
        harness.step(.quorum(.leaderConnected(link)))
        for message in [
            .leaderInfo(zxid(2, 0), protocolVersion: LearnerInfo.currentProtocol),
            .snap(zxid(2, 5)),
        ] as [LeaderMessage] { harness.step(.quorum(.receivedFromLeader([message], link))) }
        return (harness, link)
    }

    @Test func `a member frees its tree for a snapshot, and reloads it before it votes again`() {
        let (harness, link) = awaitingSnapshot()
        #expect(harness.core.tree.find("/old") == nil && !harness.isReloading)
        harness.peers.removeAll()
        harness.step(.quorum(.leaderLost(link)))
        #expect(harness.isReloading && votes(harness).isEmpty)
        harness.core.reloaded(tree("/old", zxid(1, 1)), at: harness.now, into: &harness.effects)
        harness.carry(&harness.effects)
        #expect(harness.core.tree.find("/old") != nil && votes(harness).first?.zxid == zxid(1, 1))
    }

    @Test
    func
        `a member stops reading from its leader while it stores a snapshot, and does not time out`()
    {
        let (harness, link) = awaitingSnapshot()
        var reading: [Bool] {
            harness.peers.compactMap {
                if case .readLeader(let isOn, link) = $0 { isOn } else { nil }
            }
        }
        harness.core.receive(
            tree: tree("/new", zxid(2, 99)), of: zxid(2, 99), over: link, at: harness.now,
            into: &harness.effects)
        let bytes = ByteBuffer(repeating: 0, count: 1 << 20)
        harness.step(
            .quorum(.receivedFromLeader((1...70).map { .proposal(zxid(2, $0), bytes) }, link)))
        harness.advance(milliseconds: 100_000)
        #expect(reading == [false])
        harness.installed()
        #expect(reading == [false, true])
    }

    /// ZOOKEEPER-5094 and 3642: what a leader's tree is to be, the disk decides.
    @Test func `H.2, H.3: after an interrupted SNAP sync the tree matches the disk`() throws {
        let (harness, link) = awaitingSnapshot()
        harness.core.receive(
            tree: tree("/new", zxid(2, 5)), of: zxid(2, 5), over: link, at: harness.now,
            into: &harness.effects)
        harness.carry(&harness.effects)
        #expect(harness.installing != nil)
        #expect(harness.core.tree.find("/new") == nil && !harness.core.servesClients)
        harness.peers.removeAll()
        harness.step(.quorum(.leaderLost(link)))
        #expect(votes(harness).isEmpty)
        harness.installed()
        #expect(harness.core.tree.find("/old") == nil && harness.core.tree.find("/new") != nil)
        #expect(votes(harness).first?.zxid == zxid(2, 5))
    }

    @Test func `H.3: a snapshot that arrives after the leader is lost is ignored`() {
        let harness = CoreHarness.follower()
        harness.decide(create("/old"), .create, session: .none, cxid: 0, zxid: zxid(1, 1))
        harness.step(.quorum(.leaderLost(CoreHarness.leaderLink)))
        harness.core.receive(
            tree: tree("/new", zxid(2, 5)), of: zxid(2, 5), over: CoreHarness.leaderLink,
            at: harness.now, into: &harness.effects)
        harness.carry(&harness.effects)
        #expect(harness.installing == nil)
        #expect(harness.core.tree.find("/old") != nil)
    }

    /// ZOOKEEPER-4882.
    @Test func `H.4: a committed transaction is acknowledged only once it is on the local disk`() {
        let harness = CoreHarness.follower()
        harness.persistsAtOnce = false
        harness.decide(create("/a"), .create, session: .none, cxid: 0, zxid: zxid(1, 1))
        #expect(harness.core.tree.find("/a") != nil)
        #expect(harness.saidToLeader().isEmpty)
        harness.persist()
        #expect(harness.saidToLeader() == [.ack(zxid(1, 1))])
    }

    /// The transaction says create for both.
    @Test func `a forwarded multi returns create or create2 results as requested`() throws {
        let harness = CoreHarness.follower()
        let client = try client(of: harness, zxid: zxid(1, 1))
        let codes: [OpCode] = [.create, .create2]
        let cxid = client.send(.multi) { body in
            for code in codes {
                MultiHeader(type: code.rawValue, done: false, error: -1).write(to: &body)
                body.writeCreate("/\(code)")
            }
            MultiHeader.end.write(to: &body)
        }
        guard let request = harness.saidToLeader().last?.forwarded.last?.header else {
            Issue.record("the leader is asked")
            return
        }
        let parts = codes.map { Txn.Part(type: .create, txn: create("/\($0)")) }
        harness.decide(
            .multi(parts), .multi, session: request.session, cxid: cxid, zxid: zxid(1, 2))
        let reply = try #require(client.replies().first)
        var reader = JuteReader(reply.body.raw)
        for code in codes {
            #expect(try MultiHeader(from: &reader).type == code.rawValue)
            #expect(try reader.readString()?.description == "/\(code)")
            if code == .create2 { #expect(try Stat(from: &reader).czxid == zxid(1, 2)) }
        }
        #expect(try MultiHeader(from: &reader) == .end)
    }

    /// ZOOKEEPER-2845, and the dirty snapshot of a server that begins to lead.
    @Test
    func `H.1, H.20: a new leader applies its log, and snapshots only once it has a quorum`()
        throws
    {
        let harness = CoreHarness.follower()
        let bytes = harness.entry(
            create("/a"), .create, session: .none, cxid: 0, zxid: zxid(1, 1))
        harness.fromLeader(.proposal(zxid(1, 1), bytes))
        harness.step(.quorum(.leaderLost(CoreHarness.leaderLink)))
        #expect(harness.core.tree.find("/a") == nil)
        let vote = Notification(
            state: .looking, leader: ServerID(1), zxid: zxid(1, 1), electionEpoch: 2, peerEpoch: 1,
            configuration: nil)
        harness.step(.quorum(.vote(vote, from: ServerID(2))))
        harness.advance(milliseconds: 200)
        let link = LinkID(20)
        harness.step(.quorum(.learnerConnected(link)))
        let info = LearnerInfo(server: ServerID(2), configurationVersion: .zero)
        for message in [
            .followerInfo(info, accepted: zxid(1, 0)),
            .ackEpoch(lastZxid: zxid(1, 1), currentEpoch: 1),
        ] as [LearnerMessage] { harness.fromLearner(message, over: link) }
        #expect(harness.core.tree.find("/a") != nil)
        harness.core.orderSnapshot(into: &harness.effects)
        harness.carry(&harness.effects)
        #expect(harness.snapshots.isEmpty)
        harness.fromLearner(.ack(zxid(2, 0)), over: link)
        #expect(harness.core.role == .leading)
        harness.core.orderSnapshot(into: &harness.effects)
        harness.carry(&harness.effects)
        #expect(harness.snapshots.map(\.zxid) == [zxid(2, 0)])
    }

    /// ZOOKEEPER-3526.
    @Test func `H.8: a read-only server logs no transaction and assigns no zxid`() throws {
        let harness = CoreHarness.member(1) { $0.readOnlyMode = true }
        harness.advance(milliseconds: 5000)
        let isReadOnly = harness.core.isReadOnly
        #expect(isReadOnly)
        let client = try #require(harness.connect())
        client.shake(readOnly: true)
        #expect(client.connectResponse() != nil)
        #expect(client.create("/a")?.error == ZooKeeperError.notReadOnly.rawValue)
        #expect(client.get("/zookeeper")?.error == 0)
        #expect(harness.appended.isEmpty)
        #expect(harness.core.pipeline.lastProposed == .zero)
        #expect(votes(harness).allSatisfy { $0.zxid == .zero })
        #expect(!votes(harness).isEmpty)
    }

    @Test func `H.9: a client's opcode 13 is rejected and not forwarded`() throws {
        let harness = CoreHarness.follower()
        let client = try client(of: harness, zxid: zxid(1, 1))
        harness.peers.removeAll()
        let reply = client.ask(.check) { $0.writeVersion("/") }
        #expect(reply?.error == ZooKeeperError.unimplemented.rawValue)
        #expect(harness.saidToLeader() == [])
    }

    @Test func `H.9: a transaction of type 13 that an Apache leader made changes nothing`() {
        let harness = CoreHarness.follower()
        let digest = harness.core.tree.digest
        harness.decide(
            .check(path: "/", version: 1), .check, session: SessionID(5), cxid: 1,
            zxid: zxid(1, 1))
        #expect(harness.core.tree.digest == digest)
        #expect(harness.core.tree.lastProcessedZxid == zxid(1, 1))
        #expect(harness.notices.allSatisfy { if case .roleChanged = $0 { true } else { false } })
    }

    @Test func `H.30: commits are matched to waiting requests by session and cxid`() throws {
        let harness = CoreHarness.follower()
        let (one, two) = (
            try client(of: harness, zxid: zxid(1, 1)), try client(of: harness, zxid: zxid(1, 2))
        )
        harness.peers.removeAll()
        let first = one.send(.create) { $0.writeCreate("/one") }
        let second = two.send(.create) { $0.writeCreate("/two") }
        guard let asked = harness.saidToLeader().first?.forwarded.first?.header else {
            Issue.record("a write goes to the leader")
            return
        }
        #expect(asked.session == one.session && asked.cxid == first)
        // Another server's client, with a cxid of ours.
        harness.decide(
            create("/other"), .create, session: SessionID(77), cxid: first, zxid: zxid(1, 3))
        #expect(one.replies().isEmpty && two.replies().isEmpty)
        harness.decide(create("/one"), .create, session: one.session, cxid: first, zxid: zxid(1, 4))
        #expect(one.replies().map(\.zxid) == [zxid(1, 4)] && two.replies().isEmpty)
        harness.decide(
            .error(ZooKeeperError.noAuth.rawValue), .error, session: two.session, cxid: second,
            zxid: zxid(1, 5))
        #expect(two.replies().map(\.error) == [ZooKeeperError.noAuth.rawValue])
    }

    @Test func `H.35: a ping reply lists the sessions active since the previous ping`() throws {
        let harness = CoreHarness.follower()
        let client = try client(of: harness, zxid: zxid(1, 1))
        let touch = SessionTouch(client.session, timeoutMilliseconds: 10_000)
        let zxid = zxid(1, 1)
        harness.peers.removeAll()
        harness.fromLeader(.ping(zxid))
        harness.fromLeader(.ping(zxid))
        client.send(.ping)
        harness.fromLeader(.ping(zxid))
        #expect(
            harness.saidToLeader() == [
                .ping(zxid, touched: [touch]), .ping(zxid, touched: []),
                .ping(zxid, touched: [touch]),
            ])
    }

    @Test func `H.55: a follower reaps no container, and a reap answers no client`() throws {
        let harness = CoreHarness.follower()
        let client = try client(of: harness, zxid: zxid(1, 1), timeout: 40_000)
        let container = CreateTxn(
            path: "/c", data: nil, acl: ACL.openToAll, isEphemeral: false, parentCVersion: 1)
        harness.decide(
            .create(container), .createContainer, session: .none, cxid: 0, zxid: zxid(1, 2))
        harness.decide(create("/c/a"), .create, session: .none, cxid: 0, zxid: zxid(1, 3))
        harness.decide(.delete("/c/a"), .delete, session: .none, cxid: 0, zxid: zxid(1, 4))
        harness.peers.removeAll()
        for _ in 0..<150 {
            harness.advance(milliseconds: 500)
            harness.step(.deadlinePassed)
            harness.fromLeader(.ping(zxid(1, 4)))
        }
        #expect(harness.core.tree.find("/c") != nil)
        for said in harness.saidToLeader() {
            if case .requests = said { Issue.record("a follower asks for nothing by itself") }
        }
        client.send(.delete) { $0.writeVersion("/c") }
        harness.decide(.delete("/c"), .deleteContainer, session: .none, cxid: 0, zxid: zxid(1, 5))
        #expect(client.replies().isEmpty)
        #expect(harness.core.tree.find("/c") == nil)
    }
}
