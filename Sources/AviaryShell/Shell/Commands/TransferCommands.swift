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
        minimumArguments: 1, usedArguments: 2
    ) { shell, invocation async throws(ShellError) in
        let top = try invocation.path(0)
        let records = try await ExportedNode.read(shell, top)
        let maskedCount = records.count { $0.acl.contains(where: \.isMasked) }
        if maskedCount > 0 {
            shell.console.error(
                "warning: the export lacks the password hashes of \(Words.count(maskedCount, "ACL")), "
                    + "so 'import' will refuse it; log in as a user with the ADMIN permission")
        }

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
        "Recreates an exported subtree, with its top node at path.",
        options: [
            CommandOption("overwrite", "replace data and ACL of nodes that exist"),
            CommandOption("skip-counters", "do not advance the counters of sequential nodes"),
            CommandOption("dry-run", "make all checks, say what would be done, and change nothing"),
        ], minimumArguments: 2, usedArguments: 2
    ) { shell, invocation async throws(ShellError) in
        let options = ImportPlan.Options(
            overwrites: invocation.has("overwrite"), skipsCounters: invocation.has("skip-counters"),
            isDryRun: invocation.has("dry-run"))
        let (created, replaced) = try await ImportPlan.run(
            file: invocation[1], below: try invocation.path(0), shell.client, options
        ) { shell.console.error($0) }
        let nodes = Words.count(created, "node")
        let text =
            options.isDryRun
            ? "Would create \(nodes) and replace \(replaced)"
            : "Created \(nodes), replaced \(replaced)"
        shell.answer(.text(text, "message"))
    }
}

/// Writes whole files.
enum WholeFile {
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
