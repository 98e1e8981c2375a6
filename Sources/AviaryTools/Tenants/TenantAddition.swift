import AviaryBulkTools
import AviaryClient
import AviaryCommandLine
import AviaryConfiguration
import AviaryCore
import AviaryDoctor
import AviaryText

/// One run of `aviary tenant add`. Each step does only what is still missing.
struct TenantAddition {
    private typealias Refusal = EnsembleSettingsEditor.Refusal

    let command: AddTenantCommand
    let editor: EnsembleSettingsEditor
    let entry: TenantEntry
    let identity: Identity
    /// Nil if the identity is not from the directory of `aviary init`.
    let certificate: TenantCertificate?
    /// The ensemble's settings when the command began.
    private let stored: EnsembleSettings

    var name: TenantName { entry.name }
    var isNew: Bool { entry.tenant(in: stored) == nil }
    private var acl: [ACL] { [ACL(.all, identity.scheme, identity.id)] }

    init(_ command: AddTenantCommand, _ editor: EnsembleSettingsEditor) async throws {
        try await editor.checkPermission()
        try editor.checkSupport()

        let name = try TenantName(argument: command.name)
        try await name.checkOwnsKey(editor)
        let stored = try await editor.read()
        let known = (stored.tenants + editor.members.flatMap(\.fileTenants)).first {
            $0.name == name.key
        }
        if let known, known.identity?.canBeBlocked != true {
            throw Refusal(
                description: "the tenant \(name) is not defined by a certificate or a SASL user; "
                    + "change it where aviary config show lists it, or choose another name")
        }

        let given = try command.givenIdentity()
        let own = given == nil ? try TenantCertificate(of: name, command.connection) : nil
        guard let identity = given ?? known?.identity ?? own?.identity else {
            throw UsageError(
                "a new tenant needs an identity; pass --client-dir with the folder clients/admin "
                    + "inside the directory from aviary init, which then issues a certificate, or "
                    + "pass --identity")
        }

        self.command = command
        self.editor = editor
        self.stored = stored
        self.identity = identity
        entry = TenantEntry(name: name)
        certificate = own?.identity == identity ? own : nil
    }

    func run() async throws -> TenantReport {
        let nodes = TreeChange(
            zk: editor.zk, task: "creating \(name.subtree), or setting its quota,", plan: planNodes)
        try checkFiles()
        var trial = stored
        try edit(&trial)
        try trial.validate()
        try await editor.checkRecognizes([identity])
        try await rehearse(nodes)

        // Only a removed tenant gets a new certificate, and not one whose key may have leaked.
        let issuing = certificate.flatMap { !$0.exists || isNew && !$0.isValid ? $0 : nil }
        var notes: [String] = []
        if let issuing { notes += try await checkDirectory(of: issuing) }
        if command.close { try await checkIsConnected() }

        // The settings come last: they unblock a removed tenant, and mark the addition as complete.
        try issuing?.issue(access: access)
        try await nodes.commit()
        try await editor.change(edit)

        var report = TenantReport(
            name: name, identity: identity, isNew: isNew,
            connect: try servers() + name.subtree.description, folder: certificate?.folder)
        if command.close {
            report.closing = try await SubtreeCloser(zk: editor.zk, acl: acl).close(name.subtree)
        }
        report.notes = notes + (try await self.notes(after: report.closing))
        return report
    }

    /// The members' `acl.inherit`, as far as all of them have it.
    var inheritsACLs: Bool {
        let known = editor.members.filter(\.isKnown).compactMap(\.facts)
        return !known.isEmpty
            && known.allSatisfy {
                ACLInheritance($0.now.inheritedPaths).passesOn(from: name.subtree)
            }
    }

    private var access: ClientAccess {
        let steps = editor.members.compactMap { $0.facts?.now.settings }.map {
            $0["sessionSecret.step"]
        }
        return ClientAccess(
            isRootClosed: true, inheritance: ACLInheritance(inheritsACLs ? [name.subtree] : []),
            protectsSessions: !steps.isEmpty && steps.allSatisfy { $0 == "require" })
    }

    private func servers() throws -> String {
        try certificate?.ensemble.connectString()
            ?? editor.probe.hosts.map(\.description).joined(separator: ",")
    }

    // MARK: Writes

    private func planNodes(_ writes: inout Multi) async throws {
        if try await !editor.zk.hasNode(name.subtree) { writes.create(name.subtree, acl: acl) }
        guard command.limits.changesQuota else { return }
        try await SubtreeQuota(subtree: name.subtree).set(command.limits, in: &writes, editor.zk)
    }

