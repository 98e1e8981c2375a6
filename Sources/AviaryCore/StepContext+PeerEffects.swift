import AviaryWire
import Zab

extension StepContext {
    /// Passes the quorum peer's disk and network effects on to the driver.
    mutating func pass(on effect: QuorumPeer.Effect, _ tree: borrowing DataTree) {
        switch effect {
        case .saveEpochs(let accepted, let current):
            effects.disk.append(.saveEpochs(accepted: accepted, current: current))
        case .quarantine: effects.disk.append(.quarantine)
        case .finishRecovery: effects.disk.append(.finishRecovery)
        case .noteEnsembleExists: effects.disk.append(.noteEnsembleExists)
        case .saveSummary(let summary): effects.disk.append(.saveSummary(summary))
        case .saveLeaderVoters(let list): effects.disk.append(.saveLeaderVoters(list))
        case .noteCommitted(let zxid): effects.disk.append(.noteCommitted(zxid))
        case .vote(let notification, let server):
            effects.peers.append(.vote(notification, to: server))
        case .reloadTree: effects.disk.append(.reloadTree)
        case .readLeader(let isReading, let link):
            effects.peers.append(.readLeader(isReading, link))
        case .listen: effects.peers.append(.listen)
        case .sendToLearner(let message, let link):
            if message.beginsDifference { statistics.quorum.differencesSent += 1 }
            effects.peers.append(.sendToLearner(message, link))
        case .sendToLearners(let message, let links):
            effects.peers.append(.sendToLearners(message, links))
        case .sendSnapshot(let zxid, let link):
            // Starting an epoch advances the tree's zxid without changing its data, so the tree's
            // zxid may be later than `zxid`.
            let last = tree.lastProcessedZxid
            precondition(
                last == zxid || (last > zxid && last.counter == 0),
                "the tree is what was committed")
            statistics.quorum.snapshotsSent += 1
            effects.peers.append(.sendSnapshot(zxid, tree.snapshot, link))
        case .readLog(let start, let end, let link):
            effects.peers.append(.readLog(from: start, through: end, link))
        case .awaitDrain(let link): effects.peers.append(.awaitDrain(link))
        case .disconnectLearner(let link):
            effects.peers.append(.disconnectLearner(link))
        case .disconnectLearners: effects.peers.append(.disconnectLearners)
        case .connect(let server, let link):
            effects.peers.append(.connect(to: server, link))
        case .sendToLeader(let message, let link):
            effects.peers.append(.sendToLeader(message, link))
        case .disconnectLeader(let link): effects.peers.append(.disconnectLeader(link))
        case .answerPing, .append, .commit, .adopt, .configured, .startEpoch, .changed, .report,
            .receivedFromLearner, .receivedFromLeader, .lagging, .installSnapshot, .unloadTree,
            .truncate:
            preconditionFailure("the core carries this out itself")
        }
    }
}

extension LeaderMessage {
    /// Whether this message starts a DIFF or TRUNC synchronization.
    fileprivate var beginsDifference: Bool {
        switch self {
        case .diff, .trunc: true
        default: false
        }
    }
}
