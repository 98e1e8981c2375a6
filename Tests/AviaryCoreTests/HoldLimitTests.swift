import AviaryWire
import NIOCore
import TestSupport
import Testing
import Zab

@testable import AviaryCore

/// When a follower without a leader lets its clients go. `leaderTimeout` is 1.5 s.
@Suite(.unit)
struct HoldLimitTests {
    private let follower = HoldingFollower()

    @Test(arguments: [0, 1, 2])
    func `a hold ends after two leader timeouts, however many attempts to join fail`(attempts: Int)
        throws
    {
        let client = try follower.resume(logged: 40_000, negotiated: 40_000)
        follower.loseLeader()
        let end = follower.harness.now.monotonicMilliseconds + 3000
        for _ in 0..<attempts {
            follower.beginSynchronizing()
            follower.loseLeader()
        }
        follower.harness.advance(milliseconds: end - 1 - follower.harness.now.monotonicMilliseconds)
        #expect(follower.disconnects.isEmpty)
        follower.harness.advance(milliseconds: 1)
        #expect(client.replies().isEmpty && client.isClosed)
        #expect(follower.disconnects == [.noLeader: 1])
    }

    @Test(arguments: [false, true], [false, true])
    func
        `an observer closes held connections only if it loses a master before its reclaim is answered`(
            usesMasters: Bool, isAnswered: Bool
        ) throws
    {
        let observer = HoldingFollower(observingThroughMasters: usesMasters)
        _ = try observer.resume(logged: 40_000, negotiated: 40_000)
        observer.loseLeader()
        observer.join()
        try #require(observer.harness.core.holder.stage == .reclaiming)
        if isAnswered { observer.receive(.sync) }
        observer.loseLeader()
        #expect(observer.disconnects == (usesMasters && !isAnswered ? [.masterLost: 1] : [:]))
    }

    @Test(arguments: [false, true])
    func `a hold goes on only while the member synchronizes`(succeeds: Bool) throws {
        let client = try follower.resume(logged: 40_000, negotiated: 40_000)
        follower.loseLeader()
        client.ping()
        follower.harness.advance(milliseconds: 2500)
        follower.beginSynchronizing()
        follower.harness.advance(milliseconds: 1000)
        if succeeds {
            follower.finishSynchronizing()
            follower.receive(.sync)
        } else {
            follower.loseLeader()
        }
        follower.harness.advance(milliseconds: 1)
        #expect(client.replies().count == (succeeds ? 1 : 0))
        #expect(follower.disconnects == (succeeds ? [:] : [.noLeader: 1]))
    }

    @Test(arguments: [false, true])
    func `a member whose disk has failed holds nobody`(failsFirst: Bool) throws {
        _ = try follower.resume(logged: 40_000, negotiated: 40_000)
        if failsFirst { follower.harness.step(.storageStalled) }
        follower.loseLeader()
        if !failsFirst { follower.harness.step(.storageStalled) }
        #expect(follower.disconnects == [.diskFailed: 1])
    }

    @Test(arguments: [(4000, 40_000), (40_000, 4000)] as [(Int32, Int32)])
    func `the smaller of the logged and the negotiated timeout bounds a hold`(
        logged: Int32, negotiated: Int32
    ) throws {
        _ = try follower.resume(logged: logged, negotiated: negotiated)
        follower.loseLeader()
        follower.harness.advance(milliseconds: 999)
        #expect(follower.disconnects.isEmpty)
        follower.harness.advance(milliseconds: 1)
        #expect(follower.disconnects == [.sessionTimeout: 1])
    }

    @Test(arguments: [4000, 40_000] as [Int32])
    func `a serving learner without echoes drops a client by its logged timeout`(logged: Int32)
        throws
    {
        let client = try follower.resume(logged: logged, negotiated: 40_000)
        for _ in 0..<11 {
            follower.harness.advance(milliseconds: 250)
            follower.receive(.ping(zxid(1, 1)))
        }
        #expect(follower.harness.core.role != .looking)
        #expect(client.replies().isEmpty && client.isClosed == (logged == 4000))
    }

    @Test(arguments: [false, true])
    func `a local session is held only without a write in flight`(writes: Bool) {
        let follower = HoldingFollower { $0.localSessions = true }
        follower.join()
        let client = follower.harness.client()
        if writes { _ = client.send(.create) { $0.writeCreate("/a") } }
        follower.loseLeader()
        #expect(follower.disconnects == (writes ? [.localSession: 1] : [:]))
    }
}
