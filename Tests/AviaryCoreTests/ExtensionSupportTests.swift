import AviaryWire
import NIOCore
import TestSupport
import Testing
import Zab

@testable import AviaryCore

/// When an ensemble announces ClickHouse Keeper's extensions.
@Suite(.unit)
struct ExtensionSupportTests {
    private static let secondLink = LinkID(11)

    private func ids(_ numbers: Int64...) -> [ServerID] { numbers.map { ServerID($0) } }

    @Test func `a leader announces the extensions once every member has reported support`() {
        let harness = CoreHarness.leader()
        harness.fromLearner(.extensions(of: ServerID(1), supporters: ids(1)))
        #expect(harness.saidToLearners() == [.extensions(supporters: ids(1, 3))])
        #expect(harness.client().featureFlags() == nil)
        harness.meet(2, over: Self.secondLink)
        harness.fromLearner(.extensions(of: ServerID(2), supporters: ids(2)), over: Self.secondLink)
        #expect(harness.saidToLearners().last == .extensions(supporters: ids(1, 2, 3)))
        harness.fromLearner(.ping(.zero, touched: []), over: Self.secondLink)
        harness.step(.quorum(.learnerLost(Self.secondLink)))
        #expect(harness.client().featureFlags() == [0xfe, 0x60])
    }

    @Test func `a member that rejoins without support turns the extensions off`() {
        let harness = CoreHarness.leader()
        harness.fromLearner(.extensions(of: ServerID(1), supporters: ids(1, 2, 3)))
        let promised = harness.keeperClient()
        harness.meet(2, over: Self.secondLink)
        harness.peers.removeAll()
        harness.fromLearner(.ping(.zero, touched: []), over: Self.secondLink)
        harness.fromLearner(.extensions(of: ServerID(1), supporters: ids(1, 2, 3)))
        #expect(harness.saidToLearners(over: Self.secondLink).isEmpty)
        #expect(harness.core.announcesExtensions == false)
        #expect(promised.refusal(of: .ensure("/a")) == nil)
    }

    @Test func `a follower announces the extensions only after its leader confirms them`() {
        let harness = CoreHarness.follower()
        #expect(harness.core.announcesExtensions == false)
        harness.fromLeader(.extensions(supporters: ids(1, 3)))
        #expect(harness.core.announcesExtensions == false)
        harness.fromLeader(.extensions(supporters: ids(1, 2, 3)))
        #expect(harness.core.announcesExtensions == true)
    }

    @Test func `a leader with a supporter list ignores a returning learner's list of others`() {
        let members = ids(1, 2, 3)
        for (stored, expected) in [(ids(1, 2), ids(1, 2)), ([], members)] {
            var support = ExtensionSupport(ServerID(2), stored: stored)
            support.restart(with: members)
            support.merge(members, of: ServerID(1), members: members)
            #expect(support.supporters == expected)
        }
    }

    @Test func `the supporter list is stored only when it changes`() {
        let harness = CoreHarness.leader()
        for _ in 0..<2 { harness.fromLearner(.extensions(of: ServerID(1), supporters: ids(1))) }
        #expect(harness.notices.count { $0 == .supportersChanged } == 1)
        #expect(harness.core.storedSupporters == ids(1, 3))
    }

    @Test func `a follower blames its leader until it answers, and then the missing member`() {
        let harness = CoreHarness.follower()
        #expect(harness.core.extensionBlockers == ids(3))
        harness.fromLeader(.extensions(supporters: ids(1, 3)))
        #expect(harness.core.extensionBlockers == ids(2))
    }

    @Test func `a leader with keeperExtensions=false announces no extensions`() {
        let harness = CoreHarness.leader { $0.keeperExtensions = false }
        harness.fromLearner(.extensions(of: ServerID(1), supporters: ids(1, 2, 3)))
        #expect(harness.saidToLearners().isEmpty && harness.core.announcesExtensions == false)
    }

    @Test func `a multi that an Apache follower forwards cannot hold extensions`() {
        let harness = CoreHarness.leader()
        let session = SessionID(0x0100_0000_0000_0001)
        harness.fromLearner(
            .request(ForwardedRequest(creating: session, timeoutMilliseconds: 10_000)))
        let body = Part.multi([Part(.checkNotExists, "/a")]).body
        for type in [OpCode.multi.rawValue, ForwardedRequest.extendedMultiType] {
            let request = ForwardedRequest(
                RequestRun.Header(session: session, cxid: 1, type: type, identities: []),
                body: body.readableBytesSpan)
            harness.fromLearner(.request(request))
        }
        #expect(harness.appended.map(\.header.type) == [.createSession, .error, .multi])
    }
}
