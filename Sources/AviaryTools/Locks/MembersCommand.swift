import ArgumentParser
import AviaryClient
import AviaryCommandLine
import AviaryText

package struct MembersCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "members",
        abstract: "Show the members of a group, or who holds a lock or leads, and who waits.",
        discussion: """
            Lists the ephemeral nodes below PATH: the members of a group, or the holders of a lock, \
            lead, semaphore, claim or block and the clients that wait, in order. To break a lock, delete its \
            holder's node with `aviary shell delete`. For the servers of an ensemble, see `aviary ensemble \
            status`.

            With --json it prints one object per line: node, state (holds, waits, member), data, \
            session, token.

            Examples:
              aviary members /locks/nightly
              aviary members -server zk1:2181 --json /scheduler/leader

            Exit status: 0 there are members; 1 there are none; 2 wrong usage, or the servers \
            failed.
            """)

    @OptionGroup var servers: AuthenticatedServers

    @Flag(help: "Print one JSON object per line.")
    var json = false

    @Argument(help: "The path of the group, lock or election.")
    var path: String

    private typealias Member = MemberListing.Member

    func validate() throws { try Path.validate(path) }

    func run() async throws {
        let servers = try servers.options()
        let members: [Member]
        do {
            members = try await servers.withSession { zk in
                try await MemberListing(zk: zk).members(at: Path(path))
            }
        } catch let error as ClientError where error.refusal == .noAuth {
            throw ToolExit.unusable(
                "the ACL of \(Path(path).shown) does not allow it; log in with --auth or AVIARY_AUTH, or with --sasl-user"
            )
        } catch {
            throw ToolExit.unusable("\(error)")
        }
        let output = Output()
        if json {
            for member in members { output.json(json(of: member)) }
        } else if !members.isEmpty {
            printTable(members, output)
        }
        try output.finish()
        if members.isEmpty { throw ToolExit.found }
    }

    private func printTable(_ members: [Member], _ output: Output) {
        var table = TextTable([
            ("STATE", .left), ("DATA", .left), ("TOKEN", .right), ("SESSION", .left),
            ("NODE", .left),
        ])
        for member in members {
            table.add([
                member.state.rawValue, Path.shown(Array(member.text.utf8)), "\(member.token)",
                "\(member.session)", Path.shown(Array(name(of: member).utf8)),
            ])
        }
        for line in table.lines(emphasize: output.bold) { output.line(line) }
    }

    /// The node's path below PATH, or its name if it is the node at PATH.
    private func name(of member: Member) -> String {
        guard let parent = member.node.parent, parent != Path(path), member.node != Path(path)
        else {
            return member.node.lastComponent
        }
        return "\(parent.lastComponent)/\(member.node.lastComponent)"
    }

    private func json(of member: Member) -> JSONObject {
        [
            "node": "\(member.node)", "state": member.state.rawValue, "data": member.text,
            "session": "\(member.session)", "token": member.token,
        ]
    }
}
