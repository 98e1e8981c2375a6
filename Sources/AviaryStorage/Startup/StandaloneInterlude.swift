package import AviaryWire

/// Tracks the use of an ensemble member's data by a standalone server. The standalone server
/// continues numbering transactions in the member's epoch, so its zxids collide with the
/// ensemble's. The file `standalone` holds the last zxid before the standalone server started.
package enum StandaloneInterlude {
    static let name = "standalone"
    private static let maximumByteCount = 32

    /// To be called before a standalone server writes.
    package static func begin<Files: FileSystem & ~Copyable>(
        after last: Zxid, in files: inout Files, _ notes: inout [StartupNote]
    ) throws(StorageError) {
        guard try files.contains(EpochFiles.member) else { return }
        if try !files.contains(name) { try files.replace(name, with: last.hexadecimal) }
        // A restore writes a member's files, in case the data is for one, with a single late epoch. A
        // member that runs on them adds the next, and a new ensemble begins with epoch 1.
        if let summary = try LineageFile.load(last: last, in: files), summary.committed.beginsEpoch,
            summary.lineage.epochs.count == 1, summary.committed.epoch > 1
        {
            return
        }
        notes.warning(
            "running standalone on the data of an ensemble's member; after any write it can rejoin only without its data"
        )
    }

    /// Whether the files of a directory show no member of Aviary's since its last standalone server.
    package static func isStandalone(_ names: [String]) -> Bool {
        !names.contains(EpochFiles.member) || names.contains(name)
    }

    /// Whether a standalone server has written since the member last ran.
    static func hasWritten<Files: FileSystem & ~Copyable>(
        upTo last: Zxid, in files: borrowing Files
    )
        throws(StorageError) -> Bool
    {
        try files.text(of: name, limit: maximumByteCount).map { $0 != last.hexadecimal } ?? false
    }

    /// Assigns a new nonce to the epochs in which the standalone server wrote. Even members that
    /// have no history id can then distinguish the standalone server's transactions from their own.
    static func lineage(after summary: LogSummary, nonce: UInt64) -> Lineage {
        let written = Int64(summary.last.epoch)
        var lineage = summary.lineage
        lineage.removeAll(from: written)
        for epoch in summary.lineage.epochs where epoch.number >= max(1, written) {
            let base = epoch.number > written ? summary.last : epoch.base
            lineage.append(Lineage.Epoch(number: epoch.number, nonce: nonce, base: base))
        }
        return lineage
    }
}
