import AviaryCommandLine
import AviaryStorage
import AviarySystem
import AviaryText
import AviaryWire

/// Finds the point before a subtree's deletion, and words the command that restores it.
struct UndoAdvice {
    let subtree: Subtree
    let source: RestoreSource

    private var path: String { subtree.path.shown }

    /// Continues the error for a subtree that the tree of `point` lacks.
    func forMissingSubtree(at point: Zxid) -> String {
        do throws(StorageError) {
            for history in source.historyAndPredecessors {
                guard let run = try run(beginningBy: point, in: history), run.removesPath else {
                    continue
                }
                return "it was removed by \(describe(run)).\n" + remedy(for: run, in: history)
            }
        } catch {
            return "the logs could not be searched for its deletion: \(error.finding)"
        }
        return "the logs have no deletion of it. Unless it was ephemeral, check the path, "
            + "or name an older backup"
    }

    /// Warns on standard error if some of a run's deletes are before `point`, and some after it.
    func warnIfInsideRun(_ point: Zxid) {
        let warning: String
        do throws(StorageError) {
            guard let run = try run(beginningBy: point, in: source.history), point < run.last else {
                return
            }
            warning =
                "\(point) is inside a run of \(describe(run)), so it lacks the nodes of \(path) that "
                + "were deleted first.\n" + remedy(for: run, in: source.history)
        } catch {
            // The chosen state has been built, so this is no reason to fail.
            warning = "cannot tell whether \(point) is inside a run of deletes: \(error.finding)"
        }

        source.progress.finish()
        writeToStandardError("aviary: warning: \(warning)\n")
    }

    private func run(beginningBy point: Zxid, in history: SourceHistory) throws(StorageError)
        -> DeletionRun?
    {
        let snapshots = try history.snapshots(source.progress)
        let logs = try history.logs(source.progress)
        return try DeletionRun.find(
            below: subtree.path, beginningBy: point, snapshots: snapshots, logs: logs)
    }

    private func describe(_ run: DeletionRun) -> String {
        let deletes = Words.count(run.count, "delete")
        if run.firstTime == run.lastTime { return "\(deletes) at \(run.firstTime.text)" }
        return "\(deletes) from \(run.firstTime.text) to \(run.lastTime.text)"
    }

    /// Builds the state before the run, so that no command is advised that cannot work.
    private func remedy(for run: DeletionRun, in history: SourceHistory) -> String {
        var settings = Restoration.Settings(recovery: .tools)
        settings.target = .zxid(run.before)
        settings.subtree = subtree
        var restoration = Restoration(settings)
        do throws(StorageError) {
            let snapshots = try history.snapshots(source.progress)
            let logs = try history.logs(source.progress)
            _ = try restoration.prepare(snapshots: snapshots, logs: logs)
        } catch {
            return "The state before that cannot be restored: \(error.message)"
        }

        let command = RepeatedCommand(
            restoring: run.before, source: source.argument,
            replacedBy: source.unambiguousDirectory(of: history))
        var lines = [
            command.isDryRun
                ? "This previews the state before that. To restore it, repeat it without --dry-run:"
                : "This restores the state before that. Run it with --dry-run first:",
            "  \(command.text)",
        ]

        if command.omitsLogin { lines.append("Add your --auth again, which is not shown here.") }
        if !run.isStartKnown, restoration.subtreeEndsWithDelete {
            // The logs of a healthy backup also begin somewhere, so this is no sign of damage.
            lines.append(
                "The logs do not reach back to the last write below \(path), so the deletes may have begun earlier. "
                    + "If the preview lacks nodes, choose an earlier point, or name an older backup."
            )
        }
        if run.count > 1 {
            lines.append("If the first deletes were intended, choose a later point with --to-time.")
        }
        return lines.joined(separator: "\n")
    }
}

/// This process's command line with another point, quoted for a shell. It keeps the other options,
/// so that it reaches the same servers and writes to the same place.
private struct RepeatedCommand {
    private var words = ["aviary"]
    /// Whether `--auth` was left out, since its value is a secret.
    private(set) var omitsLogin = false

    init(restoring point: Zxid, source: String, replacedBy directory: String?) {
        var rest = CommandLine.arguments.dropFirst()
        while let word = rest.first, word != "--" {
            rest.removeFirst()
            let name = String(word.prefix { $0 != "=" })
            guard ["--to-zxid", "--to-time", "--auth"].contains(name) else {
                words.append(word)
                continue
            }
            if name == word { rest = rest.dropFirst() }
            if name == "--auth" { omitsLogin = true }
        }
        words += ["--to-zxid", "\(point)"] + rest

        // A source may have a command's name, such as `data`, so look behind the command.
        let firstArgument = words[1] == "data" ? 3 : 2
        let sourceIndex = words.indices.dropFirst(firstArgument).first {
            words[$0] == source && !["--log-dir", "--as", "--subtree"].contains(words[$0 - 1])
        }
        if let directory, let sourceIndex { words[sourceIndex] = directory }
    }

    var isDryRun: Bool { words.contains("--dry-run") }
    var text: String {
        words.map { Words.forShell(ArgumentPasswords.hidden(in: $0)) }.joined(separator: " ")
    }
}
