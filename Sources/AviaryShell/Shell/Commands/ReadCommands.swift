import AviaryBulkTools
import AviaryClient
import AviaryCommandLine
import AviaryText

extension Command {
    /// Commands that read nodes.
    static let readCommands = [get, stat, ls, getAllChildrenNumber, getEphemerals]

    private static let watchOption = CommandOption("w", "set a one-time watch")
    private static let statOption = CommandOption("s", "print the node's stat, too")

    private static let get = Command(
        "get", "[-s] [-w] [-b] [-x] path", "Prints a node's data.",
        options: [
            statOption, watchOption,
            CommandOption("b", "the data in base64"),
            CommandOption("x", "the data as hexadecimal numbers and ASCII"),
            CommandOption("raw", "exactly the data's bytes, without a newline"),
        ], minimumArguments: 1, usedArguments: 2
    ) { shell, invocation async throws(ShellError) in
        let isDeprecated = shell.complainOfOldForm(invocation, "get [-s] [-w] path")
        let path = try invocation.path(0)
        if invocation.has("raw") {
            let hasOthers = ["s", "w", "b", "x"].contains { invocation.has($0) }
            if hasOthers || isDeprecated || shell.form != .plain {
                throw ShellError("--raw cannot be combined with -s, -w, -b, -x, --json or --table")
            }
            shell.console.raw(try await shell.data(path, watched: false).data)
            return
        }
        let form: DataForm =
            invocation.has("b") ? .base64 : invocation.has("x") ? .hexDump : .text
        let data = try await shell.data(path, watched: invocation.has("w") || isDeprecated)
        shell.answer(.data(path, data, stat: invocation.has("s"), form))
    }

    private static let stat = Command(
        "stat", "[-w] path", "Prints when, how often and in which transactions a node changed.",
        options: [watchOption], minimumArguments: 1, usedArguments: 2
    ) { shell, invocation async throws(ShellError) in
        let isDeprecated = shell.complainOfOldForm(invocation, "stat [-w] path")
        let path = try invocation.path(0)
        let stat = try await shell.stat(path, watched: invocation.has("w") || isDeprecated)
        guard let stat else {
            let chroot = path == .root ? shell.client.chroot : nil
            let detail = chroot.map { "; \($0.absence)" } ?? ""
            throw ShellError("Node does not exist: \(path)\(detail)")
        }
        shell.answer(.stat(path, stat))
    }

    private static let ls = Command(
        "ls", "[-s] [-w] [-R] path", "Lists a node's children.",
        options: [
            CommandOption("?", "help"),
            CommandOption("R", "recurse"),
            CommandOption("s", "stat"),
            CommandOption("w", "watch"),
        ], minimumArguments: 0, usedArguments: 2
    ) { shell, invocation async throws(ShellError) in
        if invocation.has("?") {
            shell.console.line("usage: ls [options] path")
            for option in invocation.command.options {
                shell.console.line(" -\(option.name)   \(option.help)")
            }
        }
        if invocation.arguments.isEmpty { throw .usage(invocation.command) }
        let isDeprecated = shell.complainOfOldForm(invocation, "ls [-w] path")
        let path = try invocation.path(0)
        let isWatched = invocation.has("w") || isDeprecated
        if invocation.has("R") {
            try await shell.listAll(path, watched: isWatched)
            return
        }
        let children = try await shell.children(path, watched: isWatched)
        if shell.form == .table {
            shell.answer(.listing(path, try await shell.stats(children.names, below: path)))
        } else {
            shell.answer(.children(path, children, stat: invocation.has("s")))
        }
    }

    private static let getAllChildrenNumber = Command(
        "getAllChildrenNumber", "path", "Counts the nodes below a node.", minimumArguments: 1
    ) { shell, invocation async throws(ShellError) in
        let path = try invocation.path(0)
        let number = try await shell.ask(.getAllChildrenNumber(path))
        shell.answer(.number(path, "descendants", number))
    }

    private static let getEphemerals = Command(
        "getEphemerals", "path", "Lists this session's ephemeral nodes, those that begin with path."
    ) { shell, invocation async throws(ShellError) in
        let prefix = invocation.arguments.isEmpty ? nil : try invocation.path(0)
        let paths = try await shell.ask(.getEphemerals(prefix: prefix))
        shell.answer(.paths("ephemerals", paths.sorted()))
    }
}

extension Shell {
    /// Warns about the deprecated form `get path watch`, which zkCli.sh still accepts.
    func complainOfOldForm(_ invocation: Invocation, _ new: String) -> Bool {
        if invocation.arguments.count < 2 { return false }
        console.error(
            "'\(invocation.command.name) path [watch]' has been deprecated. Please use '\(new)' "
                + "instead.")
        return true
    }

    func data(_ path: Path, watched: Bool) async throws(ShellError) -> NodeData {
        if !watched || watches.has(.data, path) { return try await ask(.getData(path)) }
        let watched = try await ask(.getDataAndWatch(path))
        watches.add(.data, watched.watch)
        return watched.value
    }

    func stat(_ path: Path, watched: Bool) async throws(ShellError) -> Stat? {
        if !watched || watches.has(.data, path) { return try await ask(.exists(path)) }
        let watched = try await ask(.existsAndWatch(path))
        watches.add(.data, watched.watch)
        return watched.value
    }

    func children(_ path: Path, watched: Bool) async throws(ShellError) -> NodeChildren {
        if !watched || watches.has(.children, path) {
            return try await ask(.getChildrenWithStat(path))
        }
        let watched = try await ask(.getChildrenAndWatch(path))
        watches.add(.children, watched.watch)
        return watched.value
    }

    /// The stats of the children, skipping those that have been deleted.
    func stats(
        _ names: [String], below path: Path
    ) async throws(ShellError) -> [(name: String, stat: Stat)] {
        var found: [(name: String, stat: Stat)] = []
        do throws(ClientError) {
            try await client.forEachExisting(
                names, request: { Request.exists(path / $0) },
                receive: { name, stat in
                    if let stat { found.append((name, stat)) }
                })
        } catch {
            throw ShellError(error)
        }
        return found
    }

    /// ls -R, in zkCli.sh's order: all of a node's children before its grandchildren.
    fileprivate func listAll(_ top: Path, watched: Bool) async throws(ShellError) {
        _ = try await data(top, watched: watched)
        printPath(top)
        do throws(ClientError) {
            var list: (([Path]) async -> [RecursiveListing.Names])?
            if watched { list = { await self.listAndWatch($0) } }
            try await RecursiveListing.run(below: top, client, list: list) { printPath($0) }
        } catch {
            throw ShellError(error)
        }
    }

    private func listAndWatch(_ paths: [Path]) async -> [RecursiveListing.Names] {
        await client.outcomes(for: paths) { Request.getChildrenAndWatch($0) }.map { outcome in
            outcome.map { watched in
                watches.add(.children, watched.watch)
                return watched.value.names
            }
        }
    }

    private func printPath(_ path: Path) {
        form == .table
            ? console.line(path.shown) : console.output.write(path, isJSON: form == .json)
    }
}
