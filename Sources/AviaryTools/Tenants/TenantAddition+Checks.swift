import AviaryBulkTools
import AviaryClient
import AviaryCommandLine
import AviaryConfiguration
import AviaryCore
import AviaryDoctor
import AviaryText

/// The refusals of `aviary tenant add`. It succeeds only if what it reports will hold.
extension TenantAddition {
    private typealias Refusal = EnsembleSettingsEditor.Refusal

    /// For a tenant by path, address or password, which this command would replace with another.
    static func refusal(ofForeign name: TenantName, _ command: AddTenantCommand) -> any Error {
        // For `setquota`, 0 would be a limit.
        let quota = [("-N", command.limits.nodes ?? 0), ("-B", command.limits.bytes?.count ?? 0)]
        let commands = quota.filter { $1 > 0 }.map {
            command.connection.command("shell", "setquota \($0) \($1) \(name.subtree)")
        }
        return Refusal(
            description: "the tenant \(name) is not defined by a certificate or a SASL user; "
                + "change it where aviary config show lists it, or choose another name"
                + (command.limits.setsQuota
                    ? ". To set its quota, run: \(commands.joined(separator: " && "))" : ""))
    }

    func checkConflicts(in settings: EnsembleSettings) throws {
        let present = entry.tenant(in: settings)
        let remove = command.connection.command("tenant remove", "\(name)")
        if let present, present.identity != identity, command.identity == nil {
            throw Refusal(
                description: "another command has just added the tenant \(name); repeat this one")
        }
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
        if identity.scheme == "x509", settings.blockedIdentities.contains(identity.settingText) {
            throw Refusal(
                description: "\(identity.settingText) is blocked, and so is every certificate with "
                    + "that subject. Give the application another subject. If every certificate that "
                    + "has this one may work again, first run: "
                    + command.connection.command(
                        "config unset", Words.forShell("blockedIdentities=\(identity.settingText)"))
            )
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

    /// Refuses to serve a subject whose removed certificates may work again.
    func checkIsCurrent() throws {
        guard !isNew, let own, own.certificate.isSuperseded(own.subject, despite: blocked) else {
            return
        }
        let commands = ["remove", "add"].map {
            command.connection.command("tenant \($0)", "\(name)")
        }
        throw Refusal(
            description:
                "the tenant \(name) has the identity \(identity.settingText), which it had "
                + "before a removal, so its removed certificates may work again. A restore does that, "
                + "and so does the tenant add of Aviary 2.0. Nothing was changed. To lock them out, run "
                + "this, with the tenant's limits, and hand over the new folder: "
                + commands.joined(separator: " && "))
    }

    /// Refuses what a member's `zoo.cfg` would undo, and what would silently override that file.
    func checkFiles() throws {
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

    func rehearse(_ nodes: TreeChange) async throws {
        do {
            try await nodes.rehearse()
        } catch let error as ClientError where error.refusal == .invalidACL {
            throw Refusal(
                description:
                    "the servers take no ACL for \(identity.settingText), because they have no "
                    + "logins by \(identity.scheme); set those up first. Nothing was changed")
        }
    }

    /// Refuses a subtree that would not be private, and a quota that would not be enforced.
    func checkProtection(creating isCreating: Bool) throws {
        let unchecked = editor.members.filter { $0.facts?.now.settings?["skipACL"] == "yes" }
        if isCreating, !unchecked.isEmpty {
            throw Refusal(
                description: "every client could use \(name.subtree), because \(unchecked.names) "
                    + "checks no ACL; take skipACL=yes out of every zoo.cfg, and restart the members "
                    + "one at a time. Nothing was changed")
        }

        var gaps: [(problem: String, setting: String)] = []
        if isCreating, !inheritsACLs {
            gaps.append(
                (
                    "ACLs are not inherited, so new nodes below \(name.subtree) would be open to every client",
                    "acl.inherit=/"
                ))
        }
        if command.limits.setsQuota, !enforcesQuotas {
            gaps.append(("quotas are not enforced", "enforceQuota=true"))
        }
        if gaps.isEmpty { return }

        throw Refusal(
            description: gaps.map(\.problem).joined(separator: ", and ")
                + ". Nothing was changed. This mends that for all applications: "
                + command.connection.command(
                    "config set", gaps.map(\.setting).joined(separator: " "))
        )
    }

    private var enforcesQuotas: Bool {
        let known = editor.members.compactMap { $0.facts?.now.enforcesQuotas }
        return known.isEmpty
            ? stored["enforceQuota"]?.lowercased() == "true" : !known.contains(false)
    }

    /// A present tenant may have closed its subtree to a second login of its own, so it only gets a note.
    func checkIsUsable(_ top: TopNode, by transfer: SubtreeTransfer) throws {
        guard isNew, !command.close, !transfer.admitsOwner, case .acl(let acl) = top else { return }
        throw Refusal(
            description:
                "\(name.subtree) exists, and \(identity.settingText) could not use it: its "
                + "ACL is \(Words.acl(acl.withoutHashes)). Nothing was changed. Add that identity to the "
                + "ACL with the shell's setAcl, or repeat this command with --close, which takes the "
                + "subtree away from those who have it now")
    }

    /// Refuses to close open nodes that the application may be using without its identity.
    func checkIsConnected(closing top: TopNode) async throws {
        guard case .acl(let acl) = top else { return }

        // Members count connections only for tenants, so a new one is defined first, without limits.
        if isNew { try await editor.change { define(in: &$0) } }
        let metric = "\(name.key)_tenant_connections"
        let isConnected = await editor.measuredMembers().contains { ($0.metric(metric) ?? 0) > 0 }
        if isConnected { return }
        if isNew { try await editor.change { $0.removeKeys(withPrefix: entry.prefix) } }

        let unchanged = SubtreeCloser(zk: editor.zk) { $0 }
        if !acl.isOpenToAll, try await unchanged.close(name.subtree).open == 0 { return }

        let first = needsCertificate ? "Add it without --close, to get its folder. " : ""
        throw Refusal(
            description: "no member reports a connection of \(identity.settingText), so closing "
                + "\(name.subtree) could lock the application out. \(first)Once all its processes "
                + "log in with that identity, repeat the command. Nothing was changed")
    }
}
