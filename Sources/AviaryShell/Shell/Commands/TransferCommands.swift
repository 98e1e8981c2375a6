import AviaryClient
import AviaryCommandLine
import AviarySystem
import AviaryText

extension Command {
    /// Commands that export and import subtrees.
    static let transferCommands = [export, importTree]

    private static let export = Command(
        "export", "[--base64] path [file]",
        "Writes a node and all below it as JSON lines, for 'import'; ephemeral nodes are left out.",
        options: [CommandOption("base64", "the format of version 0.1, with base64 in \"data\"")],
        minimumArguments: 1
    ) { shell, invocation async throws(ShellError) in
        let top = try invocation.path(0)
        let records = try await ExportedNode.read(shell, top)
        let writer = records.flatMap { $0.json(inBase64: invocation.has("base64")) }
        guard let file = invocation.argument(1) else {
            if !writer.isEmpty { shell.console.line(Array(writer.dropLast())) }
            return
        }
        try WholeFile.write(writer, to: file)
        shell.console.error("Exported \(Words.count(records.count, "node")) to \(file)")
    }

    private static let importTree = Command(
        "import", "[--overwrite] [--skip-counters] [--dry-run] path file",
        "Makes the nodes of an export below path, which stands for the node that was exported.",
        options: [
            CommandOption("overwrite", "replace data and ACL of nodes that exist"),
            CommandOption("skip-counters", "do not advance the counters of sequential nodes"),
            CommandOption("dry-run", "say what would be done, do nothing"),
        ], minimumArguments: 2
    ) { shell, invocation async throws(ShellError) in
        let top = try invocation.path(0)
        let text = try WholeFile.read(invocation[1])[...].withoutByteOrderMark
        let isOld = ExportedNode.isOld(text)
        var records: [ExportedNode] = []
        let lines = text.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        for (index, line) in lines.enumerated() where !line.allSatisfy({ $0 <= 0x20 }) {
            do throws(ShellError) {
                records.append(try ExportedNode(line, isOld: isOld))
            } catch {
                throw ShellError("\(invocation[1]), line \(index + 1): \(error.message)")
            }
        }
        if records.isEmpty { throw ShellError("\(invocation[1]) has no nodes in it") }
        if let doubtful = records.first(where: \.isDoubtful) {
            shell.console.error(
                "\(invocation[1]) is read as an export of version 0.1, with base64 in \"data\", as for "
                    + "\(doubtful.path); if that is text, add \"format\":2 to its line")
        }
        try await shell.importNodes(
            records, below: top, overwrite: invocation.has("overwrite"),
            skipsCounters: invocation.has("skip-counters"), dryRun: invocation.has("dry-run"))
    }
}

extension Shell {
    fileprivate func importNodes(
        _ records: [ExportedNode], below top: Path, overwrite: Bool, skipsCounters: Bool,
        dryRun: Bool
    ) async throws(ShellError) {
        let targets = try records.map { record throws(ShellError) in
            try ShellPath.checked(record.target(below: top))
        }
        var exists: Set<Path> = []
        var walk = Pipelined(targets) { [client] in client.submit(.exists($0)) }
        while let (path, stat) = try await walk.next() {
            if stat != nil { exists.insert(path) }
        }
        if !overwrite, let first = targets.first(where: { exists.contains($0) && $0 != .root }) {
            throw ShellError(
                "\(first) exists already; nothing was imported. Take another path, or --overwrite")
        }
        let replaced = targets.count { exists.contains($0) }
        try await checkParents(of: targets, existing: exists)
        let counters =
            skipsCounters ? nil : try await planCounters(of: records, at: targets, existing: exists)
        for note in counters?.notes ?? [] { console.error(note) }
        if dryRun {
            answer(
                .text(
                    "Would create \(Words.count(targets.count - replaced, "node")) and replace "
                        + "\(replaced)", "message"))
            return
        }
        var pending: ArraySlice<Pending<CreatedNode>> = []
        for (record, target) in zip(records, targets) {
            if exists.contains(target) {
                try await replace(target, with: record)
                continue
            }
            // Requests execute in order, so each parent exists before its children.
            pending.append(client.submit(record.creation(at: target)))
            if pending.count == 256 { try await finish(pending.removeFirst()) }
        }
        for answer in pending { try await finish(answer) }
        if let counters { try await restore(counters) }
        answer(
            .text(
                "Created \(Words.count(targets.count - replaced, "node")), replaced \(replaced)",
                "message"))
    }

    /// Each new node must be listed once, and after its parent unless the parent already exists.
    private func checkParents(of targets: [Path], existing: Set<Path>) async throws(ShellError) {
        var known = existing
        for target in targets where !existing.contains(target) {
            if let parent = target.parent, known.insert(parent).inserted,
                try await ask(.exists(parent)) == nil
            {
                throw ShellError(
                    "\(parent.shown) does not exist, and the file does not create it before \(target.shown); nothing was imported"
                )
            }
            guard known.insert(target).inserted else {
                throw ShellError("\(target.shown) is in the file twice; nothing was imported")
            }
        }
    }

    private func planCounters(
        of records: [ExportedNode], at targets: [Path], existing: Set<Path>
    ) async throws(ShellError) -> ChildCounters.Plan {
        var counters = ChildCounters()
        for (record, target) in zip(records, targets) {
            counters.add(
                target, createdChildren: record.createdChildren,
                isContainer: record.kind == .container)
        }
        do throws(ClientError) {
            return try await counters.plan(
                afterCreating: targets.filter { !existing.contains($0) }, client)
        } catch {
            throw ShellError(error)
        }
    }

    private func restore(_ counters: ChildCounters.Plan) async throws(ShellError) {
        do throws(ChildCounters.Failure) {
            try await counters.apply(client)
        } catch {
            throw ShellError(
                "The nodes were imported, but new sequential ones below \(error.parent.shown) may "
                    + "fail: \(error.steps) nodes have to be created and deleted there first, and "
                    + "that is refused (\(ShellError(error.cause).message))")
        }
    }

    private func finish(_ pending: Pending<CreatedNode>) async throws(ShellError) {
        do throws(ClientError) {
            _ = try await pending.value
        } catch {
            throw ShellError(error)
        }
    }

    private func replace(_ target: Path, with record: ExportedNode) async throws(ShellError) {
        _ = try await ask(.setData(target, record.data))
        if target != .root { _ = try await ask(.setACL(target, record.acl)) }
    }
}

/// Reads and writes whole files.
enum WholeFile {
    static func read(_ file: String) throws(ShellError) -> [UInt8] {
        do throws(Errno) {
            let limit = 1 << 30
            guard try Files.status(of: file).size <= limit else { throw .fileTooLarge }
            return try Files.read(file, limit: limit)
        } catch {
            if error == .fileTooLarge {
                throw ShellError("\(file) is longer than 1 GiB; import it in parts")
            }
            throw ShellError("cannot read \(file): \(error)")
        }
    }

    static func write(_ bytes: [UInt8], to file: String) throws(ShellError) {
        do throws(Errno) {
            let descriptor = try Descriptor.open(file, .overwrite, permissions: 0o600)
            defer { descriptor.close() }
            try descriptor.write(bytes)
        } catch {
            throw ShellError("cannot write \(file): \(error)")
        }
    }
}
