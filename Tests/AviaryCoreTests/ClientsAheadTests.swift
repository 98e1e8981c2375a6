import AviaryWire
import TestSupport
import Testing

@testable import AviaryCore

/// Clients that have seen later transactions than the server has.
@Suite(.unit)
struct ClientsAheadTests {
    @Test func `a standalone server reports data loss if a client has seen a later zxid`() {
        let harness = CoreHarness()
        let last = harness.core.tree.lastProcessedZxid
        harness.connect(host: "10.0.0.7")?.shake(lastZxid: Zxid(99))
        let ended = EndedConnection(
            remote: RemoteAddress(host: "10.0.0.7", port: 4000), session: .none,
            end: .clientAhead(seen: Zxid(99), last: last, isLost: true))
        #expect(harness.notices == [.connectionEnded(ended)])
    }

    @Test func `a learner suspects data loss only after trailing a client for five seconds`() {
        var ahead = ClientsAhead()
        func isSuspicious(_ seen: Int64, last: Int64, at time: Int64) -> Bool {
            ahead.isSuspicious(Zxid(seen), last: Zxid(last), isLearner: true, at: time)
        }
        #expect(!isSuspicious(20, last: 10, at: 0))
        #expect(!isSuspicious(20, last: 15, at: 4999))
        #expect(isSuspicious(20, last: 15, at: 5000))
        // It has come by now, and something else is late.
        #expect(!isSuspicious(40, last: 30, at: 6000))
        #expect(!isSuspicious(35, last: 30, at: 12_000))
        #expect(isSuspicious(40, last: 31, at: 17_000))
        let isStandaloneWarned = ahead.isSuspicious(
            Zxid(9), last: Zxid(8), isLearner: false, at: 17_000)
        #expect(isStandaloneWarned)
    }
}
