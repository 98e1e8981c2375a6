import AviaryWire
import TestSupport
import Testing

@testable import Zab

@Suite(.unit)
struct FastLeaderElectionTests {
    private let servers = (1...3).map { ServerID(Int64($0)) }
    private let start = Instant(milliseconds: 0)

    private func settings(_ id: Int64, isObserver: Bool = false) -> QuorumSettings {
        QuorumSettings(
            server: ServerID(id),
            ensemble: EnsembleConfiguration(
                voters: servers, observers: isObserver ? [ServerID(id)] : []))
    }

    private func heard(
        _ state: Notification.State = .looking, leader: Int64, zxid: Int64 = 0, round: Int64 = 1,
        epoch: Int64 = 0
    ) -> Notification {
        Notification(
            state: state, leader: ServerID(leader), zxid: Zxid(zxid), electionEpoch: round,
            peerEpoch: epoch, configuration: EnsembleConfiguration(voters: servers).text)
    }

    /// Server 2 of three, which has begun to look, and its effects since.
    private func looking(
        _ settings: QuorumSettings? = nil, zxid: Int64 = 0, epoch: Int64 = 0
    ) -> ElectionBench {
        var bench = ElectionBench(settings ?? self.settings(2))
        bench.election.start(
            lastZxid: Zxid(zxid), currentEpoch: epoch, at: start, into: &bench.effects)
        return bench
    }

    @Test func `a server begins with a vote for itself`() {
        let bench = looking(zxid: 5, epoch: 3)
        let vote = heard(leader: 2, zxid: 5, epoch: 3)
        #expect(bench.effects == [.send(vote, to: servers[0]), .send(vote, to: servers[2])])
        #expect(bench.election.deadline == Instant(milliseconds: 200))
    }

    @Test func `a server withdraws its vote for a candidate that follows another server`() {
        var bench = looking()
        bench.receive(heard(leader: 3), from: 3)
        bench.receive(heard(.following, leader: 1), from: 3, at: 1)
        bench.step(.deadlinePassed, at: 200)
        #expect(bench.election.state == .looking)
        #expect(bench.election.vote.leader == ServerID(2))
    }

    @Test func `a vote is sent again at growing intervals, up to a limit`() {
        var bench = looking()
        var times: [Int64] = []
        while let deadline = bench.election.deadline, deadline.milliseconds < 400_000 {
            bench.effects.removeAll()
            bench.step(.deadlinePassed, at: deadline.milliseconds)
            #expect(bench.effects.count == 2)
            times.append(deadline.milliseconds)
        }
        let gaps = zip(times.dropFirst(), times).map { $0 - $1 }
        #expect(gaps.first == 400)
        #expect(Set(gaps.dropFirst()) == [500], "a third of leaderTimeout")
    }

    /// Who begins to look last has missed the others' votes: with two left of three, that is a wait of
    /// an interval whenever the better one was first.
    @Test func `a worse vote of this round is answered at once, an equal or better one is not`() {
        var bench = looking(zxid: 5)
        bench.effects.removeAll()
        bench.receive(heard(leader: 1, zxid: 4), from: 1)
        #expect(bench.effects == [.send(heard(leader: 2, zxid: 5), to: servers[0])])
        bench.effects.removeAll()
        bench.receive(heard(leader: 2, zxid: 5), from: 1, at: 10)
        #expect(!bench.effects.contains { if case .send = $0 { true } else { false } })
    }

    /// Else a server that missed this vote, and asks more often than this one repeats it, would
    /// never learn of it.
    @Test func `receiving a vote does not postpone the next retransmission`() {
        var bench = looking()
        bench.receive(heard(leader: 1), from: 1, at: 150)
        bench.effects.removeAll()
        bench.step(.deadlinePassed, at: 200)
        #expect(bench.effects.count == 2)
    }

