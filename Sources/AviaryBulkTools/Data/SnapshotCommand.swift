import ArgumentParser
import AviaryCommandLine
import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryText
import AviaryWire

struct SnapshotCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "snapshot",
        abstract: "Print the tree of a snapshot, or compare or check snapshots.",
        discussion: """
            Reads snapshot.<zxid> files of Aviary or ZooKeeper and never changes them. A \
            directory (a dataDir, or the version-2 in it) stands for its newest snapshot that can \
            be read; with --replay also for the logs after it, which is what a server would \
            start with.

            Prints a line for each node, children indented below their parent, in the order of \
            their names' bytes. With --json there is one object a line, parents first: path, \
            dataLength, base64 (with --data), czxid, mzxid, pzxid, ctime, mtime, version, \
            cversion, aversion, ephemeralOwner, numChildren as clients see them, kind \
            (persistent, ephemeral, container, ttl), ttlMilliseconds and acl.

            Examples:
              aviary snapshot /var/lib/aviary --path /app
                  The tree below /app as of the last snapshot.
              aviary snapshot /var/lib/aviary --replay --largest 10
                  The largest nodes and subtrees.
              aviary snapshot old/version-2/snapshot.9a --diff /var/lib/aviary
                  What was deleted (-), created (+) and changed (~) since.
              aviary snapshot --verify /var/lib/aviary
                  Check the snapshots for corruption.

            \(ToolExit.help)
            """)

    @Argument(help: "A snapshot, a directory of them, or a zoo.cfg.", completion: .file())
    var file: String

    @Option(
        help: ArgumentHelp(
            "Compare with another one; - is only in the first, + only in OTHER, ~ differs.",
            valueName: "other"), completion: .file())
    var diff: String?

    @Option(
        help: ArgumentHelp("List this many of the largest nodes and subtrees.", valueName: "count"))
    var largest: Int?

    @Option(
        help: ArgumentHelp("Only this path and what is below it.", valueName: "path"),
        transform: PathArgument.init)
    var path: PathArgument?

    @Flag(help: "Apply the logs after the snapshot, as startup would.")
    var replay = false

    @Option(
        help: ArgumentHelp(
            "With --replay: where the logs are, if elsewhere.", valueName: "directory"),
        completion: .directory)
    var logDir: String?

    @Flag(help: "Check checksum, structure and digest; of a directory, for every snapshot.")
    var verify = false

    @Flag(help: "Print the nodes' data too.")
    var data = false

    @Flag(help: "One JSON object a line.")
    var json = false

    func validate() throws {
        if [verify, diff != nil, largest != nil].filter({ $0 }).count > 1 {
            throw ValidationError("Only one of --verify, --diff and --largest.")
        }
        if let largest, largest < 1 { throw ValidationError("--largest must be at least 1.") }
        if verify && (path != nil || replay || data) {
            throw ValidationError("--verify cannot be combined with --path, --replay or --data.")
        }
        if logDir != nil && !replay { throw ValidationError("--log-dir needs --replay.") }
    }

    func run() throws {
        let output = Output()
        let progress = Progress()
        defer { progress.finish() }
        var isFine = true
        do throws(StorageError) {
            if verify {
                isFine = try verifyAll(try place(file), output, progress)
            } else {
                let tree = try load(file, progress)
                let printer = TreePrinter(
                    output: output, isJSON: json, withData: data, top: path?.path ?? .root)
                if let diff {
                    let other = try load(diff, progress)
                    progress.finish()
                    isFine = printer.printDifferences(tree.snapshot, other.snapshot)
                } else if let largest {
                    progress.finish()
                    printer.printLargest(largest, of: tree.snapshot)
                } else {
                    progress.finish()
                    isFine = printer.print(tree.snapshot)
                }
            }
        } catch {
            output.flush()
            progress.finish()
            throw ToolExit.because(error)
        }
        try output.finish()
        if !isFine { throw ToolExit.found }
    }

    private func place(_ path: String) throws(StorageError) -> Place {
        try Place(
            Place.isConfiguration(path) ? ServerDirectories(path, logDir: nil).snapshots() : path)
    }

    private func load(_ path: String, _ progress: Progress) throws(StorageError) -> DataTree {
        let place = try place(path)
        if place.file == nil { try ServerDirectories(path, logDir: nil).requireOneHistory() }
        let files = try place.open(progress)
        var recovery = Recovery(.tools)
        let tree: DataTree
        if let file = place.file {
            tree = try recovery.loadSnapshot(named: file, in: files)
        } else if replay {
            let directories = try ServerDirectories(path, logDir: logDir)
            try directories.requireLog()
            let logs = try Place.open(try directories.logs(), progress)
            tree = try recovery.dryRun(snapshots: files, logs: logs)
        } else {
            tree = try recovery.loadNewestSnapshot(in: files)
        }
        for note in recovery.notes { writeToStandardError("aviary: \(note)\n") }
        return tree
    }

    // MARK: Checking

    private func verifyAll(
        _ place: Place, _ output: Output, _ progress: Progress
    ) throws(StorageError) -> Bool {
        let files = try place.open(progress)
        var names = try SnapshotFile.all(in: files).map(\.name)
        if let file = place.file { names = [file] }
        if names.isEmpty {
            throw StorageError(.failed, "there is no snapshot in \(files.directory)")
        }
        var isFine = true
        for name in names {
            let verdict = try SnapshotVerdict(name, in: files)
            verdict.print(output, isJSON: json)
            isFine = isFine && verdict.isFine
        }
        return isFine
    }
}

