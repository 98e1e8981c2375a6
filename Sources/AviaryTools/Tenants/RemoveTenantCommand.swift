import ArgumentParser
import AviaryClient
import AviaryCommandLine
import AviaryConfiguration
import AviaryCore
import AviaryRecipes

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

            Examples:
              aviary tenant remove billing --client-dir orders/clients/admin
              aviary tenant remove kafka --delete-data --auth digest:super:secret

            \(TenantCommand.exitStatus)
            """)

    @Argument(help: "A tenant, or a client from aviary init.")
    var name: String

    @Flag(help: "Also delete its subtree, with all nodes below it.")
    var deleteData = false

    @OptionGroup var connection: AuthenticatedServers

    func validate() throws { _ = try TenantName(argument: name) }

    func run() async throws {
        try await EnsembleSettingsEditor.run(connection) { editor in
            let output = Output()
            defer { output.flush() }
            try await remove(with: editor, output)
            try output.finish()
        }
    }

    private func remove(with editor: EnsembleSettingsEditor, _ output: Output) async throws {
        try await editor.checkPermission()
        try editor.checkSupport()

        let entry = TenantEntry(name: try TenantName(argument: name))
        try await entry.name.checkOwnsKey(editor)
        let own = try TenantCertificate(of: entry.name, connection).flatMap { $0.exists ? $0 : nil }
        let stored = try await editor.read()
        let tenant = entry.tenant(in: stored)
        let identity = tenant == nil ? own?.held?.identity : tenant?.identity
        try checkFiles(for: entry, identity, of: editor)

        guard let identity, identity.canBeBlocked else {
            let advice =
                tenant == nil
                ? "there is no tenant \(entry.name); aviary tenant list shows them"
                : "the tenant \(entry.name) is not defined by a certificate or a SASL user, so it cannot be "
                    + "locked out; to lift its limits, remove its keys with aviary config unset"
            throw EnsembleSettingsEditor.Refusal(description: advice)
        }

        // After a restore, the folder may have a later subject than the ensemble knows. An earlier one
        // is blocked, and means that the directory is an outdated copy.
        let held = own?.firstSubject.namesake(identity) == nil ? nil : own?.held?.identity
        let isOutdated = held.map {
            $0 != identity && stored.blockedIdentities.contains($0.settingText)
        }
        let certificate = isOutdated == false ? own : nil
        try await certificate?.consultServers()

        let subtree = entry.name.subtree
        let hasSubtree = try await editor.zk.hasNode(subtree)
        try await lockOut(entry, identity, and: held, with: editor)

        output.line(output.bold("Removed the tenant \(entry.name)."))
        output.line("\(identity.settingText) is blocked, and its sessions will expire.")
        if tenant != nil { output.line("Its limits and its quota are deleted.") }
        if hasSubtree {
            output.line(
                deleteData ? "Deleted \(subtree)." : "\(subtree) keeps its nodes and their ACLs.")
        } else {
            output.line("\(subtree) does not exist.")
        }
        if let certificate {
            try certificate.revoke(reportingTo: output)
        } else if identity.scheme == "x509" {
            output.line(
                "Its certificate was not revoked, which matters only if a restore loses the block; "
                    + "do that where it was issued.")
        }
    }

    private func lockOut(
        _ entry: TenantEntry, _ identity: Identity, and held: Identity?,
        with editor: EnsembleSettingsEditor
    ) async throws {
        let (zk, subtree) = (editor.zk, entry.name.subtree)
        let quota = TreeChange(zk: zk, task: "deleting the quota of \(subtree)") {
            try await SubtreeQuota(subtree: subtree).delete(in: &$0, zk)
        }
        if deleteData { try await zk.requireSuperuser(for: "--delete-data") }
        try await quota.rehearse()

        // The application is blocked first, so that it never runs without its limits.
        try await editor.change { settings in
            for each in [identity, held].compactMap(\.self) { settings.block(each.settingText) }
        }
        if deleteData { try await zk.deleteRecursively(subtree) }
        try await quota.commit()

        // The tenant's keys go last, so that a repeated command still finds the identity.
        try await editor.change { settings in
            settings.removeKeys(withPrefix: entry.prefix)
            entry.withdrawFeed(from: identity, in: &settings)
        }
    }

    private func checkFiles(
        for entry: TenantEntry, _ identity: Identity?, of editor: EnsembleSettingsEditor
    ) throws {
        let defining = editor.members.filter { member in
            member.fileTenants.contains {
                $0.name == entry.name.key || identity != nil && $0.identity == identity
            }
        }
        try defining.refuseIfAny(whoseFile: "defines the tenant \(entry.name)")
    }
}
