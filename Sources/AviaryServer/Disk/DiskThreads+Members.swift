import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryWire
import Logging
import NIOPosix
import Synchronization
import Zab

/// The disk operations of an ensemble member. A standalone server uses only one of them: installing
/// a snapshot.
extension DiskThreads {
    /// Executes one disk operation. If it can be repeated, it waits for room or for a permission. Any
    /// other error leaves the disk's state unknown.
    func carryOut(_ order: StepEffects.Disk, _ driver: ServerDriver) -> Bool {
        if order.cancelsSnapshots { cancelSnapshots() }
        if case .release = order { return true }

        let rewritesHistory =
            switch order {
            case .truncate, .reloadTree, .installSnapshot, .quarantine: true
            default: false
            }
        let need: Purger.Store.Need? =
            switch order {
            case .truncate, .reloadTree: nil
            case .installSnapshot(let tree): .failedSnapshot(tree)
            default: .markers
            }
        let isTransient = { (error: StorageError) in
            (error.isOutOfSpace || error.isDenied) && need != nil
        }
        return retry(driver, while: isTransient, needing: need ?? .markers) {
            () throws(StorageError) in
            try changingFiles(rewritesHistory: rewritesHistory) { () throws(StorageError) in
                try attempt(order, driver)
            }
        }
    }

    /// Does nothing on a standalone server.
    func withMember(_ body: (inout MemberFiles) throws(StorageError) -> Void) throws(StorageError) {
        try member.withLock { member throws(StorageError) in
            try member?.modify(body)
        }
    }

    private func attempt(_ order: StepEffects.Disk, _ driver: ServerDriver) throws(StorageError) {
        switch order {
        case .saveEpochs(let accepted, let current):
            try withMember { member throws(StorageError) in
                try EpochFiles.save(accepted: accepted, current: current, in: &member.directory)
            }
            driver.done(.epochsSaved)
        case .quarantine: try quarantine()
        case .finishRecovery:
            try withMember { member throws(StorageError) in
                try member.state.finishRecovery(in: &member.directory)
            }
        case .noteEnsembleExists:
            try withMember { member throws(StorageError) in
                try RecoveringFile.noteEnsembleExists(in: &member.directory)
            }
        case .saveSummary(let summary):
            pendingNote.withLock { $0 = nil }
            try withMember { member throws(StorageError) in
                try member.state.save(summary, in: &member.directory)
            }
        case .saveMembership(let membership): try save(membership, driver)
        case .saveLeaderVoters(let list):
            try withMember { member throws(StorageError) in
                try member.state.save(leaderVoters: list, in: &member.directory)
            }
        case .truncate(let zxid, let reloadsTree):
            try truncate(after: zxid)
            let event = QuorumPeer.Event.truncated(after: zxid)
            if reloadsTree {
                driver.reloaded(try recoverTree(), for: event)
            } else {
                driver.done(event)
            }
        case .reloadTree:
            logger.notice(
                "the leader's snapshot did not arrive; reloading this member's own data")
            try log.withLock { log throws(StorageError) in try log.roll() }
            driver.reloaded(try recoverTree(), for: .treeReloaded)
        case .installSnapshot(let snapshot):
            try install(snapshot, driver)
            noteSnapshotWritten()
            driver.snapshotInstalled()
        case .append, .rollLog, .writeSnapshot, .noteCommitted, .release:
            preconditionFailure("handled by the callers")
        }
    }

    private func save(_ membership: Membership, _ driver: ServerDriver) throws(StorageError) {
        // A serving member may still be needed to commit its own removal.
        let hasServed = driver.enter { core, _, _ in core.commitPoint != nil }
        try withMember { member throws(StorageError) in
            try member.state.save(membership, in: &member.directory)
            if !hasServed || membership.proposed == nil { try member.state.checkSameEnsemble() }
        }
        do throws(StorageError) {
            try withMember { member throws(StorageError) in try member.mirror?.save(membership) }
        } catch {
            logger.notice(
                "zoo.cfg was not updated; the members are stored with the data",
                metadata: ["error": "\(error)"])
        }
    }

    /// Records the commit point. The record helps recovery after a disk is lost, but is not
    /// required, so a failure does not stop the server.
    func note(committed zxid: Zxid) {
        guard pendingNote.withLock({ exchange(&$0, with: zxid) }) == nil else { return }
        noteThread.submit { _ in
            let start = Clock.now.monotonicMilliseconds
            self.dataDirHealth.withLock { $0.busySince = start }
            do throws(StorageError) {
                try self.withMember { member throws(StorageError) in
                    if let zxid = self.pendingNote.withLock({ $0.take() }) {
                        try LineageFile.note(committed: zxid, in: &member.directory)
                    }
                }
                self.dataDirHealth.withLock { _ = $0.succeeded() }
            } catch {
                guard self.dataDirHealth.withLock({ $0.failed(at: start, cause: error.cause) })
                else { return }
                self.logger.warning(
                    "cannot record the last committed zxid", metadata: ["error": "\(error)"])
            }
        }
    }

