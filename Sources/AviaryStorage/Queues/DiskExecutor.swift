package import AviaryCore
package import AviaryWire
import DequeModule

/// Turns the core's disk effects into the steps of the log thread. Consecutive entries share one
/// sync (group commit), and any effect that depends on them waits for that sync.
package struct DiskExecutor: Sendable {
    /// An operation that can fail. It stays the next step until `finished` is called.
    package enum Step: Sendable {
        /// Flush the log, and report that it is durable up to this zxid.
        case sync(upTo: Zxid, entryCount: Int)
        /// See `TransactionLog.enterEpoch`.
        case enterEpoch(of: Zxid)
        /// Any effect but `append`.
        case perform(StepEffects.Disk)
    }

    /// Kept in their original batches, since concatenating them would copy each effect.
    private var batches: Deque<[StepEffects.Disk]> = []
    /// The position of the next effect in the first batch.
    private var index = 0
    /// Whether the epoch of the next entry has been entered, although the log has no entry of it.
    private var hasEnteredEpoch = false
    /// The entries that are appended, but not durable yet.
    package private(set) var unsynced: (last: Zxid, count: Int)?

    package init() {}

    package var isIdle: Bool { batches.isEmpty && unsynced == nil }

    package mutating func enqueue(_ effects: [StepEffects.Disk]) {
        if !effects.isEmpty { batches.append(effects) }
    }

    /// Passes the runs that come next to `append`, which adds them to the log's buffer.
    ///
    /// - Parameter last: the end of the log.
    /// - Returns: the step that follows them; nil once everything is done and durable.
    package mutating func next(after last: Zxid, append: (ProposalRun) -> Void) -> Step? {
        var epoch = last.epoch
        while let batch = batches.first {
            while index < batch.count {
                guard case .append(let run) = batch[index] else {
                    return (batch[index].needsDurableLog ? sync : nil) ?? .perform(batch[index])
                }
                guard
                    exchange(&hasEnteredEpoch, with: false)
                        || run.first.epoch == epoch
                else { return sync ?? .enterEpoch(of: run.first) }
                epoch = run.first.epoch
                unsynced = (run.last, (unsynced?.count ?? 0) + run.count)
                append(run)
                index += 1
            }
            batches.removeFirst()
            index = 0
        }
        return sync
    }

    package mutating func finished(_ step: Step) {
        switch step {
        case .sync: unsynced = nil
        case .enterEpoch: hasEnteredEpoch = true
        case .perform:
            // Free the effect now: it may hold a whole tree.
            batches[0][index] = .rollLog
            index += 1
        }
    }

    private var sync: Step? { unsynced.map { .sync(upTo: $0.last, entryCount: $0.count) } }
}

extension StepEffects.Disk {
    /// Whether earlier entries must be durable first. That includes a snapshot: the tree may be
    /// ahead of the log, but a snapshot on disk must not be.
    fileprivate var needsDurableLog: Bool {
        switch self {
        case .append, .rollLog, .noteCommitted, .release: false
        case .writeSnapshot, .quarantine, .finishRecovery, .saveEpochs, .saveSummary,
            .saveLeaderVoters, .saveMembership, .noteEnsembleExists, .truncate, .installSnapshot,
            .reloadTree:
            true
        }
    }
}
