import AviaryCore
package import AviaryStorage
import AviarySystem
import AviaryText
import AviaryWire
import Zab

/// The recovery and startup settings, shared by the server and the offline tools.
extension ServerConfiguration {
    /// The operator's marker that an empty database is intended. It is in `dataLogDir`, beside
    /// `version-2`, which may be a symbolic link.
    ///
    /// Source: FileTxnSnapLog.restore, ZooKeeper 3.9.5.
    package var initializeFile: String { "\(dataLogDir)/\(Recovery.initializeFile)" }

    package func recoverySettings() -> Recovery.Settings {
        var settings = Recovery.Settings(hashSeed: .random(in: 1...UInt64.max))
        settings.clock = { Clock.now.monotonicMilliseconds }
        settings.extendedTypes = core.extendedTypes
        settings.trustsEmpty = snapshotTrustEmpty
        if ensemble != nil {
            settings.historyLimit = quorum.historyLimit
            settings.historyByteLimit = core.effectiveBudget.historyBytes
        }
        return settings
    }

    /// The startup settings of an ensemble member; nil for a standalone server.
    package func startupSettings() throws(StorageError) -> MemberStartup.Settings? {
        guard let ensemble else { return nil }
        var settings = MemberStartup.Settings(
            server: core.server,
            listed: StoredMembership(committed: ensemble, proposed: proposedEnsemble),
            recovery: recoverySettings())
        if Files.exists("\(dataDir)/\(FormerMembers.name)") {
            settings.former = try FormerMembers(in: PosixFiles(reading: dataDir))
        }
        settings.mayReconfigure = core.reconfigEnabled
        settings.discardedMembership = discardedMembership
        settings.bootstrap = bootstrapPolicy
        settings.preallocates = preAllocSizeKiB > 0
        return settings
    }

    var bootstrapPolicy: BootstrapPolicy {
        var settings = bootstrap
        settings.hasInitializeFile = Files.exists(initializeFile)
        return BootstrapPolicy(settings)
    }

    /// The members that a server would start with, if there is any data to overrule `zoo.cfg`.
    ///
    /// - Throws: `misplaced` if the server would refuse to start.
    package func storedMembership() throws(StorageError) -> StoredMembership? {
        guard ensemble != nil, FileKind(snapshotDirectory) != .absent,
            let settings = try startupSettings()
        else { return nil }
        var startup = MemberStartup(settings)
        try startup.dryRunMembership(
            snapshots: PosixFiles(reading: snapshotDirectory),
            logs: PosixFiles(reading: Files.exists(logDirectory) ? logDirectory : snapshotDirectory)
        )
        return startup.membership
    }

    /// Checks for snapshots and logs that were copied one level above or below `version-2`.
    package func checkForMisplacedFiles() throws(StorageError) {
        let inner = [snapshotDirectory, logDirectory].flatMap { Files.names(in: $0) ?? [] }
        for directory in [dataDir, dataLogDir] {
            let nested = "\(directory)/\(Recovery.versionDirectory)/\(Recovery.versionDirectory)"
            try MisplacedFiles.check(
                Files.names(in: directory) ?? [], nested: Files.names(in: nested) ?? [],
                in: directory, inner: inner, isLogDir: directory == dataLogDir)
        }
    }

    /// Refuses a backup as `dataDir` or `dataLogDir`. Its sessions would come back without their later
    /// writes, and the server would purge its history.
    package func checkForBackup() throws(StorageError) {
        let logs = (try? PosixFiles(reading: logDirectory))?.directory
        for directory in [dataDir, dataLogDir] {
            let inner = "\(directory)/\(Recovery.versionDirectory)"
            let isBackup: Bool
            if FileKind(inner) == .absent {
                // A continuous backup has no `version-2` until its first snapshot has arrived.
                isBackup = FileKind("\(directory)/\(Backup.incomingDirectory)") == .directory
            } else if Files.exists("\(inner)/\(StateFile.selfContained.name)") {
                let files = try PosixFiles(reading: inner)
                isBackup =
                    try DirectoryKind(of: files, logs: PosixFiles(reading: logs ?? inner))
                    == .backup
            } else {
                isBackup = false
            }
            guard isBackup else { continue }

            throw StorageError(
                .misplaced,
                "\(directory) holds a backup, and a server that started on it could give a lock to two "
                    + "clients; keep the backup outside dataDir and dataLogDir, and create the server's "
                    + "data from it with: aviary restore BACKUP \(file.map(Words.forShell) ?? "ZOO_CFG")"
            )
        }
    }

    /// Refuses to start a standalone server on an ensemble member's data, because its writes would
    /// diverge from the ensemble's. A `zoo.cfg` that lists one voter selects standalone mode.
    package func checkStandaloneStart(on stored: StoredMembership?) throws(StorageError) {
        guard let stored, stored.latest.voters.count > 1, stored.latest.version.counter > 0,
            let listedEnsemble, stored.sharesAddress(with: listedEnsemble),
            !stored.isDiscarded(by: discardedMembership)
        else { return }
        throw StorageError(
            .misplaced,
            "zoo.cfg makes this a standalone server, but its data has membership version "
                + "\(stored.latest.version.hexadecimal) with \(stored.latest.voters.count) voters; set standaloneEnabled=false"
        )
    }
}
