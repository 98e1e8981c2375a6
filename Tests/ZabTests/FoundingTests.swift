import AviaryWire
import TestSupport
import Testing

@testable import Zab

/// Ensembles that begin, history ids, and what a leader does about voters that are absent or there twice.
@Suite(.unit)
struct FoundingTests {
    private let candidate = Vote(leader: ServerID(3), zxid: .zero, peerEpoch: 0)

    @Test func `all voters bootstrap an ensemble at once, in epoch 1 and with a history id`() {
        var bench = PeerBench(3, with: .empty) {
            $0.bootstrap = BootstrapPolicy(partners: .allVoters)
        }
        bench.hear(1, .empty)
        #expect(bench.vote != candidate)
        bench.hear(2, .empty)
        #expect(bench.vote == candidate)
        bench.win(as: 3, with: [1: .empty, 2: .empty])
        bench.introduce(1, .empty)
        bench.introduce(2, .empty)
        #expect(bench.savedEpochs?.accepted == 1 && bench.reports == [])
        bench.step(.epochsSaved)
        for link in [1, 2] as [UInt64] { bench.promise(link: link, .empty) }
        #expect(bench.savedSummary?.history?.epoch == 1)
    }

    /// The absent voter may have data of any epoch, and clients that have seen it.
    @Test func `a majority bootstraps after a short wait, regardless of initLimit`() {
        var bench = PeerBench(3, with: .empty) { $0.initLimit = 30_000 }
        bench.hear(1, .empty)
        _ = bench.pass(9800)
        #expect(bench.vote?.zxid == Zxid.none)
        #expect(
            bench.peer.waiting
                == .founding(absent: servers(2), until: Instant(milliseconds: 10_000)))
        _ = bench.pass(200)
        #expect(bench.vote == candidate)
        bench.win(as: 3, with: [1: .empty])
        bench.introduce(1, .empty)
        #expect(bench.savedEpochs?.accepted == PeerBench.clockEpoch)
        #expect(bench.reports == [.foundedWithout(servers(2))])
    }

    @Test(
        arguments: [
            (nil, nil, .allVoters), (true, 500, .allVoters),
            (false, nil, .quorum(afterMilliseconds: nil)),
            (nil, 500, .quorum(afterMilliseconds: 500)),
        ] as [(Bool?, Int64?, BootstrapPolicy.Partners)])
    func `a first start waits for all voters, unless a key says otherwise`(
        foundWithAllVoters: Bool?, foundingWait: Int64?, partners: BootstrapPolicy.Partners
    ) {
        var settings = BootstrapPolicy.Settings()
        settings.foundWithAllVoters = foundWithAllVoters
        settings.foundingWait = foundingWait
        #expect(BootstrapPolicy(settings).partners == partners)
    }

    enum Obstacle: CaseIterable {
        case allVoters, joinOnly, setAside, dataWasSeen
    }

    @Test(arguments: Obstacle.allCases)
    func `a majority does not bootstrap if a setting or a trace of data forbids it`(
        obstacle: Obstacle
    ) {
        var bench = PeerBench(3, with: .empty, .recovering(hadData: obstacle == .setAside)) {
            var settings = BootstrapPolicy.Settings()
            settings.foundWithAllVoters = obstacle == .allVoters
            settings.joinOnly = obstacle == .joinOnly
            $0.bootstrap = BootstrapPolicy(settings)
        }
        if obstacle == .dataWasSeen {
            bench.hear(2, .complete())
            bench.step(.voterLost(ServerID(2)))
        }
        bench.hear(1, .empty)
        _ = bench.pass(1_000_000)
        #expect(bench.vote?.zxid == Zxid.none && bench.peer.waiting != nil)
    }

    @Test func `voters with joinOnly back a candidate with data, and no other`() {
        var bench = PeerBench(3, with: .empty) { $0.bootstrap = BootstrapPolicy(partners: .nobody) }
        bench.hear(1, .empty)
        bench.hear(2, .empty)
        #expect(bench.vote != candidate && bench.peer.waiting == .ensembleToJoin(absent: []))
        bench.hear(1, .complete())
        #expect(bench.vote?.leader == ServerID(1))
    }

    /// Server 1 has `joinOnly`, and joins once it hears that the others have a leader.
    @Test func `a bootstrapping leader waits for a voter that abstains`() {
        var bench = PeerBench(3, with: .empty) {
            $0.bootstrap = BootstrapPolicy(partners: .allVoters)
        }
        bench.hear(1, .empty)
        bench.win(as: 3, with: [2: .empty])
        bench.hear(1, .empty)
        #expect(bench.peer.lastStepDownReason == nil)
        bench.introduce(2, .empty)
        bench.introduce(1, .empty)
        #expect(bench.invited == [2, 1])
    }

    /// Server 3 had entered the first epoch, and server 1 had not, when the power failed.
    @Test func `an interrupted bootstrap resumes`() {
        var entered = LogSummary.complete(upTo: zxid(5, 0))
        (entered.last, entered.committed) = (.zero, .zero)
        var bench = PeerBench(3, with: entered)
        #expect(bench.peer.summary.isNew)
        _ = bench.pass(1000)
        bench.win(as: 3, with: [1: .empty])
        bench.introduce(1, .empty)
        #expect(bench.invited == [1])
        // Server 2 may have served in the first epoch, and must be able to join.
        bench.step(.epochsSaved)
        bench.promise(link: 1, .empty)
        #expect(bench.savedSummary?.lineage.contains(5) == true)
    }

    /// Server 2 led the first epoch and logged a proposal. Server 1 had entered that epoch, and server 3 had not.
    @Test func `a bootstrapping leader continues the history that a learner had entered`() throws {
        let former = LogSummary.complete(upTo: zxid(5, 1))
        var entered = former
        (entered.last, entered.committed) = (.zero, .zero)
        entered.status?.isNew = true
        var bench = PeerBench(3, with: .empty)
        _ = bench.pass(10_000)
        bench.hear(1, entered, for: (1, .empty))
        bench.win(as: 3, with: [1: entered])
        bench.introduce(1, entered)
        bench.step(.epochsSaved)
        _ = bench.fromLearner(.ackEpoch(lastZxid: .zero, currentEpoch: 0), link: 1)
        let saved = bench.savedSummary
        let founded = try #require(saved)
        #expect(founded.history == former.history && founded.covers(former))
    }

    @Test func `an empty voter records once that it has seen a server with data`() {
        var bench = PeerBench(3, with: .empty)
        bench.hear(1, .empty)
        #expect(!bench.ordered.contains(.noteEnsembleExists) && bench.peer.summary.isNew)
        bench.hear(2, .complete())
        #expect(bench.ordered.contains(.noteEnsembleExists) && !bench.peer.summary.isNew)
        bench.hear(2, .complete())
        #expect(!bench.ordered.contains(.noteEnsembleExists))
    }

    /// It has served in an epoch without transactions, and the others have lost their disks.
    @Test func `a voter without weight backs a candidate that ranks below it`() {
        var served = LogSummary.complete(upTo: zxid(5, 0))
        served.last = .zero
        var bench = PeerBench(3, with: served) {
            $0.ensemble = EnsembleConfiguration(
                voters: servers(1, 2, 3), groups: [.init(id: 1, servers: servers(1, 2, 3))],
                weights: [ServerID(3): 0])
        }
        bench.hear(2, .empty, for: (2, .empty))
        #expect(bench.vote?.leader == ServerID(2))
    }

    @Test func `an empty voter that is declared new votes at once`() {
        var bench = PeerBench(3)
        bench.step(.started)
        #expect(bench.vote == candidate)
    }

    @Test func `an empty voter waits for the others even if its own weight is a quorum`() {
        var bench = PeerBench(1, with: .empty) {
            $0.ensemble = EnsembleConfiguration(
                voters: servers(1, 2, 3), groups: [.init(id: 1, servers: servers(1, 2, 3))],
                weights: [ServerID(1): 3])
        }
        #expect(bench.pass(200) == [])
        bench.hear(3, .complete())
        bench.hear(2, .complete(), for: (3, .complete()))
        #expect(bench.effects.contains(.connect(to: ServerID(3), LinkID(1))))
    }

    @Test func `an empty voter abstains again when it loses the only voter with data`() {
        var bench = PeerBench(1, of: 5, with: .empty)
        for server in 2...4 as ClosedRange<Int64> { bench.hear(server, .empty) }
        bench.hear(5, .complete())
        #expect(bench.vote?.leader == ServerID(5))
        bench.step(.voterLost(ServerID(5)))
        #expect(bench.vote?.zxid == Zxid.none)
    }

    // MARK: History ids

    @Test(
        arguments: [(LogSummary.complete(), 5), (.complete(id: nil), 6), (nil, nil)]
            as [(LogSummary?, Int64?)])
    func `a leader takes a learner's id, or draws one unless its quorum is Apache's`(
        learner: LogSummary?, epochOfID: Int64?
    ) {
        var bench = PeerBench(3, with: .complete(id: nil))
        bench.win(as: 3, with: [1: .complete(id: nil)])
        bench.introduce(1, learner)
        bench.step(.epochsSaved)
        bench.promise(link: 1)
        #expect(bench.savedSummary != nil && bench.savedSummary?.history?.epoch == epochOfID)
    }

    @Test func `an id that no transaction has confirmed conflicts with none`() {
        var tentative = LogSummary.complete()
        tentative.history = HistoryID(value: 66, epoch: 6)
        #expect(!tentative.conflicts(with: .complete()))
    }

    /// The leader's log was rolled back to 5:3 after it had begun epoch 6 with all of epoch 5.
    @Test func `an epoch ends where the earliest of the later ones begins`() {
        var leader = LogSummary.complete()
        leader.lineage.enter(6, nonce: 66, after: zxid(5, 7))
        leader.lineage.enter(7, nonce: 77, after: zxid(5, 3))
        (leader.last, leader.committed) = (zxid(7, 9), zxid(7, 9))
        var member = LogSummary.complete()
        member.committed = zxid(5, 3)
        #expect(leader.covers(member))
        member.committed = zxid(5, 4)
        #expect(!leader.covers(member))
    }

    // MARK: Absent and duplicate voters

    @Test func `a leader sends its vote to a voter that is absent`() {
        var bench = PeerBench.serving()
        var contacted: [ServerID] = []
        for _ in 0..<12 {
            _ = bench.fromLearner(.ping(zxid(6, 0), touched: []), link: 2)
            _ = bench.pass(100)
            for case .vote(let vote, let server) in bench.ordered where vote.state == .leading {
                contacted.append(server)
            }
        }
        #expect(contacted == servers(1, 1))
    }

    @Test func `a leader reports two servers with one id once, and a restart never`() {
        var bench = PeerBench.serving()
        var duplicates: [Int] = []
        for (step, incarnation) in ([7, 8, 9, 8, 9, 8] as [UInt64]).enumerated() {
            bench.introduce(1, .complete(incarnation: incarnation), link: UInt64(10 + step))
            bench.promise(link: UInt64(10 + step))
            if bench.reports.contains(.duplicateID(ServerID(1))) { duplicates.append(step) }
        }
        #expect(duplicates == [3])
    }

    @Test func `an introduction that arrives after its process has ended is no second server`() {
        var bench = PeerBench.serving()
        for (step, incarnation) in ([8, 7, 8] as [UInt64]).enumerated() {
            bench.introduce(1, .complete(incarnation: incarnation), link: UInt64(10 + step))
            #expect(!bench.reports.contains(.duplicateID(ServerID(1))))
            if incarnation == 8 { bench.promise(link: UInt64(10 + step)) }
            #expect(!bench.reports.contains(.duplicateID(ServerID(1))))
        }
    }

    /// Server 3 has stood in this round, and has since restarted as a voter that may not lead.
    @Test func `voters give up a candidate that votes for a worse one`() {
        var bench = PeerBench(1, of: 5, with: .complete())
        bench.hear(3, .complete())
        #expect(bench.vote?.leader == ServerID(3))

        bench.hear(3, .complete(), for: (2, .complete()))
        #expect(bench.vote?.leader == ServerID(1))
    }

    /// They were recovering when they last voted, in the election that founded the ensemble.
    @Test func `votes from an earlier election do not mark their senders as recovering`() {
        var peers = KnownPeers()
        let vote = Notification(
            state: .looking, leader: ServerID(2), zxid: .none, electionEpoch: 1, peerEpoch: 0,
            configuration: nil, summary: .empty)
        peers.record(vote, from: ServerID(2))
        let basis = { (peers: KnownPeers) in
            peers.attendance(
                of: servers(1, 2), with: .complete(), of: ServerID(1),
                in: Membership(of: ServerID(1), in: .init(voters: servers(1, 2, 3)))
            ).basis(mayFound: false)
        }
        #expect(basis(peers) == nil)
        peers.votes = [:]
        #expect(basis(peers) == .quorum)
    }

    /// After a reconfiguration has named the leader, the first vote opens the first election link to it.
    @Test(arguments: [false, true])
    func `a failed leader gets no vote until it has disconnected and returned`(wasLost: Bool) {
        var bench = PeerBench(1, with: .complete())
        bench.hear(3, .complete())
        _ = bench.pass(200)
        bench.step(.leaderConnected(LinkID(1)))
        _ = bench.pass(600)
        if wasLost { bench.step(.voterLost(ServerID(3))) }
        bench.step(.voterFound(ServerID(3)))
        bench.hear(3, .complete(), round: 2)
        #expect((bench.vote?.leader == ServerID(3)) == wasLost)
    }

    @Test(arguments: [(15, 2), (9000, 0)] as [(Int64, Int64)])
    func `only the first attempts that fail at once are reported as lost races`(
        spent: Int64, races: Int64
    ) {
        var bench = PeerBench(1, with: .complete())
        bench.step(.voterLost(ServerID(2)))
        for round: Int64 in 1...3 {
            bench.hear(3, .complete(), round: round)
            bench.step(.leaderConnected(LinkID(UInt64(round))))
            bench.time += spent
            bench.step(.leaderLost(LinkID(UInt64(round))))
            #expect(bench.reports == [.steppedDown(round <= races ? .lostRace : .leaderLost)])
        }
    }

    @Test(arguments: [0, 40, 100] as [Int64])
    func `the time spent on a failed attempt counts towards the backoff`(spent: Int64) {
        var bench = PeerBench(1, with: .complete())
        bench.step(.voterLost(ServerID(2)))
        for round: Int64 in 1...3 {
            bench.hear(3, .complete(), round: round)
            bench.step(.leaderConnected(LinkID(UInt64(round))))
            bench.time += spent
            bench.step(.leaderLost(LinkID(UInt64(round))))
        }
        bench.hear(3, .complete(), round: 4)
        let connect = QuorumPeer.Effect.connect(to: ServerID(3), LinkID(4))
        let waited = (0...200).first { _ in
            defer { _ = bench.pass(1) }
            return bench.effects.contains(connect)
        }
        #expect(waited == 100 - Int(spent))
    }

    // MARK: Candidates whose disk has changed

    @Test func `a voter gives up its vote for one that comes back with another disk`() {
        var bench = PeerBench(1, of: 5, with: .complete())
        bench.hear(5, .complete())
        #expect(bench.vote?.leader == ServerID(5))
        bench.hear(5, .foreign)
        #expect(
            bench.ordered.contains {
                if case .vote(let vote, _) = $0 { vote.electionEpoch == 2 } else { false }
            })
        #expect(bench.vote?.leader == ServerID(1))
    }

    @Test func `a voter whose weight is a quorum leads once its candidate turns out to conflict`() {
        var bench = PeerBench(1, with: .complete()) {
            $0.ensemble = EnsembleConfiguration(
                voters: servers(1, 2, 3), groups: [.init(id: 1, servers: servers(1, 2, 3))],
                weights: [ServerID(1): 3])
        }
        bench.hear(3, .empty, for: (2, .foreign))
        bench.hear(2, .foreign)
        #expect(bench.pass(200).contains(.listen))
    }

    @Test func `votes for a log that a server has lost do not make it the leader`() {
        var bench = PeerBench(1)
        bench.step(.started)
        for server in [2, 3] as [Int64] { bench.hear(server, .complete(), for: (1, .complete())) }
        #expect(!bench.pass(200).contains(.listen))
    }
}