    @Test(arguments: [
        (Vote(leader: ServerID(1), zxid: .zero, peerEpoch: 1), true),
        (Vote(leader: ServerID(1), zxid: Zxid(1), peerEpoch: 0), true),
        (Vote(leader: ServerID(3), zxid: .zero, peerEpoch: 0), true),
        (Vote(leader: ServerID(1), zxid: .zero, peerEpoch: 0), false),
        (Vote(leader: ServerID(3), zxid: Zxid(9), peerEpoch: -1), false),
        (Vote(leader: ServerID(3), zxid: Zxid(-1), peerEpoch: 0), false),
    ])
    func `votes are ranked by epoch, then zxid, then server id`(vote: Vote, isBetter: Bool) {
        let own = Vote(leader: ServerID(2), zxid: .zero, peerEpoch: 0)
        let verifier = QuorumVerifier(majorityOf: servers)
        #expect(vote.isBetter(than: own, in: verifier) == isBetter)
        #expect(!own.isBetter(than: own, in: verifier))
    }

    @Test func `a better vote is adopted and broadcast`() {
        var bench = looking()
        bench.receive(heard(leader: 3, zxid: 4), from: 3)
        let vote = heard(leader: 3, zxid: 4)
        #expect(bench.effects == [.send(vote, to: servers[0]), .send(vote, to: servers[2])])
    }

    @Test func `a majority decides if no better vote arrives within finalizeWait`() {
        var bench = looking()
        bench.receive(heard(leader: 3), from: 3, at: 10)
        bench.effects.removeAll()
        #expect(bench.election.deadline == Instant(milliseconds: 210))
        bench.step(.deadlinePassed, at: 209)
        #expect(bench.effects.isEmpty)
        bench.step(.deadlinePassed, at: 210)
        #expect(bench.effects == [.decided(bench.election.vote)])
        #expect(bench.election.vote.leader == ServerID(3))
        #expect(bench.election.state == .following)
        #expect(bench.election.deadline == nil)
    }

    @Test func `a better vote during finalizeWait changes the result`() {
        var bench = looking()
        bench.receive(heard(leader: 2), from: 1, at: 10)
        bench.receive(heard(leader: 3), from: 3, at: 100)
        bench.effects.removeAll()
        bench.step(.deadlinePassed, at: 300)
        #expect(bench.effects == [.decided(bench.election.vote)])
        #expect(bench.election.vote.leader == ServerID(3))
    }

    @Test func `a unanimous vote decides without waiting`() {
        var bench = looking()
        bench.receive(heard(leader: 3), from: 3, at: 10)
        bench.effects.removeAll()
        bench.receive(heard(leader: 3), from: 1, at: 11)
        #expect(bench.effects == [.decided(bench.election.vote)])
    }

    @Test func `a majority does not wait for an unreachable voter`() {
        var bench = looking()
        bench.step(.lost(servers[0]), at: 1)
        bench.receive(heard(leader: 3), from: 3, at: 10)
        #expect(bench.effects.last == .decided(bench.election.vote))
        #expect(bench.election.vote.leader == ServerID(3))
    }

    @Test func `losing the last undecided voter ends finalizeWait early`() {
        var bench = looking()
        bench.receive(heard(leader: 3), from: 3, at: 10)
        bench.effects.removeAll()
        bench.step(.lost(servers[0]), at: 20)
        #expect(bench.effects == [.decided(bench.election.vote)])
    }

    @Test func `a majority waits for a voter that has reconnected`() {
        var bench = looking()
        bench.step(.lost(servers[0]), at: 1)
        bench.step(.found(servers[0]), at: 2)
        bench.effects.removeAll()
        bench.receive(heard(leader: 3), from: 3, at: 10)
        #expect(bench.election.state == .looking)
        bench.step(.deadlinePassed, at: 210)
        #expect(bench.effects.last == .decided(bench.election.vote))
    }

    @Test func `H.37: a vote from an earlier round is answered but not counted`() {
        var bench = looking()
        bench.receive(heard(leader: 3, round: 5), from: 3)
        bench.effects.removeAll()
        bench.receive(heard(leader: 1, zxid: 99, round: 4), from: 1)
        #expect(bench.effects == [.send(heard(leader: 3, round: 5), to: servers[0])])
        #expect(bench.election.vote.leader == ServerID(3))
    }

    @Test func `H.37: a vote from a later round restarts the election in that round`() {
        var bench = looking(zxid: 7)
        bench.receive(heard(leader: 3, zxid: 6), from: 3)
        bench.effects.removeAll()
        bench.receive(heard(leader: 1, zxid: 5, round: 2), from: 1)
        #expect(bench.election.round == 2)
        let own = heard(leader: 2, zxid: 7, round: 2)
        #expect(bench.effects == [.send(own, to: servers[0]), .send(own, to: servers[2])])
    }

