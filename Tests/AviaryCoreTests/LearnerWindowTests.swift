import AviaryWire
import NIOCore
import TestSupport
import Testing
import Zab

@testable import AviaryCore

/// A leader whose window for each learner is filled by one create.
@Suite(.unit)
struct LearnerWindowTests {
    private let links = [CoreHarness.followerLink, LinkID(11)]
    private let harness = CoreHarness.leader { $0.learnerWindowBytes = 10 }

    init() {
        harness.meet(2, over: links[1])
        for (index, link) in links.enumerated() {
            let request = ForwardedRequest(.createSession, session: session(index), cxid: 0) {
                $0.writeInteger(Int32(10_000))
            }
            harness.fromLearner(.request(request), over: link)
        }
        harness.follower = nil
    }

    private func session(_ learner: Int) -> SessionID { SessionID(Int64(learner + 1) << 56 | 1) }

    private func forward(_ cxids: [Int32], from learner: Int) {
        for cxid in cxids {
            let request = ForwardedRequest(.create, session: session(learner), cxid: cxid) {
                $0.writeCreate("/n\(cxid)")
            }
            harness.fromLearner(.request(request), over: links[learner])
        }
    }

    private var proposed: [Int32] { harness.appended.map(\.header.cxid).filter { $0 > 0 } }

    private func acknowledge(from learner: Int = 0) throws {
        harness.fromLearner(
            .ack(try #require(harness.appended.last).header.zxid), over: links[learner])
    }

    @Test func `learners take turns, and each keeps its order`() throws {
        forward([1, 2, 3], from: 0)
        forward([11, 12], from: 1)
        #expect(proposed == [1, 11])
        try acknowledge()
        #expect(proposed == [1, 11, 2, 12])
        try acknowledge()
        #expect(proposed == [1, 11, 2, 12, 3])
    }

    @Test func `the waiting requests of a lost link are never proposed`() throws {
        forward([1, 2], from: 0)
        harness.step(.quorum(.learnerLost(links[0])))
        try acknowledge(from: 1)
        #expect(proposed == [1])
    }

    private func reclaim(_ session: SessionID, applied: Zxid, over link: LinkID) {
        let held = SessionTouch(session, timeoutMilliseconds: 10_000)
        harness.fromLearner(.reclaim([held], applied: applied), over: link)
    }

    /// The session moves to an observer, which then changes to the master that the session came from.
    @Test func `a reclaim does not revive the waiting writes of an earlier connection`() throws {
        forward([1, 2, 3], from: 0)
        harness.fromLearner(.revalidate(session(0), timeoutMilliseconds: 10_000), over: links[1])
        let move = try #require(harness.appended.last).header.zxid
        try acknowledge()
        reclaim(session(0), applied: move, over: links[0])
        forward([4], from: 0)
        for _ in 1...2 { try acknowledge() }
        #expect(proposed == [1, 2, 3, 4])
        #expect(harness.appended.filter { $0.header.type == .create }.map(\.header.cxid) == [1, 4])
    }

    @Test func `a waiting reclaim does not undo a later one through another master`() throws {
        let before = try #require(harness.appended.last).header.zxid
        forward([1, 2], from: 0)
        reclaim(session(1), applied: before, over: links[0])
        try acknowledge()
        reclaim(session(1), applied: before.next, over: links[1])
        try acknowledge()
        forward([11], from: 1)
        #expect(proposed == [1, 2, 11])
        #expect(harness.appended.last?.header.type == .create)
    }

    @Test func `a revalidation does not overtake waiting requests`() throws {
        forward([1, 2], from: 0)
        harness.fromLearner(.revalidate(session(0), timeoutMilliseconds: 10_000))
        let answer = LeaderMessage.revalidated(session(0), isValid: true)
        #expect(!harness.saidToLearners().contains(answer))
        try acknowledge()
        try acknowledge()
        // The session's move is proposed after those requests, and is answered when it commits.
        #expect(proposed == [1, 2] && !harness.saidToLearners().contains(answer))
        try acknowledge()
        #expect(proposed == [1, 2] && harness.saidToLearners().contains(answer))
    }
}
