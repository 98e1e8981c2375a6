import AviaryWire
import NIOCore
import TestSupport
import Testing
import Zab

@testable import AviaryCore

/// A follower with one client loses the link to its leader, and gets a new one.
@Suite(.unit)
struct HeldConnectionTests {
    private let follower = Follower()
    private let client: TestClient

    init() throws {
        follower.join()
        follower.commit(.createSession(timeoutMilliseconds: 10_000), .createSession, cxid: 0)
        client = try #require(follower.harness.connect())
        client.shake(session: Follower.session, password: Follower.session.password)
        follower.receive(.revalidated(Follower.session, isValid: true))
        try #require(client.connectResponse() != nil)
    }

    @Test func `a held client's ping is answered only after the new leader answers a sync`() {
        follower.loseLeader()
        client.ping()
        follower.join()
        #expect(client.replies().isEmpty && !client.isClosed)
        follower.receive(.sync)
        #expect(client.replies().map(\.xid) == [SpecialXid.ping])
    }

    @Test func `a logged write is answered from the log, and the next is submitted again`() {
        let xids = [write(), client.send(.exists) { $0.writeRead("/", watch: false) }, write()]
        follower.loseLeader()
        follower.join()
        follower.commit(.error(-110), .error, cxid: xids[0])
        #expect(client.replies().isEmpty && follower.forwardedWrites().isEmpty)
        follower.receive(.sync)
        #expect(follower.forwardedWrites() == [xids[2]])
        follower.commit(.error(-101), .error, cxid: xids[2])
        let replies = client.replies()
        #expect(replies.map(\.xid) == xids && replies.map(\.error) == [-110, 0, -101])
    }

    @Test func `a locally refused request is answered in order among resubmitted writes`() {
        // A sync without a path is malformed.
        let xids = [write(), client.send(.sync), write()]
        follower.loseLeader()
        follower.join()
        follower.receive(.sync)
        #expect(follower.forwardedWrites() == [xids[0], xids[2]])
        for xid in [xids[0], xids[2]] { follower.commit(.error(-110), .error, cxid: xid) }
        let replies = client.replies()
        #expect(replies.map(\.xid) == xids && replies.map(\.error) == [-110, -5, -110])
    }

    @Test(arguments: [false, true])
    func `a session that has moved is neither answered nor submitted again`(reusesXid: Bool) {
        let xid = write()
        follower.loseLeader()
        follower.join()
        follower.commit(.error(-118), .error, cxid: TxnHeader.moveCxid)
        if reusesXid { follower.commit(.error(-110), .error, cxid: xid) }
        follower.receive(.sync)
        #expect(client.replies().isEmpty && client.isClosed && follower.forwardedWrites().isEmpty)
    }

    @Test func `a failed write with the cxid of a move is answered`() {
        client.send(client.frame(.create, xid: TxnHeader.moveCxid) { $0.writeCreate("/a") })
        follower.commit(.error(-110), .error, cxid: TxnHeader.moveCxid)
        #expect(client.replies().map(\.error) == [-110] && !client.isClosed)
    }

    @Test func `a session that has expired is disconnected`() {
        follower.loseLeader()
        follower.join()
        follower.commit(.closeSession(ephemerals: []), .closeSession, cxid: 0)
        #expect(client.replies().isEmpty && client.isClosed)
    }

    @Test func `held connections close if the new leader does not log session moves`() {
        follower.loseLeader()
        follower.join(logsMoves: false)
        #expect(client.replies().isEmpty && client.isClosed)
    }

    @Test func `a held connection closes a quarter of its timeout after the last echo`() {
        follower.harness.advance(milliseconds: 1000)
        follower.loseLeader()
        follower.harness.advance(milliseconds: 1499)
        #expect(client.replies().isEmpty && !client.isClosed)
        follower.harness.advance(milliseconds: 1)
        #expect(client.replies().isEmpty && client.isClosed)
    }

    private func write() -> Int32 { client.send(.create) { $0.writeCreate("/a") } }
}

/// Server 1, which follows server 3 in epoch 1.
private final class Follower {
    static let session = SessionID(5)
    let harness = CoreHarness.member(1)
    private var link = LinkID(0)
    private var last = Zxid.zero

    func join(logsMoves: Bool = true) {
        for (voter, state) in [(2, .following), (3, .leading)] as [(Int64, Notification.State)] {
            let vote = Notification(
                state: state, leader: ServerID(3), zxid: last, electionEpoch: 1, peerEpoch: 1,
                configuration: nil)
            harness.step(.quorum(.vote(vote, from: ServerID(voter))))
        }
        harness.advance(milliseconds: 200)
        link = LinkID(link.rawValue + 1)
        harness.step(.quorum(.leaderConnected(link)))
        var summary = LogSummary(logEndingWith: last, in: 1)
        (summary.leaderTimeout, summary.logsMoves) = (1500, logsMoves)
        receive(
            .leaderInfo(zxid(1, 0), protocolVersion: LearnerInfo.currentProtocol, summary: summary),
            .diff(last), .newLeader(zxid(1, 0), configuration: nil), .upToDate,
            .echo(harness.now.monotonicMilliseconds))
        #expect(harness.core.role == .following(ServerID(3)))
    }

    func loseLeader() {
        harness.step(.quorum(.leaderLost(link)))
        harness.peers.removeAll()
    }

    func receive(_ messages: LeaderMessage...) {
        for message in messages {
            harness.step(.quorum(.receivedFromLeader([message], link)))
            harness.persist()
        }
    }

    func commit(_ txn: Txn, _ code: OpCode, cxid: Int32) {
        last = max(last, zxid(1, 0)).next
        let entry = harness.entry(txn, code, session: Self.session, cxid: cxid, zxid: last)
        receive(.proposal(last, entry), .commit(last))
    }

    /// The xids that were forwarded since the last call.
    func forwardedWrites() -> [Int32] {
        harness.saidToLeader().compactMap {
            if case .request(let request) = $0, request.opCode != .sync {
                request.cxid
            } else {
                nil
            }
        }
    }
}