    /// Stores which members support Keeper's extensions. Like the commit point, the list is not
    /// required, so the log does not wait for it, and a failure does not stop the server.
    func saveSupporters(of driver: ServerDriver) {
        noteThread.submit { state in
            guard case .active = state else { return }
            let supporters = driver.enter { core, _, _ in core.storedSupporters }
            do throws(StorageError) {
                try self.withMember { member throws(StorageError) in
                    try ServerListFile.supporters.save(supporters, in: &member.directory)
                }
            } catch {
                self.logger.warning(
                    "cannot record which members support Keeper's extensions",
                    metadata: ["error": "\(error)"])
            }
        }
    }

    /// Syncs the commit point, so that after a clean shutdown the loss of any committed transaction
    /// is detectable.
    func recordAtStop(_ committed: Zxid) {
        do throws(StorageError) {
            try withMember { member throws(StorageError) in
                try LineageFile.note(committed: committed, in: &member.directory)
                try member.directory.sync(LineageFile.name)
            }
        } catch {
            logger.warning("cannot record the last committed zxid", metadata: ["error": "\(error)"])
        }
    }

    private func quarantine() throws(StorageError) {
        let replaced = try snapshots.withLock { store throws(StorageError) in
            try member.withLock { member throws(StorageError) in
                try member?.state.quarantine(in: &store)
            }
        }
        guard let replaced else { return }
        logger.notice(
            "repairing the data from the leader", metadata: ["kept": "\(replaced.pattern)"])
    }

    private func truncate(after zxid: Zxid) throws(StorageError) {
        try log.withLock { log throws(StorageError) in
            try snapshots.withLock { store throws(StorageError) in
                let last = log.lastZxid
                let replaced = try log.truncate(after: zxid, in: &store)
                report(replaced, from: last, to: zxid, "truncated the log to match the leader")
            }
        }
    }

    private func recoverTree() throws(StorageError) -> TreeBox {
        try snapshots.withLock { store throws(StorageError) in
            try member.withLock { member throws(StorageError) in
                guard let tree = try member?.state.recoverTree(from: &store) else {
                    preconditionFailure("a standalone server has no leader")
                }
                return TreeBox(tree)
            }
        }
    }

    private func install(_ snapshot: TreeSnapshot, _ driver: ServerDriver) throws(StorageError) {
        try log.withLock { log throws(StorageError) in
            try snapshots.withLock { store throws(StorageError) in
                let last = log.lastZxid
                let replaced = try log.replace(with: snapshot, in: &store) { _ in
                    driver.done(.installProgressed)
                }
                let isMember = member.withLock { $0 != nil }
                report(
                    replaced, from: last, to: snapshot.zxid,
                    isMember
                        ? "replaced all data with the leader's snapshot"
                        : "replaced all data with a restored snapshot")
            }
        }
    }

    /// Logs a truncation or a snapshot installation. It is a warning if the zxid decreases, because
    /// the discarded transactions may be valid data that the leader has lost.
    private func report(
        _ replaced: ReplacedFiles?, from last: Zxid, to zxid: Zxid, _ message: Logger.Message
    ) {
        var metadata: Logger.Metadata = ["from": "\(last)", "to": "\(zxid)"]
        if let replaced {
            metadata["kept"] = "\(replaced.pattern)"
            metadata["inspect"] = "\(replaced.inspection)"
        }
        logger.log(level: zxid < last ? .warning : .notice, message, metadata: metadata)
    }

    /// Takes one step in reading the transactions that a learner is missing.
    func readHistory(
        _ range: ClosedRange<Zxid>, at cursor: CatchUpCursor, limitBytes: Int,
        _ answer: @escaping @Sendable (LogHistory.Step) -> Void
    ) {
        historyThread.submit { state in
            guard case .active = state else { return }
            let reader = self.member.withLock { $0?.catchUp }
            do throws(StorageError) {
                answer(
                    try reader?.read(range, at: cursor, limitBytes: limitBytes) ?? .finished(nil))
            } catch {
                self.logger.error(
                    "cannot read the log for a learner; sending a snapshot instead",
                    metadata: ["error": "\(error)"])
                answer(.finished(nil))
            }
        }
    }
}
