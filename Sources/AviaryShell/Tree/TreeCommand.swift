import ArgumentParser
import AviaryClient
import AviaryCommandLine
import AviarySystem
import AviaryText

package struct TreeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "tree",
        abstract: "Show a tree whose nodes open and close, once or live.",
        discussion: """
            Prints PATH and the nodes below it. ▾ marks an open node, ▸ a closed one that has \
            children. Only what is shown is read, and at most 100 children of each node are shown \
            at first, so it works on trees of any size.

            With --follow, on a terminal, shows changes live, with sizes and ephemeral nodes. → \
            opens a node or shows more of its children, ← closes it, ↑ and ↓ move, q ends. PATH \
            need not exist yet.

            With --json it prints one object per line: path, open, more (the number of children \
            not shown), and the fields of the node's stat, if it may be read. Programs that need \
            every change can use `aviary shell watch -r`.

            Examples:
              aviary tree
                  The whole tree, or its upper levels if it is large.
              aviary tree /app --follow
                  Browse it while it changes.
              aviary tree --server zk1:2181,zk2:2181 /app --depth 1 --expand /app/hosts/a
                  The children of /app, and one node with its parents and children.

            Exit status: 0 success; 1 the node does not exist; 2 wrong usage, or the servers \
            failed.
            """)

    /// The maximum number of lines if no depth is given.
    private static let maximumLines = 500

    @OptionGroup var serverOptions: AuthenticatedServers

    @Option(
        help: ArgumentHelp(
            "The number of levels to open; by default as many as fit into 500 lines.",
            valueName: "levels"))
    var depth: Int?

    @Option(
        help: ArgumentHelp(
            "Also open this node and its parents; can be repeated.", valueName: "path"))
    var expand: [String] = []

    @Flag(
        name: [.customShort("s"), .long],
        help: "Add sizes, numbers of children, and ephemeral nodes.")
    var stat = false

    @Flag(help: "Print one JSON object per line.")
    var json = false

    @Flag(help: "Keep showing changes, on a terminal.")
    var follow = false

    @Argument(help: "The node to start at.")
    var path = "/"

    func validate() throws {
        for path in [path] + expand { try Path.validate(path) }
        if let outside = expand.first(where: { !Path($0).isWithin(Path(path)) }) {
            throw ValidationError("'\(outside)' is not below \(path).")
        }
        if let depth, depth < 0 { throw ValidationError("--depth is 0 or more.") }
        if json && follow { throw ValidationError("Only one of --json and --follow.") }
    }

    func run() async throws {
        let servers = try serverOptions.options()
        if follow && !Terminal.isAttached {
            throw ToolExit.unusable(
                "--follow needs a terminal; `aviary shell watch -r` prints changes into a pipe")
        }
        do {
            try await servers.withSession { zk in try await show(zk, servers) }
        } catch let exit as ExitCode {
            throw exit
        } catch {
            throw ToolExit.unusable("\(error)")
        }
    }

    @ShellActor
    private func show(_ zk: ZooKeeper, _ servers: ServerOptions) async throws {
        var tree = OpenTree(Path(path))
        for path in expand { tree.reveal(Path(path)) }
        let reader = TreeReader(tree)
        let lineLimit = follow ? Terminal().size.rows - 1 : Self.maximumLines
        try await reader.openLevels(depth, maximumLines: lineLimit, zk)
        if follow { return await TreeView(servers, reader).run(zk) }
        if reader.tree.nodes.isEmpty {
            let chroot = path == "/" ? zk.chroot : nil
            throw ToolExit.found(chroot?.absence ?? "there is no \(Path(path).shown)")
        }
        try print(reader.tree)
    }

    @ShellActor
    private func print(_ tree: OpenTree) throws {
        let output = Output()
        for line in tree.lines {
            if json {
                if case .node(let node, let isOpen) = line.content {
                    output.json { Self.write(line.path, node, isOpen: isOpen, to: &$0) }
                }
                continue
            }

            // An unreadable node would otherwise look like a leaf.
            let details = stat || line.isUnreadable ? line.details.map { "  " + $0 }.joined() : ""
            output.line(
                line.indent + line.marker + line.name(below: tree.top) + output.dim(details))
        }
        try output.finish()
    }

    private static func write(
        _ path: Path, _ node: OpenTree.Node, isOpen: Bool, to json: inout JSONWriter
    ) {
        json.beginObject()
        json.add("path", path)
        json.add("open", isOpen && node.childCount > 0)
        json.add("more", isOpen ? node.hiddenCount : node.childCount)
        if let stat = node.stat { json.add(stat) }
        json.endObject()
    }
}
