import ArgumentParser
import AviaryClient
import AviaryCommandLine
import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryText
import AviaryWire

struct RestoreSubtreeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore-subtree",
        abstract: "Put a subtree from a backup or an earlier time back into a live ensemble.",
        discussion: """
            Creates the nodes that are missing, with their data, data versions, ACLs and times to live, and reads \
            them back. Existing nodes that differ are kept, unless --overwrite is given. Nothing is \
            deleted. Ephemeral nodes, quotas and the ensemble's settings are not restored, and ACL versions and zxids start again. \
            The change is not atomic: after an interruption, run the same command again.

            If the source lacks the path, the error gives the command for the point before the last \
            unbroken run of deletes below it. A point inside that run causes a warning.

            It prints a line for each node: + created, ~ overwritten, ! differs and was kept. \
            --dry-run makes the same checks, prints the same lines and changes nothing. With --json there is one object per \
            line: path, action (create, overwrite, keep), and acl (inherited, opened, replaced) where that applies.

            Standard error names each node whose ACL it replaces or opens to every client, and each new node \
            that got its parent's ACL from acl.inherit. A dry run cannot foresee the latter. Below acl.inherit, \
            --overwrite never replaces an ACL with the default one. A warning names each identity in the \
            restored ACLs that the ensemble's settings block, such as a tenant's from before it was added again.

            Examples:
              aviary data restore-subtree /backup/today /app --dry-run
                  Preview.
              aviary data restore-subtree /etc/aviary/zoo.cfg /app
                  Find the deletion of /app in a running server's own files.
              aviary data restore-subtree /etc/aviary/zoo.cfg /app --to-time 2026-11-21T04:46:00Z
                  Bring back the nodes that /app had at that time.
              aviary data restore-subtree /backup/today /app --as /app-yesterday
                  Beside the current nodes.

            Exit status: 0 restored and verified; 1 the source is corrupt or does not contain the \
            subtree, or nodes were changed again meanwhile; 2 wrong usage, or the servers failed or \
            refused.
            """)

    @Argument(
        help: "A backup, a snapshot from the admin port, or a server's zoo.cfg or dataDir.",
        completion: .file())
    var source: String

    @Argument(help: "The top node of the subtree.", transform: PathArgument.init)
    var path: PathArgument

    @Option(
        name: .customLong("as"),
        help: ArgumentHelp("Restore it to this path, whose parent must exist.", valueName: "path"),
        transform: PathArgument.init)
    var newPath: PathArgument?

    @OptionGroup var point: RestorePoint

    @Flag(help: "Replace the data and ACL of existing nodes that differ.")
    var overwrite = false

    @Flag(
        help: "Do not advance sequence counters and data versions; their numbers may then repeat.")
    var skipCounters = false

    @Flag(help: "Print what would change, and change nothing.")
    var dryRun = false

    @Flag(help: "Print one JSON object per line.")
    var json = false

    @OptionGroup(title: "Connection") var connection: AuthenticatedServers

    func validate() throws {
        do throws(StorageError) { _ = try subtree() } catch { throw ValidationError(error.message) }
    }

    private func subtree() throws(StorageError) -> Subtree {
        try Subtree(path: path.path, newPath: newPath?.path)
    }

    func run() async throws {
        point.mentionAmbiguities()
        let servers = try connection.options()
        let restore: SubtreeRestore
        do throws(StorageError) {
            restore = SubtreeRestore(try subtree(), of: try load(), overwrites: overwrite)
        } catch {
            throw ToolExit.because(error)
        }
        do {
            try await servers.withSession { zk in try await run(restore, zk) }
        } catch let error as ExitCode {
            throw error
        } catch let refusal as WriteDryRun.Refusal {
            let advice =
                refusal.cause?.refusal == .noAuth
                ? "; run the command again as the superuser, with --client-dir or --auth, or --sasl-user"
                : ""
            throw ToolExit.unusable("\(refusal.problem); nothing was restored\(advice)")
        } catch let failure as SubtreeWriter.Failure {
            throw ToolExit.unusable("\(Self.withAdvice(failure.cause)); \(failure.progress)")
        } catch let error as ClientError {
            throw ToolExit.unusable(Self.withAdvice(error))
        } catch {
            throw ToolExit.unusable("\(error)")
        }
    }

    private static func withAdvice(_ error: ClientError) -> String {
        let needsLogin =
            [.noAuth, .sessionClosedRequireAuth].contains(error.refusal)
            || error.code == .authenticationFailed
        guard needsLogin else { return error.message }
        return
            "\(error); run the command again as the superuser, with --client-dir or --auth, or --sasl-user"
    }

    private func load() throws(StorageError) -> TreeSnapshot {
        let progress = Progress()
        defer { progress.finish() }
        let chosen = try RestoreSource(source, at: point, progress)
        var settings = Restoration.Settings(recovery: .tools)
        settings.target = chosen.target
        settings.subtree = try subtree()
        var restoration = Restoration(settings)
        return try chosen.prepare(&restoration, subtree: settings.subtree).snapshot
    }

    private func run(_ restore: SubtreeRestore, _ zk: ZooKeeper) async throws {
        if let problem = try await restore.obstacle(in: zk) { throw ToolExit.unusable(problem) }
        var restore = restore
        var changes = try await restore.plan(zk)
        let keptACLs = await restore.keepClosedNodes(among: &changes, zk)
        let counters = skipCounters ? nil : try await restore.planCounters(after: changes, zk)
        let writes = try await restore.checkByDryRun(changes, counters, zk)
        let created = changes.compactMap { $0.action == .create ? $0.node : nil }
        let versions =
            skipCounters ? DataVersions() : try await DataVersions(of: created, writes, zk)
        let warnings =
            try await changes.compactMap(\.versionWarning) + BlockedOwners(zk).notes(on: changes)
        for note in (counters?.notes ?? []) + versions.notes + warnings {
            writeToStandardError("aviary: \(note)\n")
        }

        var differences: [SubtreeRestore.Change]?
        if !dryRun {
            try await restore.apply(changes, versions, counters, zk)
            differences = try await restore.plan(zk, comparesAncestors: true)
        }

        // These come first, because an opened node stays open even if the command fails.
        let acls = ACLChanges(of: changes, leaving: differences)
        for note in keptACLs + acls.notes { writeToStandardError("aviary: \(note)\n") }
        let changedAgain = differences?.first {
            $0.action != .keep && acls.kinds[$0.node.path] != .inherited
        }
        if let changedAgain {
            throw ToolExit.found(
                "\(changedAgain.node.path.shown) was changed again during the restore; stop the client "
                    + "that changes it, and run the command again")
        }
        try report(changes, acls, of: restore)
    }

    private func report(
        _ changes: [SubtreeRestore.Change], _ acls: ACLChanges, of restore: SubtreeRestore
    ) throws {
        let output = Output()
        for change in changes {
            guard json else {
                output.line("\(change.action.mark) \(change.node.path.shown)")
                continue
            }
            output.json {
                $0.beginObject()
                $0.add("path", change.node.path)
                $0.add("action", change.action.rawValue)
                if let kind = acls.kinds[change.node.path] { $0.add("acl", kind.rawValue) }
                $0.endObject()
            }
        }
        if !json {
            let count = { action in changes.count { $0.action == action } }
            let kept = count(.keep)
            output.line(
                output.good(
                    "\(dryRun ? "would restore" : "restored") \(path.path.shown) as of \(restore.zxid): "
                        + "\(count(.create)) created, \(count(.overwrite)) overwritten, \(kept) kept"
                ))
            if kept > 0, !overwrite {
                output.line("--overwrite also replaces the nodes marked with !")
            }
            if acls.keptClosedCount > 0 {
                output.line(
                    "it would open \(acls.keptClosedCount) of them to every client; preview that with --dry-run"
                )
            }
        }
        try output.finish()
    }
}
