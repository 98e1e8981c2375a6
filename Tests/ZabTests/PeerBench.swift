import AviaryWire
import NIOCore
import TestSupport

@testable import Zab

/// One member of three voters (1, 2 and 3), led by hand through what others and its disk do.
struct PeerBench: ~Copyable {
    /// The compiler checks each field of a noncopyable variable separately, in every test. A reference is one field.
    private final class Storage {
        var peer: QuorumPeer

        init(_ peer: consuming QuorumPeer) { self.peer = peer }
    }

    private let storage: Storage
    var peer: QuorumPeer {
        _read { yield storage.peer }
        _modify { yield &storage.peer }
    }
    /// What the last step has ordered, as a server of ZooKeeper would: nothing about pasts, and no
    /// reports.
    var effects: [QuorumPeer.Effect] = []
    /// All of it.
    var ordered: [QuorumPeer.Effect] = []
    var time: Int64 = 0

    init(
        _ id: Int64, isObserver: Bool = false, recovered: QuorumPeer.Recovered? = nil,
        _ change: (inout QuorumSettings) -> Void = { _ in }
    ) {
        var settings = QuorumSettings(
            server: ServerID(id),
            ensemble: EnsembleConfiguration(
                voters: (1...3).map { ServerID($0) }, observers: isObserver ? [ServerID(id)] : []))
        // Time is simulated, and short ticks keep the numbers in the tests readable.
        settings.tickTime = 100
        // The other rules must also hold at a site that lets a majority bootstrap.
        settings.bootstrap = BootstrapPolicy(partners: .quorum(afterMilliseconds: nil))
        change(&settings)
        storage = Storage(QuorumPeer(settings, recovered ?? QuorumPeer.Recovered(lastZxid: .zero)))
    }

    /// As the leader of its three voters tells it.
    static let configuration = EnsembleConfiguration(voters: (1...3).map { ServerID($0) }).text

    var voters: Set<ServerID> { Set((1...3).map { ServerID($0) }) }

    /// Takes the step and gives what it orders, but for votes.
    @discardableResult
    mutating func step(_ event: QuorumPeer.Event) -> [QuorumPeer.Effect] {
        ordered.removeAll()
        storage.peer.step(event, at: Instant(milliseconds: time), into: &ordered)
        effects = ordered.flatMap(\.byLearner).compactMap(\.known)
        return effects.filter {
            if case .vote = $0 { return false }
            return true
        }
    }

    mutating func pass(_ milliseconds: Int64) -> [QuorumPeer.Effect] {
        time += milliseconds
        return step(.deadlinePassed)
    }

    /// Until it has elected a leader, with one other voter.
    mutating func elect(_ leader: Int64, with voter: Int64, epoch: Int64 = 9) {
        step(.started)
        let vote = Notification(
            state: .looking, leader: ServerID(leader), zxid: Zxid(epoch: epoch),
            electionEpoch: 1, peerEpoch: epoch, configuration: nil)
        step(.vote(vote, from: ServerID(voter)))
        time += 200
        step(.deadlinePassed)
    }

    mutating func fromLeader(_ message: LeaderMessage, link: UInt64 = 1) -> [QuorumPeer.Effect] {
        step(.receivedFromLeader([message], LinkID(link)))
    }

    mutating func fromLearner(_ message: LearnerMessage, link: UInt64) -> [QuorumPeer.Effect] {
        step(.receivedFromLearner([message], LinkID(link)))
    }

    /// A learner that comes, with an accepted epoch of zero.
    mutating func meet(_ server: Int64, link: UInt64, isObserver: Bool = false)
        -> [QuorumPeer.Effect]
    {
        step(.learnerConnected(LinkID(link)))
        let info = LearnerInfo(server: ServerID(server), configurationVersion: .zero)
        return fromLearner(
            isObserver
                ? .observerInfo(info, accepted: .zero) : .followerInfo(info, accepted: .zero),
            link: link)
    }
}

func zxid(_ epoch: Int64, _ counter: Int64) -> Zxid { Zxid(epoch << 32 | counter) }

func proposal(_ zxid: Zxid) -> Proposal {
    Proposal(zxid: zxid, bytes: ByteBuffer(integer: zxid.rawValue))
}

extension LeaderMessage {
    static func proposal(_ proposal: Proposal) -> LeaderMessage {
        .proposal(proposal.zxid, proposal.bytes)
    }
}

extension QuorumPeer.Event {
    static func propose(_ proposal: Proposal) -> Self { .propose(ProposalRun(proposal)) }
}

extension ProposalHistory {
    mutating func append(_ proposal: Proposal) { append(ProposalRun(proposal)) }
}

extension QuorumPeer.Effect {
    static func append(_ proposal: Proposal) -> Self { .append(ProposalRun(proposal)) }

    /// The same as ZooKeeper knows it; nil if it knows nothing like it.
    var known: QuorumPeer.Effect? {
        switch self {
        case .report, .saveSummary, .saveLeaderVoters, .noteCommitted: return nil
        case .vote(var vote, let server):
            vote.summary = nil
            return .vote(vote, to: server)
        case .sendToLeader(.followerInfo(var info, let accepted), let link):
            info?.summary = nil
            return .sendToLeader(.followerInfo(info, accepted: accepted), link)
        case .sendToLeader(.observerInfo(var info, let accepted), let link):
            info?.summary = nil
            return .sendToLeader(.observerInfo(info, accepted: accepted), link)
        case .sendToLearner(.leaderInfo(let epoch, let version, _), let link):
            return .sendToLearner(.leaderInfo(epoch, protocolVersion: version), link)
        default: return self
        }
    }

    /// What goes to several learners as what goes to each.
    var byLearner: [QuorumPeer.Effect] {
        guard case .sendToLearners(let message, let links) = self else { return [self] }
        return links.map { .sendToLearner(message, $0) }
    }
}
