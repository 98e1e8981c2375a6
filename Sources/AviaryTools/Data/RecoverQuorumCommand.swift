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
            could elect a second leader. Writes that only they had are lost. Sessions continue.

            Stop all surviving members, and run the command on one of them, the one with the highest \
            last zxid in `aviary data verify`. Pass over a member that was restored on its own: its zxid \
            is higher, and its data older. --lost must list every other member. The command \
            refuses if one of them accepts a connection. It stores the new membership with the data, \
            raises the epoch, and sets reconfigEnabled=true and standaloneEnabled=false in zoo.cfg.

            Then start this member, and add others with `aviary ensemble add`. Run `aviary data \
            set-aside` on any former member before it starts again.

            With --json there is one object: changed, voter, removed, lastZxid, settings.

            Examples:
              aviary data recover-quorum /etc/aviary/zoo.cfg --dry-run
              aviary data recover-quorum /etc/aviary/zoo.cfg --lost 2,3

            Exit status: 0 this member is the only voter, with --dry-run would be; 1 its data is \
            corrupt; 2 wrong usage, a member is running, or a file could not be read or written.
            """)

    @Argument(help: "The surviving member's zoo.cfg.", completion: .file(extensions: ["cfg"]))
    var zooCfg: String

    @Option(
        help: ArgumentHelp(
            "The ids of all other members, to confirm that they will not return.",
            valueName: "id,…"))
    var lost: String?

    @Flag(help: "Check and print what would change, and change nothing.")
    var dryRun = false

    @Flag(help: "Print one JSON object.")
    var json = false

    func run() async throws {
        let output = Output()
        do throws(StorageError) {
            let recovery = try QuorumRecovery(zooCfg)
            let ids = recovery.others.map(\.id.description)
            if !ids.isEmpty {
                try await recovery.checkThatOthersAreDown()
                try confirm(ids, recovery)
                if !dryRun { try recovery.carryOut() }
            }
            if json {
                output.json { write(recovery, &$0) }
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
        if ids.isEmpty { return output.line("server \(id) is already the only member") }
        output.line(output.good("server \(id) \(dryRun ? "would be" : "is") the only voter"))
        output.line("  last zxid  \(recovery.lastZxid); later writes are lost")
        for member in recovery.others {
            output.line("  removes    server \(member.id) at \(member.addresses[0].host)")
        }
        for setting in recovery.missingSettings { output.line("  sets       \(setting)") }
        if dryRun {
            output.line("  confirm    --lost \(ids.joined(separator: ","))")
        } else {
            output.line("  next       start this server, then add members with aviary ensemble add")
        }
        output.line("  warning    never start a removed server with its old data")
    }

    private func write(_ recovery: borrowing QuorumRecovery, _ json: inout JSONWriter) {
        json.beginObject()
        json.add("changed", !dryRun && !recovery.others.isEmpty)
        json.add("voter", recovery.survivor.id.rawValue)
        json.beginArray("removed")
        for member in recovery.others { json.add(nil, member.id.rawValue) }
        json.endArray()
        json.add("lastZxid", recovery.lastZxid)
        json.add("settings", recovery.missingSettings)
        json.endObject()
    }
}
