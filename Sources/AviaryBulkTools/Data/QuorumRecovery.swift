import AviaryCommandLine
import AviaryConfiguration
import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryText
import AviaryWire
import Zab

/// Forces a stopped member to become the only voter, and keeps its directory locked while doing so.
///
/// The new membership's version is in a higher epoch than the lost members can have reached. As a
/// result, neither the old membership nor an old `zoo.cfg` overrides the new membership, and
/// clients that have seen the lost members' transactions are not rejected. A new history id keeps
/// the lost members from joining the survivor if they return. The lost voters are recorded, so that
/// the survivor ends all sessions before it serves.
struct QuorumRecovery: ~Copyable {
    let survivor: EnsembleConfiguration.Member
    /// All other members, including the members of an uncommitted reconfiguration.
    let others: [EnsembleConfiguration.Member]
    let lastZxid: Zxid
    /// The lines that `zoo.cfg` needs so that a single voter runs in quorum mode, and members can
    /// be added again.
    let missingSettings: [String]
    /// The salvage report; nil if the member's data is intact.
    let salvaged: SurvivorSalvage.Report?

    private let lock: DirectoryLock
    private let zooCfg: String
    /// The `version-2` directory for snapshots. If the `dataDir` was lost, it exists only after the
    /// salvage.
    private let directory: String
    private let membership: StoredMembership
    private let recovered: QuorumPeer.Recovered
    private let salvage: SurvivorSalvage?

    private static let alternatives = "run this on another survivor, or restore a backup"

    /// Plans the recovery, without changing any file.
    ///
    /// - Parameter salvages: whether the operator accepts a member that may lack transactions that
    ///   it has acknowledged.
    init(_ zooCfg: String, salvages: Bool) throws(StorageError) {
        let directories = try ServerDirectories(zooCfg, logDir: nil)
        guard let configuration = directories.configuration, configuration.ensemble != nil
        else { throw StorageError(.failed, "\(zooCfg) is not the zoo.cfg of an ensemble's member") }
        // This also checks that no server is using the files.
        let aside = try SetAside(directories, at: Timestamp(milliseconds: Clock.wallMilliseconds))
        let lock = try DirectoryLock(PosixFiles(reading: directories.snapshots()))
        let files = ServerFiles(try PosixFiles(reading: directories.snapshots()))
        let logs = ServerFiles(try PosixFiles(reading: directories.logs()))
        var start = StartupDryRun(directories.configuration)
        let flaw = try Self.flaw(in: directories, &start, files, logs)
        guard let startup = start.member else { preconditionFailure("a member was rehearsed") }
        let membership = startup.membership
        let committed = membership.committed
        let all =
            committed.members + membership.latest.members.filter { committed.member($0.id) == nil }
        let id = configuration.core.server
        guard let own = all.first(where: { $0.id == id }) else {
            throw StorageError(
                .failed, "server \(id) was removed from the ensemble; run this on a member")
        }
        let directory =
            Files.exists(configuration.snapshotDirectory)
            ? files.directory : "\(files.directory)/\(Recovery.versionDirectory)"
        let salvage = try Self.salvage(
            after: flaw, isAllowed: salvages, files, logs, aside, into: directory)
        let report = salvage?.report
        survivor = own.with(isObserver: false)
        others = all.filter { $0.id != id }
        missingSettings =
            (configuration.core.reconfigEnabled ? [] : ["reconfigEnabled=true"])
            + (configuration.standaloneEnabled ? ["standaloneEnabled=false"] : [])
        lastZxid = report?.last ?? startup.recovered.lastZxid
        salvaged = report
        recovered = startup.recovered
        self.directory = directory
        self.lock = lock
        self.zooCfg = zooCfg
        self.membership = membership
        self.salvage = salvage
    }

    var isNeeded: Bool { !others.isEmpty || salvaged != nil }

