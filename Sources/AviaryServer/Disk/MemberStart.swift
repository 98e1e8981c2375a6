import AviaryConfiguration
import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryWire
import Zab

/// What an ensemble's member recovers besides its tree: epochs, the condition of its data, and the members.
struct MemberStart {
    private let configuration: ServerConfiguration
    private let listed: StoredMembership
    private let stored: StoredMembership?
    private let hasPeers: Bool
    private var result: MemberRecovery

    /// Nil for a standalone server.
    init?(
        _ configuration: ServerConfiguration, _ settings: Recovery.Settings,
        in files: borrowing PosixFiles
    ) throws(StorageError) {
        guard let ensemble = configuration.ensemble else { return nil }
        self.configuration = configuration
        listed = StoredMembership(committed: ensemble, proposed: configuration.proposedEnsemble)
        stored = try StoredMembership.load(from: files)
        let voters = ensemble.voters + (stored?.committed.voters ?? [])
        hasPeers = voters.contains { $0 != configuration.core.server }
        result = MemberRecovery(settings, hasPeers: hasPeers)
    }

    var recovery: Recovery { result.recovery }
    var repair: Repair? { result.repair }

    mutating func recover(
        snapshots files: inout PosixFiles, logs logFiles: inout PosixFiles, notes: inout [String]
    ) throws(StorageError) -> DataTree {
        let tree = try result.recover(snapshots: &files, logs: &logFiles)
        if repair == nil, try StandaloneInterlude.end(at: tree.lastProcessedZxid, in: &files) {
            try result.reloadSummary(last: tree.lastProcessedZxid, in: files)
            notes.append(
                "a standalone server has written to this data, so it is no longer its former ensemble's history"
            )
        }
        if let repair {
            notes.append(
                "the data is corrupt: \(repair.cause.finding). This member will repair itself "
                    + "from a leader that has everything up to \(repair.known.committed), and keeps its files. If "
                    + "dataDir or dataLogDir is wrong or not mounted, correct that and restart")
        }
        guard hasPeers, result.epochs.accepted == 0, tree.lastProcessedZxid > .zero, tree.isUnused
        else { return tree }
        notes.append(
            "a standalone server has left sessions here, but no nodes; joining as a new member")
        try ReplacedFiles.replaceAll(&files, logs: &logFiles)
        return try result.recover(snapshots: &files, logs: &logFiles)
    }

    func recovered(_ tree: borrowing DataTree, isMeantToBeEmpty: Bool) -> QuorumPeer.Recovered {
        let last = tree.lastProcessedZxid
        var recovered = QuorumPeer.Recovered(lastZxid: recovery.isUninitialized ? .none : last)
        recovered.acceptedEpoch = result.epochs.accepted
        recovered.currentEpoch = result.epochs.current
        recovered.floor = recovery.floor
        recovered.summary = result.summary
        recovered.mayHaveLostData =
            repair != nil || last <= .zero && result.epochs.current == 0 && !isMeantToBeEmpty
        recovered.history = recovery.history.map { Proposal(zxid: $0.zxid, bytes: $0.payload) }
        if hasPeers, result.hasDigestMismatch { recovered.condition = .suspect }
        if let repair { recovered.condition = .damaged(known: repair.known) }
        return recovered
    }

    func membership(_ tree: borrowing DataTree, notes: inout [String]) -> StoredMembership {
        let text = tree.find(ReservedPath.config).flatMap { tree.data(of: $0) } ?? []
        var logged = try? EnsembleConfiguration(received: ByteString(text))
        // A restored tree remembers the members of the ensemble that it was taken from.
        if let first = result.summary?.lineage.epochs.first, first.base == .zero,
            Int64(logged?.version.epoch ?? 0) < first.number
        {
            logged = nil
        }
        return StoredMembership.resolve(
            listed: listed, stored: stored,
            logged: configuration.core.reconfigEnabled ? logged : nil,
            committed: max(result.summary?.committed ?? .zero, recovery.floor),
            discarding: configuration.discardedMembership, notes: &notes)
    }
}

extension DataTree {
    /// Whether no node has ever been created or changed: the digest covers the root's versions.
    fileprivate var isUnused: Bool {
        let fresh = DataTree(hashSeed: 1, extendedTypes: false)
        return digest == fresh.digest && nodeCount == fresh.nodeCount
    }
}

extension ServerConfiguration {
    /// Takes over the members that were stored with the data, and this server's client addresses among them.
    mutating func adopt(_ membership: StoredMembership?) {
        guard let membership else { return }
        let before = ensemble?.member(core.server)
        listedEnsemble = ensemble
        ensemble = membership.committed
        proposedEnsemble = membership.proposed
        let own = membership.committed.member(core.server)
        if let client = own?.clientAddress, client != before?.clientAddress {
            clientPort = client.port
            if !HostText.isWildcard(canonical: client.host) { clientPortAddress = client.host }
        }
        if let secure = own?.secureClientAddress, secure != before?.secureClientAddress,
            encryption.clients.keyStoreLocation != nil
        {
            encryption.secureClientPort = secure.port
            if !HostText.isWildcard(canonical: secure.host) {
                encryption.secureClientPortAddress = secure.host
            }
        }
    }
}
