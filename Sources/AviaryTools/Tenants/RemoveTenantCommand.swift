import ArgumentParser
import AviaryClient
import AviaryCommandLine
import AviaryConfiguration
import AviaryCore
import AviaryText

struct RemoveTenantCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove",
        abstract: "Lock an application out, and delete its limits, its grant and its quota.",
        discussion: """
            Adds the tenant's identity to blockedIdentities. The members close its connections, and \
            its sessions expire. If --client-dir lies in the directory from aviary init, the \
            certificate is revoked too. The subtree and its ACLs stay.

            "aviary tenant add" lets the application back in. It gets a certificate with a new \
            subject, and the old subject stays blocked.

            Repeating the command succeeds while the name's identity is blocked.

            With --json there is one object: name, found, changed, and if the tenant was found, \
            identity and files (the revocation lists to copy).

            Examples:
              aviary tenant remove billing --client-dir orders/clients/admin
              aviary tenant remove kafka --delete-data --auth digest:super:secret

            \(TenantCommand.exitStatus)
            """)

    @Argument(help: "A tenant, or a client from aviary init.")
    var name: String

    @Flag(help: "Also delete its subtree, with all nodes below it.")
    var deleteData = false

    @Flag(help: "One JSON object for scripts.")
    var json = false

    @OptionGroup var connection: AuthenticatedServers

    func validate() throws { _ = try TenantName(argument: name) }

    func run() async throws {
        try await EnsembleSettingsEditor.run(connection) { editor in
            let output = Output()
            defer { output.flush() }
            guard let removal = try await TenantRemoval(self, editor) else {
                if json { output.json(["name": name, "found": false, "changed": false]) }
                throw EnsembleSettingsEditor.Refusal(
                    description: "there is no tenant \(name); aviary tenant list shows them")
            }

            let report = try await removal.run { if !json { print($0, of: removal, to: output) } }
            if json {
                output.json([
                    "name": name, "found": true, "changed": report.isChanged,
                    "identity": removal.identity.settingText,
                    "files": report.revocation?.delivery.paths ?? [],
                ])
            } else {
                try print(report.revocation, of: removal, to: output)
            }
            try output.finish()
        }
    }

    private func print(_ report: TenantRemoval.Report, of removal: TenantRemoval, to output: Output)
    {
        let (identity, subtree) = (removal.identity.settingText, removal.entry.name.subtree)
        if report.isChanged {
            output.line(output.bold("Removed the tenant \(name)."))
            output.line("\(identity) is blocked, and its sessions will expire.")
        } else {
            output.line(output.bold("The tenant \(name) has been removed already."))
            output.line("\(identity) is blocked.")
        }
        if removal.isTenant { output.line("Its limits and its quota are deleted.") }

        let fate = deleteData ? "Deleted \(subtree)." : "\(subtree) keeps its nodes and their ACLs."
        output.line(report.hadSubtree ? fate : "\(subtree) does not exist.")
    }

    private func print(
        _ revocation: TenantCertificate.Revocation?, of removal: TenantRemoval, to output: Output
    ) throws {
        if let revocation {
            let count = Words.count(revocation.count, "certificate")
            output.line(
                revocation.count > 0 ? "Revoked \(count)." : "Its certificates are revoked.")
            try revocation.delivery.print(to: output)
        } else if removal.identity.scheme == "x509" {
            output.line(
                "Its certificate was not revoked, which matters only if a restore loses the block; "
                    + "do that where it was issued.")
        }
    }
}
