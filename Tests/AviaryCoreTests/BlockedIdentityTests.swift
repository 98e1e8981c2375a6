import AviaryWire
import NIOCore
import TestSupport
import Testing
import Zab

@testable import AviaryCore

@Suite(.unit)
struct BlockedIdentityTests {
    @Test func `the leader refuses a blocked identity's write that a learner forwards`() {
        let (app, other) = (
            Identity(scheme: "sasl", id: "app"), Identity(scheme: "sasl", id: "other")
        )
        let harness = CoreHarness.leader()
        var settings = harness.core.liveSettings
        settings.privileges.blocked = [app]
        var effects = StepEffects()
        harness.core.adopt(settings, into: &effects)
        let session = SessionID(0x0100_0000_0000_0001)
        harness.fromLearner(
            .request(ForwardedRequest(creating: session, timeoutMilliseconds: 10_000)))

        for (cxid, identities) in zip(Int32(1)..., [[other], [other, app], [app, .superUser]]) {
            var body = ByteBuffer()
            body.writeCreate("/n\(cxid)")
            let request = ForwardedRequest(
                RequestRun.Header(
                    session: session, cxid: cxid, type: OpCode.create.rawValue,
                    identities: identities),
                body: body.readableBytesSpan)
            harness.fromLearner(.request(request))
        }

        #expect(harness.appended.map(\.header.type) == [.createSession, .create, .error, .create])
    }
}
