import ArgumentParser
import AviaryCommandLine
import AviaryCore
import AviaryStorage
import AviaryText
import AviaryWire
import FoundationEssentials

struct ImportTreeCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "import",
        abstract: "Write a data directory from the file of `aviary migrate export`.",
        discussion: """
            The server must be stopped, and have no data. The new files are read back, and each node is \
            compared with the export. Import the same file on every member.

            With --json there is one object: nodes (the number imported), epoch, digest and \
            largestValueBytes.

            Example:
              aviary migrate import tree.jsonl /etc/aviary/zoo.cfg

            Exit status: 0 written and verified; 1 the export is incomplete or malformed; 2 wrong usage, or \
            a file could not be read or written.
            """)

    @Argument(help: "The export.", completion: .file())
    var file: String

    @Argument(
        help: "A new directory, a dataDir without data, or the zoo.cfg that names one.",
        completion: .file())
    var newDir: String

    @Flag(help: "Print one JSON object.")
    var json = false

    /// Keeper does not limit values to 1 MiB.
    private static let maximumLineByteCount = 512 << 20

    func run() throws {
        let output = Output()
        do throws(StorageError) {
            let server = try RestoredDirectory.emptyTarget(newDir)
            let export = try ExportFile(file, maximumLineByteCount: Self.maximumLineByteCount) {
                StorageError(.failed, $0)
            }
            var tree = DataTree(emptyWithHashSeed: .random(in: 1...UInt64.max), extendedTypes: true)
            var (newest, largest) = (Zxid.zero, 0)
            var fingerprints: Set<Int> = []
            let count = try forEachNode(
                in: export, "loaded", else: "is repeated, or comes before its parent"
            ) { node in
                newest = max(newest, node.stat.czxid, node.stat.mzxid, node.stat.pzxid)
                largest = max(largest, node.data?.count ?? 0)
                fingerprints.insert(node.fingerprint)
                return Self.add(node, to: &tree)
            }
            // It follows from the export alone, so that all members get the same history.
            let epoch = try RestoredEpoch.choose(
                named: Int64(newest.epoch) + 2, after: Int64(newest.epoch), atMilliseconds: 0)
            tree.beginEpoch(epoch)
            let snapshot = tree.snapshot
            _ = try RestoredDirectory(dataDir: server.dataDir).write(tree) {
                files throws(StorageError) in
                try Restoration.write(snapshot, starting: epoch, to: &files)
            } accept: { written throws(StorageError) in
                try verify(written.snapshot, has: fingerprints, of: export)
            }
            report(count, epoch: epoch, digest: snapshot.digest, largest: largest, to: output)
        } catch {
            throw ToolExit.because(error)
        }
        try output.finish()
    }

    /// - Parameter problem: what is wrong with a node for which `accept` returns false.
    /// - Returns: the number of nodes.
    private func forEachNode(
        in export: ExportFile<StorageError>, _ done: String, else problem: String,
        accept: (ExactNode) -> Bool
    ) throws(StorageError) -> Int {
        let progress = Progress()
        defer { progress.finish() }
        var (count, total) = (0, 1)
        let decoder = JSONDecoder()
        try export.rewind()
        while let line = try export.next() {
            guard let node = ExactNode(json: line.bytes, decoder),
                count > 0 || node.path == .root && node.total != nil
            else {
                throw StorageError(
                    .corrupt,
                    "\(file), line \(line.number): this is not as `aviary migrate export` writes it"
                )
            }
            guard accept(node) else {
                throw StorageError(
                    .corrupt, "\(file), line \(line.number): \(node.path.shown) \(problem)")
            }
            (count, total) = (count + 1, node.total ?? total)
            progress.show("\(count) of \(total) nodes \(done)")
        }
        guard count == total else {
            throw StorageError(
                .corrupt, "\(file) has \(count) of its \(total) nodes; copy it again")
        }
        return count
    }

    private static func add(_ node: ExactNode, to tree: inout DataTree) -> Bool {
        guard tree.nodeCount == 0 else {
            return tree.find(node.path) == nil
                && tree.load(path: node.path.bytes, data: node.data, acl: node.acl, stat: node.stat)
        }
        tree.load(path: [], data: node.data, acl: node.acl, stat: node.stat)
        tree.loadReservedNodes()
        return true
    }

    /// Compares each node with the export, which is decoded again only to name one that differs.
    private func verify(
        _ tree: TreeSnapshot, has fingerprints: Set<Int>, of export: ExportFile<StorageError>
    ) throws(StorageError) {
        let progress = Progress()
        var missing = fingerprints
        var walk = tree.sorted
        while let node = walk.next() {
            let written = ExactNode(
                path: walk.path.isEmpty ? .root : Path(walk.path), data: node.data,
                acl: tree.acls[node.acl],
                stat: node.stat, total: nil)
            missing.remove(written.fingerprint)
            progress.show(
                "\(fingerprints.count - missing.count) of \(fingerprints.count) nodes verified")
        }
        progress.finish()
        if missing.isEmpty { return }

        _ = try forEachNode(in: export, "searched", else: "differs in the new files") {
            !missing.contains($0.fingerprint)
        }
        throw StorageError(
            .corrupt, "the new files differ from \(file), which has changed meanwhile")
    }

    private func report(_ count: Int, epoch: Int64, digest: UInt64, largest: Int, to output: Output)
    {
        if json {
            return output.json([
                "nodes": count, "epoch": epoch, "digest": "0x\(String(digest, radix: 16))",
                "largestValueBytes": largest,
            ])
        }
        output.line(
            output.good(
                "Imported \(Words.count(count, "node")), each verified against \(file)"))
        output.line("  digest         0x\(String(digest, radix: 16))")
        let advice =
            largest < ServerSettings().maximumFrameLength
            ? "" : "; jute.maxbuffer must be above that"
        output.line("  largest value  \(Words.count(largest, "byte"))\(advice)")
    }
}
