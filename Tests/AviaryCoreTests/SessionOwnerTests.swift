import AviaryWire
import TestSupport
import Testing
import Zab

@testable import AviaryCore

@Suite(.unit)
struct SessionOwnerTests {
    @Test func `a follower's late write does not reclaim a session that has visited the leader`() {
        let now = Now(monotonicMilliseconds: 0, wallMilliseconds: 0)
        let (session, connection) = (SessionID(7), ConnectionID(slot: 1, generation: 1))
        let follower = SessionTracker.Owner.learner(LinkID(1))
        var tracker = SessionTracker(tickMilliseconds: 1)
        tracker.add(session, timeoutMilliseconds: 9, owner: follower, at: now)
        tracker.attach(session, to: .connection(connection), timeoutMilliseconds: 9, at: now)
        tracker.detach(session, from: connection)
        #expect(tracker.checkSession(session, owner: follower) == .moved)
        tracker.attach(session, to: follower, timeoutMilliseconds: 9, at: now)
        #expect(tracker.checkSession(session, owner: follower) == .valid)
    }
}
