package import AviaryCore
package import AviaryWire

/// The start of an ensemble's member. Damaged files do not end it: the member begins without data, and its files
/// stay untouched until a leader is found that has what they held.
///
/// Source: the idea of "Protocol-Aware Recovery for Consensus-Based Storage", FAST 2018.
package struct MemberRecovery: Sendable {
    package private(set) var recovery: Recovery
    package private(set) var epochs = Epochs(accepted: 0, current: 0)
    package private(set) var summary: LogSummary?
    package private(set) var repair: Repair?
    /// Whether the logs are compared with the lineage. Only a simulation turns this off.
    package var checksLineage = true
    private let hasPeers: Bool

    /// - Parameter hasPeers: whether another voter exists to repair from.
    package init(_ settings: Recovery.Settings, hasPeers: Bool) {
        recovery = Recovery(settings)
        self.hasPeers = hasPeers
    }

    package var hasDigestMismatch: Bool { !recovery.digests.notes.isEmpty }

    package mutating func recover<Files: FileSystem & ~Copyable>(
        snapshots files: inout Files, logs logFiles: inout Files
    ) throws(StorageError) -> DataTree {
        var settings = recovery.settings
        summary = try LineageFile.load(last: .zero, in: files)
        if hasPeers && checksLineage { settings.summary = summary }
        recovery = Recovery(settings)
        do throws(StorageError) {
            try Repair.checkNoneIsUnfinished(in: files)
            let tree = try recovery.recover(snapshots: &files, logs: &logFiles)
            summary?.last = tree.lastProcessedZxid
            epochs = try EpochFiles.load(last: tree.lastProcessedZxid, in: files)
            try checkEpochs(against: settings.summary, in: files.directory)
            try EpochFiles.save(accepted: epochs.accepted, current: epochs.current, in: &files)
            return tree
        } catch {
            guard hasPeers, error.isDamage,
                let repair = try Repair(after: error, recorded: summary, in: files, logs: logFiles)
            else { throw error }
            self.repair = repair
            recovery = Recovery(settings)
            epochs = Epochs(accepted: repair.acceptedEpoch, current: 0)
            summary = nil
            return DataTree(hashSeed: settings.hashSeed, extendedTypes: settings.extendedTypes)
        }
    }

    /// To be called when the lineage has been rewritten since the recovery.
    package mutating func reloadSummary<Files: FileSystem & ~Copyable>(
        last: Zxid, in files: borrowing Files
    ) throws(StorageError) {
        summary = try LineageFile.load(last: last, in: files)
    }

    private func checkEpochs(against summary: LogSummary?, in directory: String)
        throws(StorageError)
    {
        guard let served = summary?.committed.epoch, summary?.committed.counter == 0,
            epochs.current < served
        else { return }
        throw StorageError(
            .corrupt,
            "\(directory)/currentEpoch says \(epochs.current), but this member has served in epoch \(served)"
        )
    }
}
