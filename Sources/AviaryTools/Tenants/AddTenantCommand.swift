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
            and the connect string to hand over. An existing subtree keeps its ACLs.

            Repeat the command to change limits. Those that you leave out stay, and 0 lifts one.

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
            "Give it the nodes of its subtree that have the ACL world:anyone:cdrwa. "
                + "Needs the superuser, and the application must be connected with its identity."))
    var close = false

    @Flag(help: "One JSON object for scripts.")
    var json = false

    @OptionGroup var connection: AuthenticatedServers

    func validate() throws {
        _ = try TenantName(argument: name)
        _ = try givenIdentity()
    }

    func givenIdentity() throws -> Identity? {
        guard let identity else { return nil }

        let parts = identity.split(separator: ":", maxSplits: 1).map { ByteString(String($0)) }
        let parsed = parts.count == 2 ? Identity(scheme: parts[0], id: parts[1]) : nil
        guard let parsed, parsed.isWellFormed, parsed.canBeBlocked else {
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
    var closing: SubtreeCloser.Counts?
    var notes: [String] = []

    func print(to output: Output) {
        output.line(output.bold("\(isNew ? "Added" : "Updated") the tenant \(name)."))
        output.line("  identity        \(identity.settingText)")
        if let folder { output.line("  folder          \(Words.forShell(folder))") }
        output.line("  connect string  \(connect)")
        if name.key != name.description { output.line("  in metrics      \(name.key)") }

        if let closing {
            output.line("Closed \(closing.closed) of \(Words.count(closing.visited, "node")).")
        }
        for note in notes { output.line("note: \(note)") }
    }

    var json: JSONObject {
        [
            "name": name.description, "key": name.key, "identity": identity.settingText,
            "folder": folder, "connect": connect, "subtree": name.subtree.description,
            "closed": closing?.closed, "notes": notes,
        ]
    }
}
