import AviaryCommandLine
import AviaryConfiguration
import AviaryStorage
import AviarySystem
import AviaryText
import AviaryWire

/// Moves a server's data aside: each `version-2` is renamed, and replaced by an empty directory.
struct SetAside {
    struct Move: Hashable, Encodable {
        let from: String
        let to: String
    }

    /// The last zxid that can be read from the files, which may be damaged.
    let lastZxid: Zxid
    /// The renames, snapshots before logs. This order is safe if it is interrupted: a server
    /// refuses to start on logs alone, but would start on snapshots without their logs.
    let moves: [Move]
    /// A member's stored membership, which is kept in the `dataDir`.
    private(set) var members: StoredMembership?
    /// The former members file; nil unless the data is a member's.
    private(set) var formerMembers: FormerMembersFile?

    /// The command-line arguments that name the dataDir and the dataLogDir, for `undo`.
    private let arguments: [String]

    /// Plans the moves, without changing any file.
    ///
    /// - Throws: `inUse` if a server is using one of the directories; `failed` if only one
    ///   directory was found.
    init(_ directories: ServerDirectories, at time: Timestamp) throws(StorageError) {
        arguments =
            [directories.dataDir]
            + (directories.logDir == directories.dataDir ? [] : ["--log-dir", directories.logDir])
        let isConfigured = { (path: String) in
            path == directories.configuration?.dataDir
                || path == directories.configuration?.dataLogDir
        }
        let data = try Self.directory(
            directories.dataDir, isOuter: isConfigured(directories.dataDir))
        let logs = try Self.directory(directories.logDir, isOuter: isConfigured(directories.logDir))
        var last = Zxid.zero
        if let first = data ?? logs {
            last = try NewestZxid.find(
                snapshots: try PosixFiles(reading: first),
                logs: try PosixFiles(reading: logs ?? first))
        }
        lastZxid = last
        moves = (data == logs ? [data] : [data, logs]).compactMap(\.self)
            .filter { !(Files.names(in: $0) ?? []).isEmpty }
            .map { Move(from: $0, to: "\($0).\(last).\(time.forFileNames)") }
        for move in moves { try Self.checkThatNoneUses(move.from) }
        if let data, try DirectoryKind(of: PosixFiles(reading: data)).hasMemberState {
            formerMembers = FormerMembersFile(in: directories.outerDataDir)
            members = try formerMembers?.latest(with: PosixFiles(reading: data))
        }
        guard !directories.isLogDirStated, let data, !Self.hasLogs(in: directories.dataDir) else {
            return
        }
        try directories.requireLog()
        let files = try PosixFiles(reading: data)
        if try SnapshotFile.all(in: files).isEmpty, try !LogFile.names(in: files).isEmpty {
            throw StorageError(
                .failed,
                "\(data) has logs and no snapshot, so it may be only the dataLogDir; pass the "
                    + "server's zoo.cfg, or its dataDir and --log-dir")
        }
    }

    /// The `version-2` of a directory, by its canonical path; nil if there is none.
    ///
    /// - Parameter isOuter: whether the path is known not to name a `version-2` itself.
    private static func directory(_ path: String, isOuter: Bool) throws(StorageError) -> String? {
        guard FileKind(path) == .directory else {
            throw StorageError(.failed, "\(path) is not a directory, or is not accessible")
        }
        let isInner = path.split(separator: "/").last.map(String.init) == Recovery.versionDirectory
        let inner = isInner && !isOuter ? path : "\(path)/\(Recovery.versionDirectory)"
        return FileKind(inner) == .absent ? nil : try PosixFiles(reading: inner).directory
    }

    /// - Parameter directory: a canonical path.
    static func isInUse(_ directory: String) -> Bool {
        do throws(StorageError) { try checkThatNoneUses(directory) } catch {
            // On a file system without locks, no server of Aviary's runs.
            return error.code == .inUse
        }
        return false
    }

    static func checkThatNoneUses(_ directory: String) throws(StorageError) {
        let files = try PosixFiles(reading: directory)
        do throws(StorageError) { _ = try DirectoryLock(files) } catch {
            guard error.code == .inUse else { throw error }
            throw StorageError(.inUse, "a server uses \(directory); stop it first")
        }
        // Apache's server takes no lock, so detect it by its open log file.
        if let process = ProcessTree.writer(below: directory) {
            throw StorageError(
                .inUse, "process \(process) writes to files in \(directory); stop it first")
        }
    }

    /// Performs all moves, or rolls back those that were done.
    func carryOut() throws(StorageError) {
        try formerMembers?.write(members)
        var done: [Move] = []
        do throws(StorageError) {
            for move in moves {
                try Self.carryOut(move)
                done.append(move)
                try NewDirectory.syncParent(of: move.from)
            }
        } catch {
            for move in done.reversed() {
                if (try? Files.rename(move.to, to: move.from)) == nil {
                    writeToStandardError("aviary: \(move.from) is now \(move.to); rename it back\n")
                }
            }
            throw error
        }
    }

    /// Performs one move, and leaves an empty directory with the same owner: the server may lack
    /// permission to create it.
    private static func carryOut(_ move: Move) throws(StorageError) {
        let old = try attempt("look at \(move.from)") { try Files.status(of: move.from) }
        try attempt("rename \(move.from) to \(move.to)") {
            try Files.rename(move.from, to: move.to)
        }
        do throws(Errno) {
            try Files.makeDirectory(move.from, mode: 0o700)
            try Files.setOwner(of: move.from, like: old)
            try Files.setMode(old.mode & 0o7777, of: move.from)
        } catch {
            writeToStandardError(
                "aviary: \(move.from) could not be recreated; create it for the server's user\n")
        }
    }

    /// A shell command that restores the data, even if there is new data by then.
    var undo: String {
        let words = ["aviary", "data", "set-aside"] + arguments
        let commands = [words] + moves.map { ["mv", "-T", $0.to, $0.from] }
        return commands.map { $0.map(Words.forShell).joined(separator: " ") }
            .joined(separator: " && ")
    }
}

extension SetAside {
    /// The names of the set-aside directories in a dataDir.
    static func names(in dataDir: String) -> [String] {
        (Files.names(in: dataDir) ?? []).filter {
            $0.hasPrefix("\(Recovery.versionDirectory).0x")
        }
    }

    /// Whether a dataDir's set-aside directories contain transaction logs, which shows that the
    /// server keeps its logs in the dataDir.
    private static func hasLogs(in dataDir: String) -> Bool {
        names(in: dataDir).contains {
            (Files.names(in: "\(dataDir)/\($0)") ?? []).contains(where: LogFile.isLog)
        }
    }

    /// The latest epoch in a dataDir's set-aside directories; 0 if there are none.
    static func latestEpoch(in dataDir: String) throws(StorageError) -> Int64 {
        var latest: Int64 = 0
        for name in names(in: dataDir) {
            let files = try PosixFiles(reading: "\(dataDir)/\(name)")
            latest = max(latest, try NewestZxid.epoch(snapshots: files, logs: files))
            // The logs may have been elsewhere, so also use the zxid in the directory's name.
            let zxid = name.split(separator: ".").dropFirst().first?.dropFirst(2)
            let value = zxid.flatMap { Int64($0, radix: 16) } ?? 0
            latest = max(latest, Int64(Zxid(value).epoch))
        }
        return latest
    }
}
