import AviaryWire

/// Every file of a data directory. Each question about a file is an exhaustive switch, so a new file
/// does not compile until all are answered. A test compares the table with docs/data-directory.md.
///
/// The cases are in the order in which a copy must read them. A server raises `acceptedEpoch` before
/// `currentEpoch`, and saves `lineage` before `history`, so the reverse order gives a consistent copy.
package enum StateFile: String, CaseIterable, Sendable {
    case currentEpoch, acceptedEpoch, history, lineage, member, membership
    case leaderVoters = "leader-voters"
    case keeperExtensions = "keeper-extensions"

    case recovering, repairing
    case tornBatch = "torn-batch"
    case lostVoters = "lost-voters"
    case soleVoter = "sole-voter"
    case replacement
    case replacementBarrier = "log.7fffffffffffffff.replacement"
    case announcedEpoch = "currentEpoch.tmp"
    case standalone, served
    case newestLog = "newest-log"
    case separateLog = "separate-log"
    case selfContained = "self-contained"
    case checkpoints

    case myid, initialize
    case formerMembers = "former-members"
    case revokedClients = "revoked-clients"
    case revokedMembers = "revoked-members"

    // These stand for many files each, and their raw values are the manual's patterns.
    case log = "log.ZXID"
    case snapshot = "snapshot.ZXID"
    case replaced = "replaced.N.*"
    case tornLog = "torn.log.*"
    case unfinishedSnapshot = "tmp.snapshot.*"

    /// When a server removes a file.
    package enum Lifetime: Sendable {
        case permanent
        /// Any server removes it once it has recovered the tree.
        case untilServerStarts
        /// A member removes it once it has stored what the file means for it.
        case untilMemberStarts
        /// A member removes it once it has its leader's whole log.
        case untilEpochIsEntered
        /// The operation that it belongs to removes it, or a purge.
        case untilObsolete
    }

    /// How a file gets into a backup.
    package enum Copying: Sendable {
        case verbatim
        /// The backup has its own, which it has chosen, trimmed or written.
        case rebuilt
        case never
    }

    package var name: String { rawValue }

    /// Nil for a file that no server or tool writes, and for an unfinished one of `FileSystem.replace`.
    package init?(named name: String) {
        let entry = FileEntry(name: name, size: 0)
        if let file = StateFile(rawValue: name) {
            self = file
        } else if LogFile(entry) != nil {
            self = .log
        } else if SnapshotFile(entry) != nil {
            self = .snapshot
        } else if SnapshotFile(unfinished: entry) != nil {
            self = .unfinishedSnapshot
        } else if ReplacedFiles.parse(name) != nil {
            self = .replaced
        } else if name.hasPrefix(FileNames.tornPrefix) {
            self = .tornLog
        } else {
            return nil
        }
    }

    /// The names of the files that pass a test, in the order of the cases.
    package static func names(where isIncluded: (StateFile) -> Bool) -> [String] {
        allCases.filter(isIncluded).map(\.name)
    }

    /// Whether a file shows that its directory has or had a tree. So does a file of unknown name, since
    /// nothing may be given up on a guess.
    package static func isData(named name: String) -> Bool {
        if let snapshot = SnapshotFile(FileEntry(name: name, size: 0)) {
            return snapshot.zxid != .zero
        }
        if let file = StateFile(named: name) { return file.isData }
        return allCases.first { FileNames.beingReplaced($0.name) == name }?.isData ?? true
    }

    /// False for the files that a member writes before it has ever had a leader.
    private var isData: Bool {
        switch self {
        case .currentEpoch, .acceptedEpoch, .history, .member, .membership, .leaderVoters,
            .keeperExtensions, .recovering, .served, .myid, .initialize, .formerMembers,
            .revokedClients, .revokedMembers:
            false
        case .lineage, .repairing, .tornBatch, .lostVoters, .soleVoter, .replacement,
            .replacementBarrier, .announcedEpoch, .standalone, .newestLog, .separateLog,
            .selfContained, .checkpoints, .log, .snapshot, .replaced, .tornLog, .unfinishedSnapshot:
            true
        }
    }

    /// Whether the file proves that the data has been a member's.
    var showsMember: Bool {
        switch self {
        case .currentEpoch, .acceptedEpoch, .lineage, .member, .repairing: true
        case .history, .membership, .leaderVoters, .keeperExtensions, .recovering, .tornBatch,
            .lostVoters, .soleVoter, .replacement, .replacementBarrier, .announcedEpoch,
            .standalone, .served, .newestLog, .separateLog, .selfContained, .checkpoints, .myid,
            .initialize, .formerMembers, .revokedClients, .revokedMembers, .log, .snapshot,
            .replaced, .tornLog, .unfinishedSnapshot:
            false
        }
    }

    /// Whether a member does not start if the file exists, but cannot be read. For logs and snapshots,
    /// that depends on which of them it is.
    package var mustBeReadable: Bool {
        switch self {
        case .currentEpoch, .acceptedEpoch, .history, .lineage, .membership, .recovering,
            .repairing, .replacement, .replacementBarrier, .announcedEpoch, .standalone:
            true
        case .member, .leaderVoters, .keeperExtensions, .tornBatch, .lostVoters, .soleVoter,
            .served, .newestLog, .separateLog, .selfContained, .checkpoints, .myid, .initialize,
            .formerMembers, .revokedClients, .revokedMembers, .log, .snapshot, .replaced, .tornLog,
            .unfinishedSnapshot:
            false
        }
    }

    package var copying: Copying {
        switch self {
        case .currentEpoch, .acceptedEpoch, .history, .lineage, .recovering, .tornBatch: .verbatim
        case .membership, .selfContained, .checkpoints, .log, .snapshot: .rebuilt
        case .member, .leaderVoters, .keeperExtensions, .repairing, .lostVoters, .soleVoter,
            .replacement, .replacementBarrier, .announcedEpoch, .standalone, .served, .newestLog,
            .separateLog, .myid, .initialize, .formerMembers, .revokedClients, .revokedMembers,
            .replaced, .tornLog, .unfinishedSnapshot:
            .never
        }
    }

    package var lifetime: Lifetime {
        switch self {
        case .currentEpoch, .acceptedEpoch, .history, .lineage, .member, .membership, .leaderVoters,
            .keeperExtensions, .served, .myid, .formerMembers, .revokedClients, .revokedMembers,
            .tornLog:
            .permanent
        case .separateLog, .selfContained, .checkpoints: .untilServerStarts
        case .standalone, .soleVoter, .newestLog: .untilMemberStarts
        case .recovering, .repairing, .tornBatch, .lostVoters: .untilEpochIsEntered
        case .replacement, .replacementBarrier, .announcedEpoch, .initialize, .log, .snapshot,
            .replaced, .unfinishedSnapshot:
            .untilObsolete
        }
    }

    /// Whether a running server keeps a copy, and puts the file back if it is deleted. Logs and snapshots
    /// are too large for that; see `NeededFiles`. An operator deletes `lost-voters` to withdraw it.
    package var isPutBack: Bool {
        switch self {
        case .currentEpoch, .acceptedEpoch, .history, .lineage, .member, .membership, .leaderVoters,
            .keeperExtensions, .recovering, .repairing, .tornBatch, .announcedEpoch, .standalone,
            .served, .newestLog, .myid:
            true
        case .lostVoters, .soleVoter, .replacement, .replacementBarrier, .separateLog,
            .selfContained, .checkpoints, .initialize, .formerMembers, .revokedClients,
            .revokedMembers, .log, .snapshot, .replaced, .tornLog, .unfinishedSnapshot:
            false
        }
    }

    /// Whether the file is beside `version-2`, and not in it.
    package var isOutside: Bool {
        switch self {
        case .myid, .initialize, .formerMembers, .revokedClients, .revokedMembers: true
        case .currentEpoch, .acceptedEpoch, .history, .lineage, .member, .membership, .leaderVoters,
            .keeperExtensions, .recovering, .repairing, .tornBatch, .lostVoters, .soleVoter,
            .replacement, .replacementBarrier, .announcedEpoch, .standalone, .served, .newestLog,
            .separateLog, .selfContained, .checkpoints, .log, .snapshot, .replaced, .tornLog,
            .unfinishedSnapshot:
            false
        }
    }
}

extension FileSystem where Self: ~Copyable {
    /// Removes the files whose time is over, and returns when that is durable.
    package mutating func removeFiles(lasting lifetime: StateFile.Lifetime) throws(StorageError) {
        try removeDurably(StateFile.names { $0.lifetime == lifetime })
    }
}
