import AviaryWire
import NIOCore
import TestSupport
import Testing
import Zab

@testable import AviaryCore

/// What a client is told that asks for other members, in ZooKeeper's order of checks.
@Suite(.unit)
struct ReconfigureTests {
    private func answer(
        _ joining: ByteString? = nil, leaving: ByteString? = nil, members: ByteString? = nil,
        version: Int64 = -1, _ change: @escaping (inout ServerSettings) -> Void = { _ in }
    ) -> Int32? {
        let harness = CoreHarness.leader {
            $0.reconfigEnabled = true
            $0.skipACL = true
            change(&$0)
        }
        let request = ReconfigRequest(
            joining: joining, leaving: leaving, members: members, currentConfigID: version)
        return harness.client().ask(.reconfig) { request.write(to: &$0) }?.error
    }

    @Test func `reconfig checks reconfigEnabled first and the client's permission last`() {
        #expect(answer(leaving: "x") { $0.reconfigEnabled = false } == -123)
        #expect(answer(leaving: "1", version: 7) == -103)
        #expect(answer(leaving: "x") == -5)
        #expect(answer("nonsense") == -8)
        #expect(answer("server.4=h4:2888:3888") == -8, "it has no client port")
        #expect(answer("server.4=h4:2888:3888;2181,server.5=h4:2888:3889;2182") == -8)
        #expect(answer(leaving: "1,2") == -8, "one voter is no ensemble")
        #expect(answer(members: "server.7=h7:1:2;3,server.8=h8:1:2;3") == -13)
        #expect(answer(leaving: "2") { $0.skipACL = false } == -102)
        #expect(answer("4=h4:2888:3888:observer;2791") == 0)
    }
}
