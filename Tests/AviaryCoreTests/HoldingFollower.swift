import AviaryWire
import NIOCore
import Testing
import Zab

@testable import AviaryCore

/// Server 1, which follows server 3 in epoch 1; or server 4, which observes it.
final class HoldingFollower {
    static let session = SessionID(5)
    let harness: CoreHarness
    private var link = LinkID(0)
    private var last = Zxid.zero

    init(_ change: (inout ServerSettings) -> Void = { _ in }) { harness = .member(1, change) }

    init(observingThroughMasters: Bool) {
        harness = .member(4, usesObserverMasters: observingThroughMasters)
    }

    private var isObserver: Bool { harness.core.ownID == ServerID(4) }

    /// Joins the leader, and lets a client resume a session with these timeouts.
    func resume(logged: Int32, negotiated: Int32) throws -> TestClient {
        join()
        commit(.createSession(timeoutMilliseconds: logged), .createSession, cxid: 0)
        let client = try #require(harness.connect())
        client.shake(timeout: negotiated, session: Self.session, password: Self.session.password)
        receive(.revalidated(Self.session, isValid: true))
        try #require(client.connectResponse() != nil)
        return client
    }

    var disconnects: [HoldFailure: Int] { harness.core.statistics.connectionsClosedByElections }

    func join(logsMoves: Bool = true) {
        beginSynchronizing(logsMoves: logsMoves)
        finishSynchronizing()
    }

    func beginSynchronizing(logsMoves: Bool = true) {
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
        summary.status = .init(.complete, isNew: false, incarnation: 1)
        receive(
            .leaderInfo(zxid(1, 0), protocolVersion: LearnerInfo.currentProtocol, summary: summary),
            .diff(last))
    }

    func finishSynchronizing() {
        receive(
            .newLeader(zxid(1, 0), configuration: nil), .upToDate,
            .echo(harness.now.monotonicMilliseconds))
        #expect(
            harness.core.role == (isObserver ? .observing(ServerID(3)) : .following(ServerID(3))))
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
        if isObserver { return receive(.inform(last, entry)) }
        receive(.proposal(last, entry), .commit(last))
    }

    /// The xids that were forwarded since the last call.
    func forwardedWrites() -> [Int32] {
        let requests = harness.saidToLeader().flatMap(\.forwarded).map(\.header)
        return requests.filter { $0.opCode != .sync }.map(\.cxid)
    }
}
