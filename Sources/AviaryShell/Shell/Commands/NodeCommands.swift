import AviaryClient
import AviaryText

extension Command {
    /// Commands that modify a single node.
    static let nodeCommands = [create, set, delete]

    private static let maximumTTL: Int64 = 0xff_ffff_ffff
    private static let dataGivenTwice = ShellError(
        "Give the data either as an argument or with --file, not both.")

    private static let create = Command(
        "create", "[-s] [-e] [-c] [-t ttl] path [data] [acl]",
        "Creates a node; without data it has none, which is not the same as an empty string.",
        options: [
            CommandOption("s", "sequential: the server adds a number to the name"),
            CommandOption("e", "ephemeral: it is deleted with the session"),
            CommandOption("c", "container: the server deletes it some time after its last child"),
            CommandOption(
                "t", "ttl", "deleted once childless and unchanged for this many milliseconds"),
            DataFile.option,
            CommandOption("parents", "create missing parents: persistent, with the same ACL"),
        ], minimumArguments: 1, usedArguments: 3
    ) { shell, invocation async throws(ShellError) in
        let (mode, ttl) = try createMode(invocation)
        let path = try invocation.path(0, isSequential: invocation.has("s"))
        if let ttl, ttl < 1 || ttl > maximumTTL {
            throw ShellError("ttl must be positive and cannot be larger than: \(maximumTTL)")
        }
        let hasFile = invocation.has("file")
        if hasFile && invocation.arguments.count > 2 { throw dataGivenTwice }
        var acl = ACL.openToAll
        if let text = invocation.argument(hasFile ? 1 : 2) {
            acl = ACLText.parseLikeZkCli(text) { shell.console.error($0) }
            if acl.isEmpty { throw invalidACL(nil, shell) }
        }
        let contents = try await DataFile.read(for: invocation, in: shell)
        let data = contents ?? invocation.argument(1).map { Array($0.utf8) }
        do throws(ShellError) {
            if invocation.has("parents") { try await shell.createParents(of: path, acl: acl) }
            let node = try await shell.ask(
                .create(path, data, acl: acl, mode: mode, ttl: ttl.map { .milliseconds($0) }))
            shell.answer(.created(node.path))
        } catch {
            if error.code == .invalidACL { throw invalidACL(path, shell) }
            throw error
        }
    }

    private static func createMode(
        _ invocation: Invocation
    ) throws(ShellError) -> (CreateMode, ttl: Int64?) {
        let isSequential = invocation.has("s")
        let isEphemeral = invocation.has("e")
        let isContainer = invocation.has("c")
        if isContainer && (isEphemeral || isSequential) {
            throw ShellError(
                "-c cannot be combined with -s or -e. Containers cannot be ephemeral or "
                    + "sequential.")
        }
        if invocation.has("t") && isEphemeral {
            throw ShellError("TTLs cannot be used with Ephemeral znodes")
        }
        if invocation.has("t") && isContainer {
            throw ShellError("TTLs cannot be used with Container znodes")
        }
        let ttl: Int64? = try invocation.number("t", orSay: "-t argument must be a long value")
        if isContainer { return (.container, nil) }
        if ttl != nil {
            return (isSequential ? .persistentSequentialWithTTL : .persistentWithTTL, ttl)
        }
        if isEphemeral { return (isSequential ? .ephemeralSequential : .ephemeral, nil) }
        return (isSequential ? .persistentSequential : .persistent, nil)
    }

    /// The error for an invalid ACL, which zkCli.sh prints twice.
    @ShellActor
    private static func invalidACL(_ path: Path?, _ shell: Shell) -> ShellError {
        shell.console.error(ShellError.text(of: .invalidACL, path))
        return ShellError("Acl is not valid : \(path?.description ?? "null")")
    }

    private static let set = Command(
        "set", "[-s] [-v version] [-b] path data", "Replaces a node's data.",
        options: [
            CommandOption("s", "print the node's stat afterwards"),
            CommandOption("v", "version", "only if the node has this version"),
            CommandOption("b", "the data is base64"),
            DataFile.option,
        ], minimumArguments: 2, usedArguments: 2
    ) { shell, invocation async throws(ShellError) in
        let path = try invocation.path(0)
        if invocation.has("file") && invocation.arguments.count > 1 { throw dataGivenTwice }
        let contents = try await DataFile.read(for: invocation, in: shell)
        var data = contents ?? Array(invocation[1].utf8)
        if invocation.has("b") {
            // Files in base64 are usually wrapped.
            let text = contents.map { String(decoding: $0, as: UTF8.self).filter { !$0.isNewline } }
            guard let decoded = Base64.decode(text ?? invocation[1]) else {
                throw ShellError("-b needs data in base64, and this is not")
            }
            data = decoded
        }
        let stat = try await shell.ask(
            .setData(path, data, version: try invocation.version()))
        shell.answerWrite(path, stat, withStat: invocation.has("s"))
    }

    private static let delete = Command(
        "delete", "[-v version] path", "Deletes a node that has no children.",
        options: [CommandOption("v", "version", "only if the node has this version")],
        minimumArguments: 1
    ) { shell, invocation async throws(ShellError) in
        if invocation.arguments.count > 1 {
            shell.console.error(
                "'delete path [version]' has been deprecated. Please use "
                    + "'delete [-v version] path' instead.")
        }
        try await shell.ask(
            .delete(try invocation.path(0), version: try invocation.version()))
        shell.answer(.done)
    }
}

extension Shell {
    private static let maximumNewParents = 10_000

    /// Creates the missing ancestors of `path`. Existing ones need not be readable.
    fileprivate func createParents(of path: Path, acl: [ACL]) async throws(ShellError) {
        let bytes = Array(path.description.utf8)
        let ends = bytes.indices.dropFirst().reversed().filter { bytes[$0] == UInt8(ascii: "/") }
        let ancestors = ends.lazy.map { Path(String(decoding: bytes[..<$0], as: UTF8.self)) }
        if ends.count > Self.maximumNewParents, try await !exists(ancestors[Self.maximumNewParents])
        {
            throw ShellError("--parents creates at most \(Self.maximumNewParents) parents")
        }
        var count = 0
        while count < ends.count, try await !exists(ancestors[count]) { count += 1 }
        let missing = ancestors[..<count]
        guard missing.isEmpty || acl.contains(where: { $0.permissions.contains(.create) }) else {
            throw ShellError(
                "--parents gives new parents the same ACL, so it must include the permission c")
        }
        for ancestor in missing.reversed() {
            do throws(ShellError) {
                let noData: [UInt8]? = nil
                _ = try await ask(.create(ancestor, noData, acl: acl, mode: .persistent, ttl: nil))
            } catch {
                if error.code != .nodeExists { throw error }
            }
        }
    }

    private func exists(_ path: Path) async throws(ShellError) -> Bool {
        do throws(ShellError) {
            return try await stat(path, watched: false) != nil
        } catch {
            guard error.code == .noAuth else { throw error }
            return true
        }
    }

    /// Prints a write's result. zkCli.sh prints the stat only with -s.
    func answerWrite(_ path: Path, _ stat: Stat, withStat: Bool) {
        if withStat || form != .plain { answer(.stat(path, stat)) }
    }
}