/// The result of checking one snapshot.
struct SnapshotVerdict {
    private let name: String
    private let directory: String
    /// Why the snapshot cannot be loaded; nil if it can.
    private var damage: StorageError?
    private var zxid = Zxid.zero
    private var nodes = 0
    private var sessions = 0
    private var digest: UInt64 = 0
    private var digestVerdict = Recovery.DigestVerdict.absent
    private var notes: [String] = []

    init(_ name: String, in files: borrowing ServerFiles) throws(StorageError) {
        self.name = name
        directory = files.directory
        var recovery = Recovery(.tools)
        do throws(StorageError) {
            let tree = try recovery.loadSnapshot(named: name, in: files)
            zxid = tree.lastProcessedZxid
            nodes = tree.nodeCount
            sessions = tree.sessions.count
            digest = tree.digest
            digestVerdict = recovery.digestVerdict(of: tree)
            notes = recovery.notes
        } catch {
            if error.code != .corrupt { throw error }
            damage = error
        }
    }

    var isFine: Bool {
        if damage != nil { return false }
        if case .differs = digestVerdict { return false }
        return true
    }

    private var digestWords: String {
        switch digestVerdict {
        case .matches: "digest matches"
        case .differs(let expected):
            "digest is 0x\(String(digest, radix: 16)), should be 0x\(String(expected, radix: 16))"
        case .fuzzy(let zxid): "holds some transactions up to \(zxid)"
        case .absent: "no digest"
        }
    }

    func print(_ output: Output, isJSON: Bool) {
        if isJSON {
            output.json(json)
        } else if let damage {
            output.line("\(output.bold("\(directory)/\(name)"))  \(output.bad("damaged"))")
            output.line("  \(damage.message)")
        } else {
            output.line(
                [
                    output.bold("\(directory)/\(name)"), Words.count(nodes, "node"),
                    Words.count(sessions, "session"),
                    isFine ? output.good(digestWords) : output.bad(digestWords),
                ].joined(separator: "  "))
            for note in notes { output.line("  \(note)") }
        }
    }

    private var json: JSONObject {
        let file: JSONObject = ["directory": directory, "file": name]
        if let damage {
            return file.adding([
                "verdict": "damaged", "message": damage.message, "offset": damage.offset,
            ])
        }

        let verdict: JSONObject =
            switch digestVerdict {
            case .matches: ["digestVerdict": "matches"]
            case .differs(let expected):
                ["digestVerdict": "differs", "expectedDigest": "0x\(String(expected, radix: 16))"]
            case .fuzzy(let zxid): ["digestVerdict": "fuzzy", "fuzzyUntil": "\(zxid)"]
            case .absent: ["digestVerdict": "absent"]
            }
        let tree: JSONObject = [
            "verdict": isFine ? "whole" : "digest differs", "zxid": "\(zxid)", "nodes": nodes,
            "sessions": sessions, "digest": "0x\(String(digest, radix: 16))", "notes": notes,
        ]
        return file.adding(tree, verdict)
    }
}
