import AviaryWire
import NIOCore
import TestSupport
import Testing
import Zab

@testable import AviaryCore

/// A follower with one client loses the link to its leader, and gets a new one.
@Suite(.unit)
struct HeldConnectionTests {
    private let follower = HoldingFollower()
    private let client: TestClient

    init() throws {
        client = try follower.resume(logged: 10_000, negotiated: 10_000)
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

    @Test func `a logged closeSession is answered after the writes before it`() {
        let xids = [write(), client.send(.closeSession)]
        follower.loseLeader()
        follower.join()
        follower.commit(.error(-110), .error, cxid: xids[0])
        follower.commit(.closeSession(ephemerals: []), .closeSession, cxid: xids[1])
        #expect(client.replies().isEmpty && !client.isClosed)
        follower.receive(.sync)
        #expect(client.replies().map(\.xid) == xids && client.isClosed)
    }

    @Test(arguments: [false, true])
    func `a departed client's closeSession is submitted again unless the session has moved`(
        hasMoved: Bool
    ) {
        _ = client.send(.closeSession)
        client.disconnect()
        follower.loseLeader()
        follower.join()
        if hasMoved { follower.commit(.error(-118), .error, cxid: TxnHeader.moveCxid) }
        follower.receive(.sync)
        #expect(follower.forwardedWrites() == (hasMoved ? [] : [TxnHeader.resubmittedCloseCxid]))
    }

    private func write() -> Int32 { client.send(.create) { $0.writeCreate("/a") } }
}