    @Test func `servers without a database do not vote for themselves or each other`() {
        var bench = looking(zxid: -1)
        bench.effects.removeAll()
        bench.receive(heard(leader: 3, zxid: 4), from: 3)
        #expect(bench.effects.isEmpty)
        var other = looking()
        other.receive(heard(leader: 3, zxid: -1, epoch: 1), from: 3)
        #expect(other.election.vote.leader == ServerID(2))
    }

    /// Guards the leader check: followers that have not noticed a leader's death elect nobody.
    @Test func `H.37: a server joins a leader only after the leader itself confirms its role`() {
        var bench = looking()
        bench.receive(heard(.following, leader: 3, round: 7, epoch: 2), from: 1)
        bench.effects.removeAll()
        #expect(bench.election.state == .looking)
        bench.receive(heard(.leading, leader: 3, round: 7, epoch: 2), from: 3)
        #expect(
            bench.effects == [.decided(Vote(leader: ServerID(3), zxid: .zero, peerEpoch: 2))])
        #expect(bench.election.round == 7)
        #expect(bench.election.state == .following)
    }

    @Test func `a leader that has since begun to look is not joined`() {
        var bench = looking()
        bench.receive(heard(.leading, leader: 3, round: 7, epoch: 2), from: 3)
        bench.receive(heard(leader: 3, round: 8, epoch: 2), from: 3)
        bench.receive(heard(.following, leader: 3, round: 7, epoch: 2), from: 1)
        #expect(bench.election.state == .looking)
        #expect(bench.election.round == 8)
    }

    @Test func `a dead leader is not joined`() {
        var bench = looking()
        bench.receive(heard(.following, leader: 3, round: 1), from: 1)
        bench.receive(heard(.following, leader: 3, round: 1), from: 2)
        #expect(bench.election.state == .looking)
    }

    /// Zxid and round of the election differ among those that joined at different times.
    @Test func `votes for an established leader must match only in leader and epoch`() {
        var bench = looking()
        bench.receive(heard(.following, leader: 3, zxid: 4, round: 6, epoch: 2), from: 1)
        bench.receive(heard(.leading, leader: 3, zxid: 9, round: 7, epoch: 2), from: 3)
        #expect(bench.election.state == .following)
        var other = looking()
        other.receive(heard(.following, leader: 3, zxid: 4, round: 6, epoch: 1), from: 1)
        other.receive(heard(.leading, leader: 3, zxid: 4, round: 6, epoch: 2), from: 3)
        #expect(other.election.state == .looking)
    }

    @Test func `a server that others follow leads only if their votes are from its round`() {
        var bench = looking()
        bench.receive(heard(.following, leader: 2, round: 9), from: 1)
        bench.receive(heard(.following, leader: 2, round: 9), from: 3)
        #expect(bench.election.state == .looking)
        bench.receive(heard(.following, leader: 2, round: 1), from: 1)
        bench.receive(heard(.following, leader: 2, round: 1), from: 3)
        #expect(bench.election.state == .leading)
    }

    @Test func `H.38: a decided server answers only looking ones, with the confirmed epoch`() {
        var bench = looking()
        bench.receive(heard(leader: 3), from: 3)
        bench.step(.deadlinePassed, at: 1000)
        bench.election.confirm(epoch: 4, into: &bench.effects)
        bench.effects.removeAll()
        bench.receive(heard(leader: 1, round: 3), from: 1)
        let answer = heard(.following, leader: 3, epoch: 4)
        #expect(bench.effects == [.send(answer, to: servers[0])])
        bench.effects.removeAll()
        for state in [Notification.State.following, .leading, .observing] {
            bench.receive(heard(state, leader: 1, round: 3), from: 1)
        }
        #expect(bench.effects.isEmpty)
    }

    @Test func `H.36: a non-voter's votes are not counted, and replies are rate-limited`() {
        var bench = looking()
        bench.effects.removeAll()
        for time in [0, 1, 150, 260] as [Int64] {
            bench.receive(heard(leader: 3, zxid: 9), from: 9, at: time)
        }
        let answer = heard(leader: 2)
        #expect(
            bench.effects
                == [FastLeaderElection.Effect](
                    repeating: .send(answer, to: ServerID(9)), count: 2))
        #expect(bench.election.vote.leader == ServerID(2))
    }

    /// Two members that a reconfiguration has demoted would answer each other forever.
    @Test func `a non-voter that has a leader gets no answer`() {
        var bench = looking()
        bench.receive(heard(leader: 3), from: 3)
        bench.step(.deadlinePassed, at: 1000)
        bench.effects.removeAll()
        bench.receive(heard(.observing, leader: 3), from: 9)
        #expect(bench.effects.isEmpty)
        bench.receive(heard(leader: 3), from: 9)
        #expect(bench.effects == [.send(heard(.following, leader: 3), to: ServerID(9))])
    }

    @Test func `a vote for a non-voter is ignored`() {
        var bench = looking()
        bench.receive(heard(leader: 9, zxid: 9), from: 3)
        #expect(bench.election.vote.leader == ServerID(2))
    }

    @Test func `an observer adopts the voters' choice and does not count itself`() {
        var bench = looking(settings(9, isObserver: true))
        #expect(bench.election.vote == .nobody)
        bench.receive(heard(leader: 3), from: 3)
        #expect(bench.election.vote.leader == ServerID(3))
        bench.receive(heard(.leading, leader: 3), from: 3)
        bench.step(.deadlinePassed, at: 5000)
        #expect(bench.election.state == .looking)
        bench.receive(heard(.following, leader: 3), from: 1, at: 5000)
        #expect(bench.election.state == .observing)
    }

    @Test(arguments: [false, true])
    func `an observer does not decide on votes that may still change`(isWinnerUnreachable: Bool) {
        var bench = looking(settings(9, isObserver: true))
        if isWinnerUnreachable { bench.step(.lost(servers[2]), at: 0) }
        bench.receive(heard(leader: 2), from: 1)
        bench.receive(heard(leader: 2), from: 2)
        bench.step(.deadlinePassed, at: 200)
        #expect(bench.election.state == .looking)
        bench.receive(heard(.following, leader: 3), from: 2, at: 201)
        bench.receive(heard(.leading, leader: 3), from: 3, at: 201)
        #expect(bench.election.state == .observing)
        #expect(bench.election.vote.leader == ServerID(3))
    }

    @Test func `a voter that begins to serve tells the non-voters that asked during the election`()
    {
        var bench = looking()
        bench.receive(heard(leader: 1), from: 8, at: 1)
        bench.receive(heard(leader: 1), from: 9, at: 400)
        bench.receive(heard(leader: 3), from: 1, at: 401)
        bench.receive(heard(leader: 3), from: 3, at: 401)
        bench.effects.removeAll()
        bench.election.confirm(epoch: 4, into: &bench.effects)
        let result = heard(.following, leader: 3, epoch: 4)
        #expect(bench.effects == [.send(result, to: ServerID(8)), .send(result, to: ServerID(9))])
    }

    @Test func `a server with zero weight is not elected`() {
        let group = QuorumVerifier.Group(
            servers.map { .init($0, weight: $0 == ServerID(3) ? 0 : 1) })
        let verifier = QuorumVerifier(groups: [group])
        let three = Vote(leader: ServerID(3), zxid: Zxid(9), peerEpoch: 9)
        #expect(!three.isBetter(than: .nobody, in: verifier))
    }

    @Test func `a lone voter elects itself without sending a vote`() {
        var bench = ElectionBench(
            QuorumSettings(
                server: ServerID(1), ensemble: EnsembleConfiguration(voters: [ServerID(1)])))
        bench.election.start(
            lastZxid: .zero, currentEpoch: 0, at: start, into: &bench.effects)
        bench.step(.deadlinePassed, at: 200)
        #expect(bench.effects == [.decided(bench.election.vote)])
        #expect(bench.election.state == .leading)
    }
}

/// One server's election, and what it asked for.
struct ElectionBench {
    var election: FastLeaderElection
    var effects: [FastLeaderElection.Effect] = []

    init(_ settings: QuorumSettings) {
        election = FastLeaderElection(settings)
    }

    mutating func step(_ event: FastLeaderElection.Event, at time: Int64) {
        election.step(event, at: Instant(milliseconds: time), into: &effects)
    }

    mutating func receive(_ heard: Notification, from sender: Int64, at time: Int64 = 0) {
        if time == 0 && sender != 9 { effects.removeAll() }
        step(.received(heard, from: ServerID(sender)), at: time)
    }
}