    /// Why the member may lack transactions that it has acknowledged; nil if none can be missing.
    ///
    /// - Throws: `missing` if the member has no data, and no sign of ever having had any.
    private static func flaw(
        in directories: ServerDirectories, _ start: inout StartupDryRun,
        _ files: borrowing ServerFiles, _ logs: borrowing ServerFiles
    ) throws(StorageError) -> StorageError? {
        var flaw: StorageError?
        var last: Zxid?
        do throws(StorageError) {
            last = try start.run(files, logs).lastProcessedZxid
        } catch {
            guard error.isDamage else { throw error }
            flaw = error
        }
        do throws(StorageError) { try directories.requireLog() } catch { return error }
        guard let last else { return flaw }
        guard last > .zero else {
            throw StorageError(
                .missing, "\(files.directory) holds no transactions; \(alternatives)")
        }
        guard start.member?.recovered.condition.isRecovering == true else { return nil }
        return StorageError(
            .missing,
            "the member in \(files.directory) is still recovering, and may lack acknowledged writes"
        )
    }

    private static func salvage(
        after flaw: StorageError?, isAllowed: Bool, _ files: borrowing ServerFiles,
        _ logs: borrowing ServerFiles, _ aside: SetAside, into directory: String
    ) throws(StorageError) -> SurvivorSalvage? {
        guard let flaw else { return nil }
        guard isAllowed else {
            let text = flaw.isDamage ? "\(flaw.finding); \(alternatives)" : flaw.message
            throw StorageError(
                flaw.code,
                "\(text). If there is no better data, --salvage keeps what is readable here; see what "
                    + "that gives up with --salvage --dry-run")
        }
        do throws(StorageError) {
            return try SurvivorSalvage(after: flaw, files, logs, aside: aside, into: directory)
        } catch {
            guard error.isDamage else { throw error }
            throw StorageError(
                error.code, "nothing can be salvaged: \(error.finding); \(alternatives)")
        }
    }

    /// Throws if another member is running.
    func checkThatOthersAreDown() async throws(StorageError) {
        let running = await RunningMembers.among(others)
        if running.isEmpty { return }
        throw StorageError(
            .inUse,
            "\(running.joined(separator: ", ")); nothing was changed. If a majority survives, start it "
                + "and use aviary ensemble remove. Otherwise stop all survivors first")
    }

    /// The membership is written last, so an interruption leaves the old one in force.
    func carryOut() throws(StorageError) {
        try addMissingSettings()
        try salvage?.carryOut()
        var files = try PosixFiles(directory: directory)
        let current = salvage?.epoch ?? recovered.currentEpoch
        let known = max(recovered.acceptedEpoch, current, Int64(membership.latest.version.epoch))
        let epoch = try RestoredEpoch.choose(
            named: nil, after: known, atMilliseconds: Clock.wallMilliseconds)
        let owner = Owner(of: directory)
        try EpochFiles.save(accepted: epoch, current: current, in: &files)
        // Write a lineage file if there is none: with a history id but no lineage file, the server
        // would conclude that the file was lost.
        if try LineageFile.load(last: lastZxid, in: files) == nil {
            try LineageFile.save(LogSummary(last: lastZxid, committed: lastZxid), in: &files)
        }
        try HistoryFile.save(HistoryID(value: .random(in: 1 ... .max)), in: &files)
        let lost = ServerListFile.lostVoters.valid(in: current)
        try lost.save(others.filter { !$0.isObserver }.map(\.id), in: &files)
        try takeStateFiles(for: owner)
        var forced = membership
        forced.update(
            committed: EnsembleConfiguration(members: [survivor], version: Zxid(epoch: epoch).next),
            proposed: nil)
        try forced.save(to: &files)
        try takeStateFiles(for: owner)
    }

    private func takeStateFiles(for owner: Owner) throws(StorageError) {
        try owner.take(StateFile.allCases.map { "\(directory)/\($0.name)" }.filter(Files.exists))
    }

    private func addMissingSettings() throws(StorageError) {
        if missingSettings.isEmpty { return }
        let action = "add \(missingSettings.joined(separator: " and ")) to \(zooCfg)"
        try attempt(action) {
            let rest = PropertiesText.text(try readTextFile(zooCfg, mayBeLatin1: true)) { key in
                missingSettings.contains { $0.hasPrefix("\(key)=") }
            }
            let lines = (rest.last?.isNewline == true ? [] : [""]) + missingSettings + [""]
            try PosixFiles.replace(zooCfg, with: rest + lines.joined(separator: "\n"), like: zooCfg)
        }
    }
}
