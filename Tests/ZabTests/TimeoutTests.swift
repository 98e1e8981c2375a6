import AviaryWire
import TestSupport
import Testing

@testable import Zab

@Suite(.unit)
struct TimeoutTests {
    private func settings(tick: Int64, leaderTimeout: Int64 = 1500) -> QuorumSettings {
        var settings = QuorumSettings(
            server: ServerID(1),
            ensemble: EnsembleConfiguration(voters: (1...3).map { ServerID($0) }))
        settings.tickTime = tick
        settings.leaderTimeout = leaderTimeout
        return settings
    }

    @Test(arguments: [50, 500, 2000, 3000] as [Int64], [100, 1500, 5000, 60_000] as [Int64])
    func `derived timeouts satisfy the documented inequalities`(tick: Int64, leaderTimeout: Int64) {
        let settings = settings(tick: tick, leaderTimeout: leaderTimeout)
        let limit = settings.silenceLimit
        #expect(6 * settings.pingInterval <= limit && limit <= settings.syncTime)
        #expect(2 * settings.pingInterval <= tick)
        #expect(settings.overlap(hasLegacyVoters: false) >= 2 * limit)
        #expect(settings.overlap(hasLegacyVoters: true) >= settings.syncTime + max(tick, limit))
        #expect(settings.passOverTime < limit)
        for failures in [0, 3, 4, 100, Int.max] {
            #expect(
                settings.retryDelay(afterFailures: failures)
                    < settings.startupLimit(afterFailures: 0))
            #expect(settings.startupLimit(afterFailures: failures) <= settings.initTime)
        }
    }

    @Test(arguments: [500, 2000, 3000] as [Int64])
    func `by default a silent leader is replaced within three seconds`(tick: Int64) {
        let settings = settings(tick: tick)
        #expect(
            settings.silenceLimit + settings.pingInterval + settings.voteInterval
                + settings.finalizeWait < 3000)
    }

    @Test(
        arguments: [(2400, 2200, 2200), (4800, 1400, 2800), (40_000, 0, 3000)]
            as [(Int32, Int64, Int64)])
    func `after a silent leader the grace period covers the longest hold`(
        timeout: Int32, killed: Int64, silent: Int64
    ) {
        #expect(ExpiryGrace(overlap: 3000).milliseconds(forTimeout: timeout) == killed)
        #expect(
            ExpiryGrace(overlap: 3000, searchLimit: 3000).milliseconds(forTimeout: timeout)
                == silent)
    }

    /// A leader without a timeout of its own serves until `syncLimit`, so leaving it earlier is unsafe.
    @Test(arguments: [(1500, 1500), (4000, 4000), (nil, 10_000)] as [(Int64?, Int64)])
    func `a follower waits as long as its leader may keep serving`(announced: Int64?, wait: Int64) {
        var bench = PeerBench(1) { $0.tickTime = 2000 }
        let summary = announced.map(LogSummary(last: .zero, committed: .zero).sent)
        bench.elect(3, with: 3)
        bench.step(.leaderConnected(LinkID(1)))
        _ = bench.fromLeader(.leaderInfo(zxid(1, 0), protocolVersion: 0x1_0000, summary: summary))
        bench.step(.epochsSaved)
        _ = bench.fromLeader(.diff(.zero))
        _ = bench.fromLeader(.newLeader(zxid(1, 0), configuration: PeerBench.configuration))
        bench.step(.epochsSaved)
        _ = bench.fromLeader(.upToDate)
        for _ in 0..<10 {
            _ = bench.pass(250)
            _ = bench.fromLeader(.ping(zxid(1, 0)))
        }
        _ = bench.pass(wait - 1)
        #expect(bench.peer.role == .following(ServerID(3)))
        _ = bench.pass(1)
        #expect(bench.peer.lastStepDownReason == .leaderSilent)
    }

    @Test func `clock epochs keep new zxids below 2^53, and never lower an old history's epoch`() {
        let year2060: Int64 = 2_840_140_800_000
        #expect(Zxid(epoch: Zxid.epochByClock(atMilliseconds: year2060) + 1).rawValue < 1 << 53)
        let christmas2026: Int64 = 1_798_156_800_000
        #expect(Zxid.epochByClock(atMilliseconds: christmas2026, after: 3_600_000) == 3_672_000)
    }
}
