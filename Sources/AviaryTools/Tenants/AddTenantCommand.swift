import ArgumentParser
import AviaryBulkTools
import AviaryCommandLine
import AviaryConfiguration
import AviaryCore
import AviaryText
import AviaryWire

struct AddTenantCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "add",
        abstract: "Give an application a certificate, a subtree and limits, or change its limits.",
        discussion: """
            Issues the certificate from the directory of aviary init that --client-dir lies in, \
            creates the node /NAME for that identity, and sets the limits. Then it prints the folder \
            and the connect string to hand over. An existing subtree keeps its ACLs, and is refused if \
            the tenant could not use it.

            A name that was removed gets a certificate with a new subject, which takes the old \
            one's place in the subtree's ACLs. The removed certificate stays blocked.

            Repeat the command to change limits. Those that you leave out stay, and 0 lifts one. \
            Each limit except the quota --bytes is at most 2147483647. Write sizes as 100M, 100MB, \
            100Mi or 1.5G, also in aviary config set. The units are always powers of 1,024.

            For the rate limits, a multi counts as one request. Pings, authentication requests and \
            watches restored after a reconnect do not count. Watch events do not count towards \
            --bytes-per-second.

            If the name contains dots or hyphens, the settings and metrics replace them with \
            underscores, and append a hash: my-app becomes my_app_125.

            With --json there is one object: changed, name, key (the name in settings and \
            metrics), identity, subtree, connect (the connect string), notes, folder if the \
            identity is from the directory of aviary init, and with --close also closed (the \
            number of nodes).

            Examples:
              aviary tenant add billing --client-dir orders/clients/admin --connections 50 --bytes 100M
              aviary tenant add kafka --identity sasl:kafka --auth digest:super:secret
                  For a SASL user, or a certificate from another CA.
              aviary tenant add solr --close --client-dir orders/clients/admin
                  Also close the open nodes below /solr, while the application runs.

            \(TenantCommand.exitStatus)
            """)

    @Argument(help: "The name of the tenant, of its subtree and of its certificate.")
    var name: String

    @Option(
        help: ArgumentHelp(
            "The application's own identity, as whoami prints it. No certificate is issued.",
            valueName: "sasl:…|x509:…"))
    var identity: String?

    @OptionGroup(title: "Limits") var limits: TenantLimits

    @Flag(inversion: .prefixedNo, help: "Let it follow the changes of its subtree.")
    var feed: Bool?

    @Flag(
        help: ArgumentHelp(
            "Give it the nodes of its subtree that have the ACL world:anyone:cdrwa; the application "
                + "must be connected with its identity. If it could not use the subtree, give it "
                + "also the nodes that have the top node's ACL. Needs the superuser."))
    var close = false

    @Flag(help: "Print one JSON object.")
    var json = false

    @OptionGroup var connection: AuthenticatedServers

    func validate() throws {
        _ = try TenantName(argument: name)
        _ = try givenIdentity()
    }

    func givenIdentity() throws -> Identity? {
        guard let identity else { return nil }

        guard let parsed = Identity(settingText: identity), parsed.isWellFormed, parsed.canBeBlocked
        else {
            throw ValidationError(
                "--identity takes a SASL user or a certificate's subject without semicolons, as in "
                    + "sasl:app or x509:CN=app,O=orders. A digest identity is a secret, and stays in "
                    + "zoo.cfg. To limit an address, use aviary config set.")
        }
        return parsed
    }

    func run() async throws {
        let report = try await EnsembleSettingsEditor.run(connection) { editor in
            try await TenantAddition(self, editor).run()
        }

        let output = Output()
        if json { output.json(report.json) } else { report.print(to: output) }
        try output.finish()
    }
}

/// The result of `aviary tenant add`.
struct TenantReport: Sendable {
    let name: TenantName
    let identity: Identity
    let isNew: Bool
    /// The connect string, with the chroot.
    let connect: String
    /// Nil if the identity is not from the directory of `aviary init`.
    let folder: String?
    var isChanged = true
    var closing: SubtreeCloser.Counts?
    /// Set if a new identity has taken a removed one's place, without `--close`.
    var transfer: SubtreeCloser.Counts?
    var notes: [String] = []

    func print(to output: Output) {
        let verb = isNew ? "Added" : isChanged ? "Updated" : "Nothing to change for"
        output.line(output.bold("\(verb) the tenant \(name)."))
        output.line("  identity        \(identity.settingText)")
        if let folder { output.line("  folder          \(Words.forShell(folder))") }
        output.line("  connect string  \(connect)")
        if name.key != name.description { output.line("  in metrics      \(name.key)") }

        if let closing {
            output.line("Closed \(closing.closed) of \(Words.count(closing.visited, "node")).")
        }
        if let transfer {
            output.line(
                "Its identity replaces the removed one on \(transfer.closed) of "
                    + "\(Words.count(transfer.visited, "node")).")
        }
        for note in notes { output.line("note: \(note)") }
    }

    var json: JSONObject {
        [
            "name": name.description, "key": name.key, "identity": identity.settingText,
            "folder": folder, "connect": connect, "subtree": name.subtree.description,
            "closed": closing?.closed, "notes": notes, "changed": isChanged,
        ]
    }
}
