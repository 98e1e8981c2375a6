import AviaryWire

@testable import Zab

/// Members of a history that began in epoch 5, and has transactions up to 5:7 unless a test says otherwise.
extension LogSummary {
    static let ownID = HistoryID(value: 55, epoch: 5)

    static func complete(
        upTo last: Zxid = zxid(5, 7), id: HistoryID? = ownID, incarnation: UInt64 = 1
    ) -> LogSummary {
        var summary = LogSummary(last: last, committed: Zxid(epoch: Int64(last.epoch)))
        summary.lineage.enter(Int64(last.epoch), nonce: id?.value ?? 55, after: .zero)
        summary.history = id
        summary.leaderTimeout = 500
        summary.status = Status(.complete, isNew: false, incarnation: incarnation)
        return summary
    }

    static func without(_ standing: Standing, isNew: Bool) -> LogSummary {
        var summary = LogSummary(last: .zero, committed: .zero)
        summary.leaderTimeout = 500
        summary.status = Status(standing, isNew: isNew, incarnation: 2)
        return summary
    }

    /// This log, as a complete Aviary member reports it.
    func sent(leaderTimeout: Int64 = 1500) -> LogSummary {
        var summary = self
        summary.leaderTimeout = leaderTimeout
        summary.status = Status(.complete, isNew: !hasData, incarnation: 1)
        return summary
    }

    static let empty = without(.recovering, isNew: true)
    static let damaged = without(.damaged, isNew: false)
    static let foreign = complete(upTo: zxid(9, 4), id: HistoryID(value: 99, epoch: 9))
}

extension PeerBench {
    /// What the clock gives a started member.
    static let clockEpoch = Zxid.epochByClock(atMilliseconds: wallClock)
    private static let wallClock: Int64 = 1_800_000_000_000

    /// A started member whose disk has this.
    init(
        _ id: Int64, of voters: Int64 = 3, with summary: LogSummary,
        _ condition: DataCondition? = nil, _ change: (inout QuorumSettings) -> Void = { _ in }
    ) {
        var recovered = QuorumPeer.Recovered(lastZxid: summary.last)
        recovered.currentEpoch = summary.lineage.epochs.last?.number ?? 0
        recovered.acceptedEpoch = recovered.currentEpoch
        (recovered.summary, recovered.history) = (summary, summary.history)
        recovered.lostVoters = summary.lostVoters
        if !summary.leaderVoters.isEmpty {
            recovered.leaderList = QuorumVerifier(majorityOf: summary.leaderVoters)
        }
        recovered.condition =
            condition ?? (summary.standing == .complete ? .complete : .recovering(hadData: false))
        self.init(id, recovered: recovered) {
            $0.ensemble = EnsembleConfiguration(voters: (1...voters).map { ServerID($0) })
            $0.wallClockOffset = Self.wallClock
            change(&$0)
        }
        step(.started)
    }

    /// A server with `own` votes for a candidate with `log`; by default for itself, or it abstains.
    mutating func hear(
        _ sender: Int64, _ own: LogSummary, for candidate: (id: Int64, log: LogSummary)? = nil,
        _ state: Notification.State = .looking, members: EnsembleConfiguration? = nil,
        round: Int64 = 1
    ) {
        let log = candidate?.log ?? own
        let abstains = candidate == nil && own.standing != .complete
        let vote = Notification(
            state: state, leader: ServerID(candidate?.id ?? sender),
            zxid: abstains ? .none : log.last,
            electionEpoch: round, peerEpoch: log.lineage.epochs.last?.number ?? 0,
            configuration: members?.text, summary: own)
        step(.vote(vote, from: ServerID(sender)))
    }

    /// Has these voters elect this server.
    mutating func win(as id: Int64, with voters: [Int64: LogSummary]) {
        for (voter, summary) in voters.sorted(by: { $0.key < $1.key }) {
            hear(voter, summary, for: (id, peer.summary))
        }
        _ = pass(200)
    }

    /// A learner connects, by default over the link with its own number.
    mutating func introduce(_ server: Int64, _ summary: LogSummary?, link: UInt64? = nil) {
        let link = link ?? UInt64(server)
        step(.learnerConnected(LinkID(link)))
        let info = LearnerInfo(
            server: ServerID(server), configurationVersion: .zero, summary: summary)
        let accepted = Zxid(epoch: summary?.lineage.epochs.last?.number ?? 0)
        _ = fromLearner(.followerInfo(info, accepted: accepted), link: link)
    }

    mutating func promise(link: UInt64, _ summary: LogSummary = .complete()) {
        let last = summary.standing == .complete ? summary.last : .beforeAll
        let epoch = Int32(summary.lineage.epochs.last?.number ?? 0)
        _ = fromLearner(.ackEpoch(lastZxid: last, currentEpoch: epoch), link: link)
    }

    mutating func answerPing(_ round: Int64, link: UInt64) {
        _ = fromLearner(.ping(Zxid(round: round), touched: []), link: link)
    }

    /// Server 3 serves in epoch 6, with server 2.
    static func serving(_ change: (inout QuorumSettings) -> Void = { _ in }) -> PeerBench {
        var bench = PeerBench(3, with: .complete(), nil, change)
        bench.win(as: 3, with: [2: .complete()])
        bench.introduce(2, .complete())
        bench.step(.epochsSaved)
        bench.promise(link: 2)
        bench.step(.epochsSaved)
        _ = bench.fromLearner(.ack(zxid(6, 0)), link: 2)
        return bench
    }

    // MARK: What the last step ordered

    var invited: [UInt64] {
        effects.compactMap {
            if case .sendToLearner(.leaderInfo, let link) = $0 { link.rawValue } else { nil }
        }
    }

    /// The last vote that it sent.
    var vote: Vote? {
        ordered.lazy.compactMap { if case .vote(let vote, _) = $0 { Vote(vote) } else { nil } }.last
    }

    var savedEpochs: (accepted: Int64, current: Int64)? {
        for case .saveEpochs(let accepted, let current) in ordered { return (accepted, current) }
        return nil
    }

    /// Whether it has stored the lineage of a new epoch, which ends the stage of inviting.
    var savedSummary: LogSummary? {
        for case .saveSummary(let summary) in ordered { return summary }
        return nil
    }

    var reports: [QuorumPeer.Report] {
        ordered.compactMap { if case .report(let report) = $0 { report } else { nil } }
    }
}

func servers(_ ids: Int64...) -> [ServerID] { ids.map { ServerID($0) } }
