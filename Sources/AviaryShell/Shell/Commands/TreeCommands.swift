import AviaryBulkTools
import AviaryClient
import AviaryCommandLine
import AviaryText

extension Command {
    /// Commands that operate on a subtree.
    static let treeCommands = [deleteall, tree, du, find]

    private static let deleteall = Command(
        "deleteall", "path [-b batch size]",
        "Deletes a node and all below it; on a terminal, says how many and asks first.",
        options: [
            CommandOption("b", "size", "how many deletes at a time, all of which succeed or none"),
            CommandOption("yes", "do not ask"),
            CommandOption("dry-run", "say how many, delete none"),
        ], minimumArguments: 1
    ) { shell, invocation async throws(ShellError) in
        let batch: Int? = try invocation.number("b", orSay: "-b argument must be an int value")
        if let batch, batch < 1 { throw ShellError("-b needs a size of at least 1") }
        let top = try invocation.path(0)
        let paths = try await shell.paths(from: top)
        let count = Words.count(paths.count, "node")
        if invocation.has("dry-run") {
            shell.answer(.number(top, "wouldDelete", paths.count))
            return
        }
        if let input = shell.input, !invocation.has("yes") {
            let question = "Delete \(count), \(top.shown) and all below it? [y/N] "
            guard await input.confirm(question) else {
                shell.console.line("Nothing was deleted.")
                return
            }
        }
        // A subtree that fits into one multi is deleted atomically without `removeRecursive`.
        let size = batch ?? 1000
        let isDone =
            batch == nil && paths.count > size
            ? try await shell.deleteAtomically(top, count: paths.count) : false
        if !isDone, await !shell.client.delete(paths, batchSize: size) {
            throw ShellError(Shell.deleteFailure)
        }
        if shell.form != .plain || shell.input != nil {
            shell.answer(.text("Deleted \(count)", "message"))
        }
    }

    private static let tree = Command(
        "tree", "[--depth count] [-s] [path]", "Prints a node and its descendants as a tree.",
        options: [
            CommandOption("depth", "count", "this many levels below the node"),
            CommandOption("s", "with bytes and versions"),
        ]
    ) { shell, invocation async throws(ShellError) in
        let top = invocation.arguments.isEmpty ? Path.root : try invocation.path(0)
        let depth: Int = try invocation.number("depth", orSay: "--depth needs a number") ?? .max
        let nodes = try await shell.nodes(from: top)
        TreeDrawing(depth: depth, withStat: invocation.has("s"), isJSON: shell.form == .json)
            .write(nodes, below: top, to: shell.console.output)
    }

    private static let du = Command(
        "du", "[--depth count] [path]",
        "Prints how many nodes and bytes are below each child, the largest first.",
        options: [CommandOption("depth", "count", "levels to list; 1 by default")]
    ) { shell, invocation async throws(ShellError) in
        let top = invocation.arguments.isEmpty ? Path.root : try invocation.path(0)
        let depth: Int = try invocation.number("depth", orSay: "--depth needs a number") ?? 1
        let nodes = try await shell.nodes(from: top)
        shell.printUsage(top, SubtreeUsage.of(nodes, below: top, depth: max(0, min(depth, 1000))))
    }

    private static let find = Command(
        "find", "[--name pattern] [--data text] [--ephemeral] [--larger bytes] [path]",
        "Prints the paths of the nodes below a node that match all options.",
        options: [
            CommandOption(
                "name", "pattern", "the name matches; * is any text, ? any character, [ab] a or b"),
            CommandOption("data", "text", "the data holds this text"),
            CommandOption("ephemeral", "a session owns it"),
            CommandOption("owner", "session", "this session owns it, as 0x10000115791007f"),
            CommandOption("larger", "bytes", "the data has more than this many bytes"),
            CommandOption("empty", "there are no children"),
        ]
    ) { shell, invocation async throws(ShellError) in
        let top = invocation.arguments.isEmpty ? Path.root : try invocation.path(0)
        let wanted = try NodeFilter(invocation)
        let nodes = try await shell.nodes(from: top)
        let (output, isJSON) = (shell.console.output, shell.form == .json)
        do throws(ClientError) {
            try await wanted.search(nodes, shell.client) { output.write($0, isJSON: isJSON) }
        } catch {
            throw ShellError(error)
        }
    }
}

extension NodeFilter {
    fileprivate init(_ invocation: Invocation) throws(ShellError) {
        self.init()
        pattern = invocation.value("name")
        data = invocation.value("data").map { Array($0.utf8) }
        isEphemeral = invocation.has("ephemeral")
        isEmpty = invocation.has("empty")
        larger = try invocation.number("larger", orSay: "--larger needs a number of bytes")
        if let text = invocation.value("owner") {
            let digits = text.hasPrefix("0x") ? text.dropFirst(2) : text[...]
            guard let number = UInt64(digits, radix: 16) else {
                throw ShellError("--owner needs a session, as 0x10000115791007f")
            }
            owner = Int64(bitPattern: number)
        }
    }
}

extension Shell {
    fileprivate static let deleteFailure = "Failed to delete some node(s) in the subtree!"

    /// The paths of a subtree, parents first.
    func paths(from top: Path) async throws(ShellError) -> [Path] {
        do { return try await TreeWalk.paths(client, top) } catch { throw ShellError(error) }
    }

    fileprivate func nodes(from top: Path) async throws(ShellError) -> [TreeWalk.Node] {
        do { return try await TreeWalk.nodes(client, top) } catch { throw ShellError(error) }
    }

    /// Deletes a subtree in one transaction, unless it now has more nodes than the `count` shown to
    /// the user.
    ///
    /// - Returns: false if the server does not support `removeRecursive`, or has rejected the
    ///   request.
    fileprivate func deleteAtomically(_ top: Path, count: Int) async throws(ShellError) -> Bool {
        do throws(ClientError) {
            guard try await client.supports(.removeRecursive) else { return false }
            try await client.submit(.removeRecursive(top, limit: UInt32(clamping: count))).value
            return true
        } catch {
            guard error.refusal != nil else { throw ShellError(Self.deleteFailure) }
            return false
        }
    }

    fileprivate func printUsage(_ top: Path, _ usages: [SubtreeUsage]) {
        if form == .json {
            for usage in usages {
                console.json { json in
                    json.beginObject()
                    json.add("path", usage.path)
                    json.add("nodes", usage.nodes)
                    json.add("bytes", usage.bytes)
                    json.endObject()
                }
            }
            return
        }
        var table = TextTable([("BYTES", .right), ("NODES", .right), ("PATH", .left)])
        for usage in usages { table.add(["\(usage.bytes)", "\(usage.nodes)", usage.path.shown]) }
        console.lines(table.lines(emphasize: console.bold))
    }
}
