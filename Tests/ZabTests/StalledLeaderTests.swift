import AviaryWire
import Testing

@testable import Zab

/// Server 1 follows server 3, which keeps sending pings and little else.
struct StalledLeaderTests {
    /// It has acknowledged the leader's history.
    private func synchronized(leaderTimeout: Int64? = 1500) -> PeerBench {
        var bench = PeerBench(1) { $0.tickTime = 2000 }
        var summary = LogSummary(last: .zero, committed: .zero)
        summary.leaderTimeout = leaderTimeout
        bench.elect(3, with: 3)
        bench.step(.leaderConnected(LinkID(1)))
        _ = bench.fromLeader(.leaderInfo(zxid(1, 0), protocolVersion: 0x1_0000, summary: summary))
        bench.step(.epochsSaved)
        _ = bench.fromLeader(.diff(.zero))
        _ = bench.fromLeader(.newLeader(zxid(1, 0), configuration: PeerBench.configuration))
        bench.step(.epochsSaved)
        return bench
    }

    /// It serves, and has acknowledged a proposal.
    private func awaitingCommit(leaderTimeout: Int64? = 1500) -> PeerBench {
        var bench = synchronized(leaderTimeout: leaderTimeout)
        _ = bench.fromLeader(.upToDate)
        _ = bench.fromLeader(.proposal(proposal(zxid(1, 1))))
        bench.step(.persisted(zxid(1, 1)))
        return bench
    }

    /// - Parameter isHeard: whether the leader receives this server's echoes, and returns them.
    private func ping(_ bench: inout PeerBench, for milliseconds: Int64, isHeard: Bool = true) {
        for _ in 0..<milliseconds / 250 {
            _ = bench.pass(250)
            for case .sendToLeader(.echo(let time), _) in bench.fromLeader(.ping(.zero))
            where isHeard {
                _ = bench.fromLeader(.echo(time))
            }
        }
    }

    private func hearLooking(_ server: Int64, _ bench: inout PeerBench, isBlank: Bool = false) {
        let summary = isBlank ? .empty : LogSummary(logEndingWith: .zero, in: 1)
        let vote = Notification(
            state: .looking, leader: ServerID(server), zxid: .zero, electionEpoch: 2, peerEpoch: 1,
            configuration: nil, summary: summary)
        bench.step(.vote(vote, from: ServerID(server)))
    }

    @Test func `a follower leaves a leader that commits nothing when another voter is looking`() {
        var bench = awaitingCommit()
        ping(&bench, for: 1500)
        hearLooking(2, &bench)
        #expect(bench.peer.lastResignation == nil)
        ping(&bench, for: 250)
        hearLooking(2, &bench)
        #expect(bench.peer.lastResignation == .leaderStalled)
    }

    @Test
    func `a follower leaves a leader that cannot start its epoch when another voter is looking`() {
        var bench = synchronized()
        ping(&bench, for: 1500)
        hearLooking(2, &bench)
        #expect(bench.peer.lastResignation == .leaderStalled)
    }

    @Test func `a follower leaves a leader that commits nothing and does not hear it`() {
        var bench = awaitingCommit()
        ping(&bench, for: 1750, isHeard: false)
        #expect(bench.peer.lastResignation == .leaderSilent)
    }

    @Test func `a follower stays if an election would bring in no voter with data`() {
        var bench = awaitingCommit()
        ping(&bench, for: 5000)
        hearLooking(9, &bench)
        hearLooking(2, &bench, isBlank: true)
        #expect(bench.peer.role == .following(ServerID(3)))
    }

    /// That leader would keep serving beside its successor.
    @Test func `a follower stays with a leader that announces no timeout`() {
        var bench = awaitingCommit(leaderTimeout: nil)
        ping(&bench, for: 5000)
        hearLooking(2, &bench)
        #expect(bench.peer.role == .following(ServerID(3)))
    }

    @Test(arguments: [(10_000, true), (10_250, false)] as [(Int64, Bool)])
    func `a learner serves only if its history was current within syncLimit`(
        delay: Int64, serves: Bool
    ) {
        var bench = synchronized()
        ping(&bench, for: delay)
        _ = bench.fromLeader(.upToDate)
        #expect(bench.peer.role == (serves ? .following(ServerID(3)) : .looking))
    }
}
