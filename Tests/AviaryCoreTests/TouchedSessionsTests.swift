import AviaryWire
import TestSupport
import Testing

@testable import AviaryCore

@Suite(.unit)
struct TouchedSessionsTests {
    @Test func `a learner reports each active global session once, and forgets detached ones`() {
        let now = Now(monotonicMilliseconds: 0, wallMilliseconds: 0)
        let connection = ConnectionID(slot: 1, generation: 1)
        var tracker = SessionTracker(tickMilliseconds: 1)
        func reported() -> [Int64] { tracker.takeTouched().map(\.session.rawValue) }
        func add(_ id: Int64) {
            tracker.add(
                SessionID(id), timeoutMilliseconds: 9, owner: .connection(connection),
                isLocal: id == 3, at: now)
        }
        for id: Int64 in 1...3 { add(id) }
        #expect(reported() == [1, 2])
        #expect(reported() == [])
        for id: Int64 in [3, 2, 2] { tracker.touch(SessionID(id), at: now) }
        for id: Int64 in [4, 4] { add(id) }
        tracker.detach(SessionID(1), from: connection)
        #expect(reported() == [2, 4])
        #expect(tracker[SessionID(1)] == nil)
        tracker.upgrade(SessionID(3))
        tracker.attach(SessionID(2), to: .connection(connection), timeoutMilliseconds: 9, at: now)
        #expect(reported() == [2, 3])
    }
}
