import AviaryBulkTools
import AviaryClient
import AviaryText

extension Command {
    static let aclCommands = [getAcl, setAcl, addauth, whoami]

    private static let getAcl = Command(
        "getAcl", "[-s] path", "Prints a node's ACL.",
        options: [CommandOption("s", "print the node's stat, too")], minimumArguments: 1
    ) { shell, invocation async throws(ShellError) in
        let path = try invocation.path(0)
        let acl = try await shell.ask(.getACL(path))
        shell.answer(.acl(path, acl, stat: invocation.has("s")))
    }

    private static let setAcl = Command(
        "setAcl", "[-s] [-v version] [-R] path acl",
        "Replaces a node's ACL: scheme:id:perms with commas between, perms of the letters cdrwa.",
        options: [
            CommandOption("s", "print the node's stat afterwards"),
            CommandOption("v", "version", "only if the ACL has this version"),
            CommandOption("R", "also for all descendants"),
        ], minimumArguments: 2, usedArguments: 2
    ) { shell, invocation async throws(ShellError) in
        let path = try invocation.path(0)
        let version = try invocation.version()
        let acl = ACLText.parseLikeZkCli(invocation[1]) { shell.console.error($0) }
        if acl.isEmpty { throw ShellError("Acl is not valid : null") }
        if invocation.has("R") {
            try await shell.setAll(path, acl, version)
            return
        }
        let stat = try await shell.ask(.setACL(path, acl, version: version))
        shell.answerWrite(path, stat, withStat: invocation.has("s"))
    }

    private static let addauth = Command(
        "addauth", "scheme auth",
        "Authenticates this session: 'addauth digest user:password'.", minimumArguments: 1,
        usedArguments: 2
    ) { shell, invocation async throws(ShellError) in
        let credential = Array((invocation.argument(1) ?? "").utf8)
        try await shell.ask(.addAuth(scheme: invocation[0], credential))
        shell.answer(.done)
    }

    private static let whoami = Command(
        "whoami", "", "Prints this session's authenticated identities.", usedArguments: 0
    ) { shell, _ async throws(ShellError) in
        shell.answer(.identities(try await shell.ask(.whoAmI())))
    }
}

extension Shell {
    /// Like zkCli.sh, continues past nodes that fail, and reports them on standard output.
    ///
    /// Deviation: the command then fails, since those nodes may still be open. One that was deleted meanwhile does not count.
    fileprivate func setAll(
        _ top: Path, _ acl: [ACL], _ version: Int32?
    ) async throws(ShellError) {
        let paths = try await paths(from: top)
        var unchanged = 0
        do throws(ClientError) {
            try await client.setACL(of: paths, to: acl, version: version) { path, refusal in
                console.line(ShellError.text(of: refusal, path))
                if refusal != .noNode { unchanged += 1 }
            }
        } catch {
            throw ShellError(error)
        }
        if unchanged > 0 {
            throw ShellError(
                "The ACL was not set on \(unchanged) of \(Words.count(paths.count, "node"))")
        }
        if form != .plain { answer(.done) }
    }
}
