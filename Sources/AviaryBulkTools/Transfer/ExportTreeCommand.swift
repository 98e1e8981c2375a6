import ArgumentParser
import AviaryCommandLine
import AviarySystem
import AviaryText

struct ExportTreeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "export",
        abstract: "Export the tree of ClickHouse Keeper, with counters, versions, times and zxids.",
        discussion: """
            Stop all clients first: the export is refused if a node changes while it runs. Ephemeral nodes, \
            /keeper and /zookeeper are left out. No node is changed, but reading a sequence counter needs \
            the permission to create. docs/applications.md#clickhouse has the procedure.

            With --json there is one object: nodes (the number exported) and droppedEphemerals \
            (the number of ephemeral nodes left out).

            Example:
              aviary migrate export tree.jsonl --server keeper1:9181

            Exit status: 0 exported; 1 the tree changed; 2 wrong usage, or a node or the file could not \
            be read or written.
            """)

    @Argument(help: "The file to create.", completion: .file())
    var file: String

    @Flag(help: "Print one JSON object.")
    var json = false

    @OptionGroup var connection: AuthenticatedServers

    func run() async throws {
        if file.isEmpty { throw ToolExit.unusable("an empty path names no file") }
        if Files.exists(file) { throw ToolExit.unusable("\(file) exists; name a new file") }
        let target = NewDirectory(file)
        let counts: (nodes: Int, ephemerals: Int)
        do {
            let descriptor = try attempt("make \(file)") {
                try Descriptor.open(target.temporaryPath, .createNew, permissions: 0o600)
            }
            defer { descriptor.close() }
            counts = try await connection.options().withSession { zk in
                let export = try await ExactExport(of: zk, to: descriptor)
                return (export.nodeCount, export.ephemeralCount)
            }
            try descriptor.sync()
            try target.complete()
        } catch {
            try? Files.remove(target.temporaryPath)
            throw ToolExit.unusable(because: error)
        }
        if counts.ephemerals > 0 {
            writeToStandardError(
                "aviary: warning: left out \(Words.count(counts.ephemerals, "ephemeral node")), so a client may still be "
                    + "running; whatever it writes from now on is not in the export\n")
        }
        let output = Output()
        if json {
            output.json(["nodes": counts.nodes, "droppedEphemerals": counts.ephemerals])
        } else {
            output.line("Exported \(Words.count(counts.nodes, "node")) to \(file)")
        }
        try output.finish()
    }
}
