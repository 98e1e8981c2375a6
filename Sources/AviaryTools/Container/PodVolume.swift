import ArgumentParser
import AviaryBulkTools
import AviaryCommandLine
import AviaryConfiguration
import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryWire
import Zab

/// A container's data directories, before its server starts.
struct PodVolume {
    let dataDir: String
    private let logDir: String

    init(_ paths: ContainerPaths) {
        dataDir = paths.dataDir
        logDir = paths.logDir ?? paths.dataDir
    }

    private var snapshots: String { "\(dataDir)/\(Recovery.versionDirectory)" }

    /// Whether the volume has data. Damaged data counts as data, and so does a log without
    /// snapshots.
    func hasData() throws(StorageError) -> Bool {
        for directory in [snapshots, "\(logDir)/\(Recovery.versionDirectory)"]
        where FileKind(directory) != .absent {
            let files = try PosixFiles(reading: directory).list()
            if files.contains(where: { StateFile.isData(named: $0.name) }) { return true }
        }
        return false
    }

    /// The membership lines of a pod's `zoo.cfg`.
    ///
    /// A volume with data keeps its stored membership, which only a reconfiguration changes. If it
    /// used the chart's list instead, a pod that restarts during an upgrade would disagree with its
    /// peers about the voters. On a volume without data the chart's list applies, and a membership
    /// from before a `set-aside` or `restore` must not override it.
    func memberSettings(_ pods: PodList) throws -> [String] {
        try FormerMembersFile(in: dataDir).forget()
        let own = try pods.own().id

        // A pod that joins an ensemble assumes lines with a client port until its leader has sent the
        // real ones. Apache's servers elect nobody whose lines differ from theirs, and a line that
        // gained the port later would open it on all addresses.
        let assumed = EnsembleConfiguration(members: pods.membersWithClientPort)
        var start = assumed
        if try hasData() {
            var files = try PosixFiles(directory: snapshots)
            if let stored = try StoredMembership.load(from: files)?.latest {
                let isSameEnsemble = stored.members.contains { known in
                    pods.members.contains { $0.addresses == known.addresses }
                }
                if isSameEnsemble { start = stored.with(stored.member(own) ?? assumed.member(own)) }
            } else if case let kind = try DirectoryKind(of: files), kind != .backup {
                // Unless the data is Apache's, this pod has bootstrapped the ensemble.
                if kind.hasMemberState {
                    start = EnsembleConfiguration(members: pods.members)
                }
                try StoredMembership(committed: start).save(to: &files)
            }
        }

        // Beside a port in the line, this key would make clientPortAddress=127.0.0.1 a contradiction.
        let port =
            start.member(own)?.clientAddress == nil ? ["clientPort=\(PodList.clientPort)"] : []
        return start.members.map { "server.\($0.id)=\($0.text)" } + port + Self.fixedSettings
    }

    /// Settings that prevent a server from bootstrapping an ensemble by itself. Instead,
    /// `aviary container bootstrap` does that by creating pod 0's initial data.
    static let fixedSettings = ["joinOnly=true", "reconfigEnabled=true", "standaloneEnabled=false"]

    /// Starts a new history, from an empty tree or a backup. The volume must have no data.
    func found(from backup: String?) throws {
        var files = try PosixFiles(directory: snapshots)
        for file in try files.list() where !StateFile.isData(named: file.name) {
            try files.remove(file.name)
        }
        // Remove leftovers of an earlier attempt: every container's first process has the same pid,
        // and so the same temporary name.
        NewDirectory(snapshots).abandon(inner: nil)
        if let backup {
            return try BulkCommands.restore([backup, dataDir, "--forget-members"])
        }
        let target = RestoredDirectory(dataDir: dataDir)
        let empty = try Place.open(snapshots, Progress())
        let epoch = try target.chooseEpoch(named: nil, empty, empty)
        var tree = DataTree(hashSeed: 1, extendedTypes: false)
        tree.beginEpoch(epoch)
        // An id from the tree would be the same for every new ensemble.
        _ = try target.write(
            tree, epoch: epoch, historyID: .random(in: 1...UInt64.max), epochsFrom: empty)
    }
}
