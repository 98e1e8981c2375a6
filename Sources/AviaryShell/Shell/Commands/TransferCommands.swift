import AviaryBulkTools
import AviaryClient
import AviaryCommandLine
import AviarySystem
import AviaryText

extension Command {
    /// Commands that export and import subtrees.
    static let transferCommands = [export, importTree]

    private static let export = Command(
        "export", "path [file]",
        "Writes a node and all below it as JSON lines, for 'import'; ephemeral nodes are left out.",
        minimumArguments: 1, usedArguments: 2
    ) { shell, invocation async throws(ShellError) in
        let top = try invocation.path(0)
        let export: SubtreeExport
        do throws(ClientError) {
            export = try await SubtreeExport(of: top, shell.client)
        } catch {
            throw ShellError(error)
        }

        if let file = invocation.argument(1) {
            try WholeFile.write(export.bytes, to: file)
            shell.console.error("Exported \(Words.count(export.nodeCount, "node")) to \(file)")
        } else {
            shell.console.output.write(export.bytes)
        }

        // The export can still be read, but a job must not take it for a backup.
        if export.maskedCount > 0 {
            throw ShellError(
                "The export lacks the password hashes of \(Words.count(export.maskedCount, "ACL")), "
                    + "so 'import' will refuse it; log in as a user with the ADMIN permission")
        }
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
        let (created, replaced) = try await shell.runImport(
            of: invocation[1], below: try invocation.path(0), options)
        let nodes = Words.count(created, "node")
        let text =
            options.isDryRun
            ? "Would create \(nodes) and replace \(replaced)"
            : "Created \(nodes), replaced \(replaced)"
        shell.answer(.text(text, "message"))
    }
}

extension Shell {
    /// Works off the shell's thread, because that thread must keep sending the pings that keep the session alive.
    fileprivate func runImport(of file: String, below top: Path, _ options: ImportPlan.Options)
        async throws(ShellError) -> ImportPlan.Counts
    {
        do throws(ImportPlan.Failure) {
            return try await withTaskExecutorPreference(globalConcurrentExecutor) {
                [client, console] () async throws(ImportPlan.Failure) -> ImportPlan.Counts in
                try await ImportPlan.run(file: file, below: top, client, options) {
                    await console.error($0)
                }
            }
        } catch {
            switch error {
            case .message(let text): throw ShellError(text)
            case .request(let cause): throw ShellError(cause)
            case .write(let failure): throw ShellError(failure.cause).adding(failure.progress)
            case .counters(let failure):
                throw ShellError(
                    "The nodes were imported, but new sequential ones below \(failure.parent.shown) may "
                        + "fail: \(failure.steps) nodes have to be created and deleted there first, and "
                        + "that is refused (\(ShellError(failure.cause).message))")
            }
        }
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
