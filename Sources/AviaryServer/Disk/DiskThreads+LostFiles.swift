import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryWire
import Dispatch
import Logging
import Synchronization
import Zab

/// Notices that somebody has deleted files that a restart needs, and writes new ones. Nothing else would
/// show it: the tree is in memory, and writes to a deleted log succeed.
extension DiskThreads {
    /// The directories and their small files. Its lock keeps the check apart from the server's own changes.
    struct Inventory: ~Copyable, Sendable {
        /// Nil once the threads have ended.
        var locks: DataDirectory.Locks?
        var copies: StateCopies
        /// The files whose loss has been logged, and that are still missing.
        var reported: [String] = []
        /// Whether the last check has failed.
        var isFailing = false
    }

    /// Begins a check, unless the last one is still running. To be called periodically.
    func replaceLostFiles(_ driver: ServerDriver) {
        if isCheckingFiles.exchange(true, ordering: .sequentiallyConsistent) { return }
        fileCheckQueue.async { [self] in
            defer { isCheckingFiles.store(false, ordering: .sequentiallyConsistent) }
            guard let loss = checkFiles(), !driver.isStopped else { return }

            // A snapshot that lacks the end of a lost log would hide that from the next start. An open
            // log may still grow, so on a busy server it is only closed now, and the next check follows up.
            driver.enter { core, effects, _ in
                let end = loss.includesOpenLog ? core.logSummary.last : .zero
                if !isSnapshotFailing, core.tree.lastProcessedZxid >= max(end, loss.last) {
                    core.orderSnapshot(into: &effects)
                }
                if loss.includesOpenLog { effects.disk.append(.rollLog) }
            }
        }
    }

    /// The last check, after the threads have ended. It writes the snapshot itself.
    func replaceLostFilesAtStop(_ driver: ServerDriver) {
        guard let loss = checkFiles() else { return }

        // Without a leader, the tree may have transactions that were never committed.
        let tree = driver.enter { core, _, _ -> TreeSnapshot? in
            let zxid = core.tree.lastProcessedZxid
            let isCommitted = core.role != .looking || zxid == core.commitPoint
            return isCommitted && zxid >= loss.last ? core.tree.snapshot : nil
        }
        do throws(StorageError) {
            guard let tree else {
                throw StorageError(.missing, "the last transactions are not known to be committed")
            }
            try snapshots.withLock { store throws(StorageError) in try store.write(tree) }
        } catch {
            reportFailedReplacement(error)
        }
    }

    /// Runs an operation that writes or removes small files.
    ///
    /// - Parameter rewritesHistory: whether it also removes logs or snapshots.
    func changingFiles(rewritesHistory: Bool = false, _ body: () throws(StorageError) -> Void)
        throws(StorageError)
    {
        try inventory.withLock { inventory throws(StorageError) in
            // Afterwards, a deleted file could not be told from one that the operation has removed.
            _ = check(&inventory)
            defer { inventory.copies.reload() }
            try body()

            guard rewritesHistory, let names = try inventory.locks?.names() else { return }
            let last = log.withLock { $0.lastZxid }
            neededFiles.withLock { $0 = NeededFiles(among: names, upTo: last) }
        }
    }

    private func checkFiles() -> NeededFiles.Loss? { inventory.withLock { check(&$0) } }

    /// Puts back the directories and the small files.
    ///
    /// - Returns: the logs and snapshots that a new snapshot has to make up for.
    private func check(_ inventory: inout Inventory) -> NeededFiles.Loss? {
        let needed = neededFiles.withLock { $0 }
        var loss: NeededFiles.Loss?
        do throws(StorageError) {
            try inventory.locks?.reclaim()
            guard let names = try inventory.locks?.names(discardingEmptied: needed) else {
                return nil
            }
            loss = needed?.loss(among: names)
            neededFiles.withLock { $0?.advance(among: names) }

            let lostState = inventory.copies.missing
            report((loss?.names ?? []) + lostState.map(\.name), &inventory)
            try putBack(lostState, from: &inventory.copies)
            inventory.reported = loss?.names ?? []
            inventory.isFailing = false
        } catch {
            if !exchange(&inventory.isFailing, with: true) { reportFailedReplacement(error) }
        }
        return loss
    }

    private func report(_ lost: [String], _ inventory: inout Inventory) {
        let reported = exchange(&inventory.reported, with: lost)
        let news = lost.filter { !reported.contains($0) }
        if news.isEmpty { return }
        logger.warning(
            "files that this server needs were deleted, so it writes new ones; stop the job that deletes them",
            metadata: ["files": "\(news.joined(separator: " "))"])
    }

    private func putBack(_ lost: [StateFile], from copies: inout StateCopies) throws(StorageError) {
        if !lost.isEmpty {
            try member.withLock { member throws(StorageError) in
                // The next note of the commit point must open the new file.
                try member?.directory.close(LineageFile.name)
                try copies.putBack(lost)
            }
            // The copy of a standalone server's record may be outdated.
            recordedLog.withLock { $0 = nil }
        }
        copies.refresh()
    }

    private func reportFailedReplacement(_ error: StorageError) {
        logger.error(
            "cannot make sure that the files for a restart exist; back up over the network, and check the directory",
            metadata: ["error": "\(error)"])
    }
}
