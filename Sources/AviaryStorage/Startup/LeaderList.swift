import AviaryWire
import Zab

/// The list under which a member's history was last continued. An election compares it with the voters
/// that are present, to find out whether an edit of the files has lost writes.
///
/// The file `leader-voters` has its ids. The file `membership` has the whole list if the ensemble has
/// given it a version, and is also kept by servers that do not update the first file at a
/// reconfiguration.
enum LeaderList {
    /// - Parameters:
    ///   - recorded: the ids in `leader-voters`.
    ///   - current: the list that the member starts with; nil for a standalone server.
    /// - Returns: nil if nothing is on record.
    static func resolve(
        recorded: [ServerID], stored: EnsembleConfiguration?, current: EnsembleConfiguration?
    ) -> QuorumVerifier? {
        if let current, recorded == current.voters { return current.verifier }
        guard let stored, stored.version > .zero else {
            return recorded.isEmpty ? stored?.verifier : QuorumVerifier(majorityOf: recorded)
        }

        // Apache's server records a reconfiguration only in the dynamic file.
        let isSuperseded = current.map { $0.version > stored.version && $0.version.counter > 0 }
        return isSuperseded == true ? current?.verifier : stored.verifier
    }

    /// Once the recorded voters are the member's own, an edit has taken effect. The stored membership must
    /// then stop showing the list from before it.
    static func retireEditedList<Files: FileSystem & ~Copyable>(
        for membership: StoredMembership, in files: inout Files
    ) throws(StorageError) {
        let voters = membership.committed.voters
        guard let stored = try StoredMembership.load(from: files),
            (stored.committed.voters, stored.latest.voters) != (voters, membership.latest.voters),
            ServerListFile.leaderVoters.load(in: files) == voters
        else { return }
        try membership.save(to: &files)
    }
}
