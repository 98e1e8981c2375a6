import ArgumentParser
import AviaryCommandLine
import AviaryStorage
import AviaryText
import AviaryWire
import Zab

struct RecoverQuorumCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "recover-quorum",
        abstract: "Make a stopped member the only voter, after a majority is lost for good.",
        discussion: """
            Use this only if the lost members can never return with their data: if they did, they \
            could elect a second leader. Writes that only they had are lost, so the member ends \
            all sessions before it serves.

            Stop all surviving members, and run the command on one of them, the one with the highest \
            last zxid in `aviary data verify`. Do not choose a member that was restored on its own: its zxid \
            is higher, and its data older. --lost must list every other member. The command \
            refuses if one of them accepts a connection. It stores the new membership with the data, \
            raises the epoch, and sets reconfigEnabled=true and standaloneEnabled=false in zoo.cfg.

            If no member has intact data, --salvage accepts one that is damaged or still recovering. \
            It keeps all transactions up to the first unreadable one, lists what it gives up, \
            and sets the old files aside. Compare --salvage --dry-run on all members, \
            and choose the highest last zxid.

            Then start this member, and add others with `aviary ensemble add`. Run `aviary data \
            set-aside` on any former member before it starts again.

            With --json there is one object: changed, voter, removed, lastZxid, settings. A salvage \
            adds salvage (cause, snapshot, committed, discarded, corruptions, undo), and first prints \
            one object per discarded transaction, as `aviary log` does.

            Examples:
              aviary data recover-quorum /etc/aviary/zoo.cfg --dry-run
              aviary data recover-quorum /etc/aviary/zoo.cfg --lost 2,3
              aviary data recover-quorum /etc/aviary/zoo.cfg --salvage --dry-run

            Exit status: 0 this member is the only voter, with --dry-run would be; 1 its data is \
            corrupt or incomplete, or with --salvage unreadable; 2 wrong usage, a member is running, or a file could not be read or written.
            """)

    @Argument(help: "The surviving member's zoo.cfg.", completion: .file(extensions: ["cfg"]))
    var zooCfg: String

    @Option(
        help: ArgumentHelp(
            "The ids of all other members, to confirm that they will not return.",
            valueName: "id,…"))
    var lost: String?

    @Flag(
        help:
            "If this member's data is damaged or incomplete, keep what is readable and lose the rest."
    )
    var salvage = false

    @Flag(help: "Check and print what would change, and change nothing.")
    var dryRun = false

    @Flag(help: "Print one JSON object.")
    var json = false

    func run() async throws {
        let output = Output()
        do throws(StorageError) {
            let recovery = try QuorumRecovery(zooCfg, salvages: salvage)
            let ids = recovery.others.map(\.id.description)
            if recovery.isNeeded {
                try await recovery.checkThatOthersAreDown()
                try confirm(ids, recovery)
                if !dryRun { try recovery.carryOut() }
            }
            let printer = LogPrinter(output: output, isJSON: json, withData: false)
            for record in recovery.salvaged?.salvage.discarded ?? [] { printer.print(record) }
            if json {
                output.json(json(of: recovery))
            } else {
                report(recovery, removing: ids, output)
            }
        } catch {
            throw ToolExit.because(error)
        }
        try output.finish()
    }

    private func confirm(_ ids: [String], _ recovery: borrowing QuorumRecovery) throws(StorageError)
    {
        if dryRun && lost == nil { return }
        if Set((lost ?? "").split(separator: ",").map(String.init)) == Set(ids) { return }
        throw StorageError(
            .failed,
            "nothing was changed. This would make server \(recovery.survivor.id) the only voter, and lose "
                + "any write after \(recovery.lastZxid). A member that is only unreachable could elect a "
                + "second leader. If the others are gone for good, confirm with --lost "
                + ids.joined(separator: ","))
    }

    private func report(
        _ recovery: borrowing QuorumRecovery, removing ids: [String], _ output: Output
    ) {
        let id = recovery.survivor.id
        guard recovery.isNeeded else {
            return output.line("server \(id) is already the only member")
        }
        output.line(output.good("server \(id) \(dryRun ? "would be" : "is") the only voter"))
        output.line("  last zxid  \(recovery.lastZxid); later writes are lost")
        if let salvaged = recovery.salvaged {
            report(salvaged, output)
        } else if recovery.others.contains(where: { !$0.isObserver }) {
            output.line("  gives up   all sessions, when this server starts")
        }
        for member in recovery.others {
            output.line("  removes    server \(member.id) at \(member.addresses[0].host)")
        }
        for setting in recovery.missingSettings { output.line("  sets       \(setting)") }
        if dryRun {
            if !ids.isEmpty { output.line("  confirm    --lost \(ids.joined(separator: ","))") }
        } else {
            output.line("  next       start this server, then add members with aviary ensemble add")
        }
        output.line("  warning    never start a removed server with its old data")
    }

    private func report(_ salvaged: SurvivorSalvage.Report, _ output: Output) {
        let salvage = salvaged.salvage
        output.line("  cause      \(salvaged.cause)")
        output.line("  from       \(salvage.snapshot ?? "an empty tree") and the logs after it")
        for corruption in salvage.corruptions {
            output.line("  corrupt    \(corruption.file) at offset \(corruption.offset)")
        }
        output.line("  gives up   all sessions, and any transaction after \(salvaged.last)")
        if salvage.committed > salvaged.last {
            output.line("  among them acknowledged writes up to \(salvage.committed) at least")
        }
        if !salvage.discarded.isEmpty {
            let count = Words.count(salvage.discarded.count, "intact transaction")
            output.line("  discards   \(count) listed above")
        }
        if salvaged.last == .zero {
            output.line("  warning    the tree is empty; a backup has more")
        }
        if !dryRun { output.line("  undo       \(salvaged.undo)") }
    }

    private func json(of salvaged: SurvivorSalvage.Report) -> JSONObject {
        let salvage = salvaged.salvage
        return [
            "cause": salvaged.cause, "snapshot": salvage.snapshot ?? JSONObject.null,
            "committed": "\(salvage.committed)", "discarded": salvage.discarded.count,
            "corruptions": salvage.corruptions, "undo": salvaged.undo,
        ]
    }

    private func json(of recovery: borrowing QuorumRecovery) -> JSONObject {
        [
            "changed": !dryRun && recovery.isNeeded, "voter": recovery.survivor.id,
            "removed": recovery.others.map(\.id), "lastZxid": "\(recovery.lastZxid)",
            "settings": recovery.missingSettings, "salvage": recovery.salvaged.map { json(of: $0) },
        ]
    }
}
