package import AviaryCore
package import AviaryWire
import Zab

/// Tracks the use of an ensemble member's data by a standalone server. The standalone server
/// continues numbering transactions in the member's epoch, so its zxids collide with the
/// ensemble's. The file `standalone` holds the last zxid before the standalone server started,
/// and the word `loss` if the sessions of that time have to end.
package enum StandaloneInterlude {
    static let name = StateFile.standalone.name
    private static let maximumByteCount = 32

    private static let lossMark = " loss"

    /// To be called before a standalone server writes.
    package static func begin<Files: FileSystem & ~Copyable>(
        with tree: borrowing DataTree, on server: ServerID, in files: inout Files,
        _ notes: inout [StartupNote]
    ) throws(StorageError) {
        guard try DirectoryKind(of: files).hasMemberState else { return }
        let last = tree.lastProcessedZxid
        if try !files.contains(name) {
            // Without sessions nothing needs to be written, so the member can still rejoin as it is.
            let hasSessions = !tree.sessions.isEmpty
            let mustEndSessions = try leavesQuorum(server, in: files) && hasSessions
            try files.replace(name, with: last.hexadecimal + (mustEndSessions ? lossMark : ""))
        }

        if isRestored(try LineageFile.load(last: last, in: files)) { return }
        notes.warning(
            "running standalone on the data of an ensemble's member; after any write it can rejoin only without its data"
        )
    }

    /// Whether the files have had no ensemble since a restore. That writes a member's files, in case the
    /// data is for one, with a single late epoch. A member that runs on them adds the next, and a new
    /// ensemble begins with epoch 1.
    static func isRestored(_ summary: LogSummary?) -> Bool {
        guard let summary else { return false }
        return summary.committed.beginsEpoch && summary.committed.epoch > 1
            && summary.lineage.epochs.count == 1
    }

    /// Whether the member's other voters may have committed writes without it.
    private static func leavesQuorum<Files: FileSystem & ~Copyable>(
        _ server: ServerID, in files: borrowing Files
    ) throws(StorageError) -> Bool {
        let stored = try StoredMembership.load(from: files)
        let last = LeaderList.resolve(
            recorded: ServerListFile.leaderVoters.load(in: files) ?? [], stored: stored?.committed,
            current: nil)
        return [last, stored?.proposed?.verifier].contains { list in
            list.map { $0.isQuorum($0.voters.filter { $0 != server }) } == true
        }
    }

    /// The zxid after which the ensemble may have committed writes that this server lacks; nil if it has
    /// no session from before them. A later epoch comes from a restore, which has ended all sessions.
    package static func lossPoint<Files: FileSystem & ~Copyable>(
        of tree: borrowing DataTree, in files: borrowing Files
    ) throws(StorageError) -> Zxid? {
        guard let text = try files.text(of: name, limit: maximumByteCount),
            text.hasSuffix(lossMark),
            let number = Int64(text.dropLast(lossMark.count), radix: 16)
        else { return nil }
        return Zxid(number).epoch == tree.lastProcessedZxid.epoch ? Zxid(number) : nil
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
