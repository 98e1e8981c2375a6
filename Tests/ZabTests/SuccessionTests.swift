import AviaryWire
import TestSupport
import Testing

@testable import Zab

/// Server 3 leads, and prefers server 1.
@Suite(.unit)
struct SuccessionTests {
    enum Obstacle: CaseIterable {
        case apacheObserver, otherPriorities, reachesOnlyLeader, stopping, catchingUp, noHolding,
            transfer, slowSuccessor, unwritableFollower, slowLeader, noSpare
    }

    /// The seconds at which the leader hands over within ten minutes. It wins each election again.
    private func handOvers(despite obstacle: Obstacle? = nil, voters: Int64 = 3) throws -> [Int64] {
        let followers: [Int64] = voters == 3 ? [1, 2] : [1, 2, 5, 6]
        let present = followers.filter { $0 != 2 || obstacle != .noSpare }
        var settings = QuorumSettings(
            server: ServerID(3),
            ensemble: EnsembleConfiguration(voters: (followers + [3]).sorted().map { ServerID($0) })
        )
        settings.priorities = try #require(LeaderPriorities("1:5"))
        settings.holdsConnections = obstacle != .noHolding
        let start = Instant(milliseconds: 0)
        var leader = Leader(alone: settings, lastZxid: .zero)
        var summary = LogSummary(last: .zero, committed: .zero).sent()
        summary.logsMoves = true
        for id in present + [4] {
            var handler = LearnerHandler(link: LinkID(UInt64(id)), at: start, deadline: start)
            (handler.server, handler.isObserver) = (ServerID(id), id == 4)
            handler.phase = id == 2 && obstacle == .catchingUp ? .streaming : .active
            handler.summary = id == 4 && obstacle == .apacheObserver ? nil : summary
            leader.handlers.append(handler)
        }
        var planner = SuccessionPlanner(settings)
        planner.noteDisks(syncMilliseconds: obstacle == .slowLeader ? 126 : 125)
        if obstacle == .transfer { planner.suspend(at: start) }
        var (seconds, effects): ([Int64], [QuorumPeer.Effect]) = ([], [])
        for second: Int64 in 0..<600 {
            let now = Instant(milliseconds: 1000 * second)
            for id in present {
                var candidacy = Candidacy()
                candidacy.priorities =
                    id == 2 && obstacle == .otherPriorities ? 0 : settings.priorities.fingerprint
                candidacy.reachable =
                    obstacle == .reachesOnlyLeader ? [] : present.map { ServerID($0) }
                candidacy.isStopping = id == 1 && obstacle == .stopping
                if id == 1, obstacle == .slowSuccessor { candidacy.disks = .slow }
                if id == 2, obstacle == .unwritableFollower { candidacy.disks = .unwritable }
                planner.note(candidacy, of: ServerID(id), over: LinkID(UInt64(id)), at: now)
            }
            guard planner.review(leader, settings.membership, at: now, into: &effects) else {
                continue
            }
            #expect(effects.last == .report(.handingOver(to: [ServerID(1)])))
            seconds.append(second)
            planner.beginTerm(of: settings.server, among: settings.ensemble.voters, at: now)
        }
        return seconds
    }

    @Test func `a leader hands over after 30 s, and backs off if that fails`() throws {
        #expect(try handOvers() == [31, 63, 243])
    }

    @Test(arguments: Obstacle.allCases)
    func `a leader stays if a handover could do harm`(obstacle: Obstacle) throws {
        #expect(try handOvers(despite: obstacle) == [])
    }

    @Test func `of five voters, one other than the successor may be unfit`() throws {
        for obstacle: Obstacle in [.noSpare, .unwritableFollower, .slowLeader] {
            #expect(try handOvers(despite: obstacle, voters: 5).first == 31)
        }
        #expect(try handOvers(despite: .slowSuccessor, voters: 5) == [])
    }

    @Test func `a follower keeps its backoff under a leader that has restarted`() {
        let now = Instant(milliseconds: 5)
        var (leader, follower) = (HandOverBackoff(), HandOverBackoff())
        for _ in 0..<2 { leader.noteAttempt(unit: 10, at: now) }
        follower.merge(leader.message(naming: [], at: now), at: now)
        follower.merge(HandOverBackoff().message(naming: [], at: now), at: now)
        #expect(follower.milliseconds(after: now) == 60)
    }

    @Test func `priorities are equal however they are written`() {
        #expect(LeaderPriorities("2:7, 3:0 ,1 : 10")?.description == "1:10,2:7")
        for text in ["1", "1:", "1:2:3", "1:2,1:3", "a:1", "1:-1", "1:2 2:3", "1:9999999999"] {
            #expect(LeaderPriorities(text) == nil, "\(text)")
        }
    }
}
