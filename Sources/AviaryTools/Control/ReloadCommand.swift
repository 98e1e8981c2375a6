import ArgumentParser
import AviaryCommandLine
import AviaryConfiguration

struct ReloadCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "reload",
        abstract: "Make running servers read their zoo.cfg again.",
        discussion: """
            Each named server applies its file's administrators, tenants, grants of the feed, \
            admin.nodeAccess, acl.inherit, enforceQuota, blockedIdentities and minimumLogLevel, as \
            on SIGHUP. The command lists other changed keys, which need a restart. \
            A server whose file is invalid changes nothing, and the command prints the reason.

            The caller must be an administrator. To name the first one, send SIGHUP instead.

            With --json it prints one object for each server: server, changed, restartKeys, warnings, and error if \
            it has not reloaded. changed is null for a server before 2.1, which does not say.

            Examples:
              aviary reload zk1,zk2,zk3 --auth digest:super:secret
              aviary reload --client-dir orders/clients/admin

            Exit status: 0 every server has reloaded; 2 wrong usage, or a server has not.
            """)

    @Argument(help: ArgumentHelp("The servers, instead of --server.", valueName: "host:port,…"))
    var servers: [String] = []

    @Flag(help: "Print one JSON object per line.")
    var json = false

    @OptionGroup var connection: AuthenticatedServers

    func run() async throws {
        let order = ServerOrder(word: .reload)
        let probe = try ServerProbe(connection, arguments: servers)
        try await order.send(with: probe, json: json ? { fields(of: $0) } : nil) { reply in
            let keys = (reply.restartKeys ?? []).joined(separator: ", ")
            return [keys.isEmpty ? "reloaded" : "reloaded; these keys need a restart: \(keys)"]
                + (reply.warnings ?? []).map { "warning: \($0)" }
        }
    }

    private func fields(of reply: WordReply) -> JSONObject {
        [
            "changed": reply.error == nil ? reply.isChanged ?? JSONObject.null : false,
            "restartKeys": reply.restartKeys ?? [], "warnings": reply.warnings ?? [],
        ]
    }
}