    private func edit(_ settings: inout EnsembleSettings) throws {
        try checkConflicts(in: settings)
        if entry.tenant(in: settings) == nil { define(in: &settings) }
        command.limits.apply(to: entry, in: &settings)

        settings.blockedIdentities.removeAll { $0 == identity.settingText }
        if command.feed == true { entry.grantFeed(to: identity, in: &settings) }
        if command.feed == false { entry.withdrawFeed(from: identity, in: &settings) }
    }

    /// The new tenant replaces one of the same name in the files, so it starts with that one's limits.
    private func define(in settings: inout EnsembleSettings) {
        let file = editor.members.compactMap { $0.report?.file }.first {
            entry.tenant(in: $0) != nil
        }
        for key in file?.keys ?? [] where key.hasPrefix(entry.prefix) { settings[key] = file?[key] }
        settings[entry.prefix + "identity"] = identity.settingText
    }

    // MARK: Checks

    private func checkConflicts(in settings: EnsembleSettings) throws {
        let present = entry.tenant(in: settings)
        let remove = command.connection.command("tenant remove", "\(name)")
        if let present, present.identity != identity {
            throw Refusal(
                description:
                    "the tenant \(name) has another identity; leave out --identity to change "
                    + "its limits, or first lock that identity out with: \(remove)")
        }
        if present != nil, settings.blockedIdentities.contains(identity.settingText) {
            throw Refusal(
                description: "\(identity.settingText) is blocked; to let it back in, finish its "
                    + "removal, and then add it again: \(remove)")
        }

        if let twin = settings.tenants.first(where: isTwin) {
            throw Refusal(description: "\(identity.settingText) is already the tenant \(twin.name)")
        }
        if command.feed == true, let other = entry.grantee(in: settings),
            other != identity.settingText
        {
            throw Refusal(
                description: "the grant feed.\(name.key) belongs to \(other); give it another name "
                    + "with aviary config")
        }
    }

    /// Refuses what a member's `zoo.cfg` would undo, and what would silently override that file.
    private func checkFiles() throws {
        try editor.checkFilesAdmit(identity.settingText)
        if command.feed != nil {
            try editor.members(defining: entry.grantPrefix)
                .refuseIfAny(whoseFile: "has the grant feed.\(name.key)")
        }

        guard isNew else { return }
        try editor.members.filter { $0.fileTenants.contains(where: isTwin) }
            .refuseIfAny(whoseFile: "has \(identity.settingText) as a tenant of another name")
        let namesakes = editor.members.filter { member in
            member.fileTenants.contains { $0.name == name.key && $0.identity != identity }
        }
        try namesakes.refuseIfAny(whoseFile: "has the tenant \(name.key) with another identity")
    }

    private func isTwin(_ tenant: Tenant) -> Bool {
        tenant.identity == identity && tenant.name != name.key
    }

    private func rehearse(_ nodes: TreeChange) async throws {
        if command.close { try await editor.zk.requireSuperuser(for: "--close") }
        do {
            try await nodes.rehearse()
        } catch let error as ClientError where error.refusal == .invalidACL {
            throw Refusal(
                description:
                    "the servers take no ACL for \(identity.settingText), because they have no "
                    + "logins by \(identity.scheme); set those up first. Nothing was changed")
        }
    }

    /// Refuses an outdated copy of the directory, as `init` does.
    ///
    /// - Returns: a note if unblocking the identity may let a revoked certificate back in.
    private func checkDirectory(of certificate: TenantCertificate) async throws -> [String] {
        let ensemble = certificate.ensemble
        let servers = try await certificate.consultServers()
        let isDeployed = servers.warnings.isEmpty && servers.differences(from: ensemble).isEmpty
        if !certificate.exists || isDeployed { return [] }

        return [
            "the earlier certificate of \(name) works again on each server that has not loaded "
                + "\(EnsembleCA.Side.clients.revocationFile) from its folder in \(ensemble.path); "
                + "a server loads it within 10 seconds of the copy"
        ]
    }

    /// Members count connections only for tenants, so a new one is defined first, without limits.
    private func checkIsConnected() async throws {
        if isNew { try await editor.change { define(in: &$0) } }

        let metric = "\(name.key)_tenant_connections"
        let isConnected = try await EnsembleSettingsEditor.run(command.connection, asking: ["mntr"])
        {
            $0.members.contains { ($0.metric(metric) ?? 0) > 0 }
        }
        if isConnected { return }

        if isNew { try await editor.change { $0.removeKeys(withPrefix: entry.prefix) } }
        let first =
            certificate?.isValid == false ? "Add it without --close, to get its folder. " : ""
        throw Refusal(
            description: "no member reports a connection of \(identity.settingText), so closing "
                + "\(name.subtree) could lock the application out. \(first)Once all its processes "
                + "log in with that identity, repeat the command. Nothing was changed")
    }
}
