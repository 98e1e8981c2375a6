import ArgumentParser
import AviaryClient
import AviaryCommandLine
import AviaryRecipes
import AviaryText

package struct MembersCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "members",
        abstract: "Show the members of a group, or who holds a lock or leads, and who waits.",
        discussion: """
            Lists the ephemeral nodes below PATH: the members of a group, or the holder of a lock \
            or lead and the clients that wait for it, in order. To break a lock, delete its \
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

    private struct Member {
        let node: Path
        let state: String
        let text: String
        let session: SessionID
        let token: Int64
    }

    func validate() throws { try Path.validate(path) }

    func run() async throws {
        let servers = try servers.options()
        let members: [Member]
        do {
            members = try await servers.withSession { zk in try await find(zk) }
        } catch let error as ClientError where error.refusal == .noAuth {
            throw ToolExit.unusable(
                "the ACL of \(Path(path).shown) does not allow it; log in with --auth or AVIARY_AUTH"
            )
        } catch {
            throw ToolExit.unusable("\(error)")
        }
        let output = Output()
        if json {
            for member in members { output.json { write(member, &$0) } }
        } else if !members.isEmpty {
            printTable(members, output)
        }
        try output.finish()
        if members.isEmpty { throw ToolExit.found }
    }

    private func find(_ zk: ZooKeeper) async throws -> [Member] {
        let path = Path(path)
        let line = try await Lock(zk, at: path).contenders().map {
            Member(
                node: $0.node, state: $0.isHolding ? "holds" : "waits", text: $0.text,
                session: $0.session, token: $0.token)
        }
        if !line.isEmpty { return line }
        do throws(ClientError) {
            var members: [Member] = []
            for name in try await zk.getChildren(path).sorted() {
                guard let node = try await data(zk, path / name), node.stat.ephemeralOwner != 0
                else {
                    continue
                }
                members.append(
                    Member(
                        node: path / name, state: "member", text: node.text,
                        session: SessionID(node.stat.ephemeralOwner),
                        token: node.stat.czxid.rawValue))
            }
            return members
        } catch {
            if error.refusal == .noNode { return [] }
            throw error
        }
    }

    /// A member's data; nil if the member has left meanwhile.
    private func data(_ zk: ZooKeeper, _ path: Path) async throws(ClientError) -> NodeData? {
        do throws(ClientError) {
            return try await zk.getData(path)
        } catch {
            if error.refusal == .noNode { return nil }
            throw error
        }
    }

    private func printTable(_ members: [Member], _ output: Output) {
        var table = TextTable([
            ("STATE", .left), ("DATA", .left), ("TOKEN", .right), ("SESSION", .left),
            ("NODE", .left),
        ])
        for member in members {
            table.add([
                member.state, Path.shown(Array(member.text.utf8)), "\(member.token)",
                "\(member.session)", Path.shown(Array(member.node.lastComponent.utf8)),
            ])
        }
        for line in table.lines(emphasize: output.bold) { output.line(line) }
    }

    private func write(_ member: Member, _ json: inout JSONWriter) {
        json.beginObject()
        json.add("node", member.node)
        json.add("state", member.state)
        json.add("data", member.text)
        json.add("session", member.session)
        json.add("token", member.token)
        json.endObject()
    }
}
