import AviaryBulkTools
import AviaryClient
import AviaryCommandLine
import AviaryConfiguration
import AviaryCore
import AviaryDoctor
import AviaryText

/// One run of `aviary tenant add`. Each step does only what is still missing.
struct TenantAddition {
    let command: AddTenantCommand
    let editor: EnsembleSettingsEditor
    let entry: TenantEntry
    let identity: Identity
    /// Nil if the identity is not from the directory of `aviary init`.
    let own: (certificate: TenantCertificate, subject: ClientSubject)?
    /// The ensemble's settings when the command began.
    let stored: EnsembleSettings
    /// The identities that those settings or a member's file block.
    let blocked: [Identity]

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
            throw Self.refusal(ofForeign: name, command)
        }

        let files = editor.members.compactMap { $0.report?.file }
        let blocked = ([stored] + files).flatMap(\.blockedIdentities)
            .compactMap(Identity.init(settingText:))
        let given = try command.givenIdentity()
        let certificate = given == nil ? try TenantCertificate(of: name, command.connection) : nil
        guard
            let identity = given ?? known?.identity
                ?? certificate?.subjectOfNewTenant(despite: blocked).identity
        else {
            throw UsageError(
                "a new tenant needs an identity; pass --client-dir with the folder clients/admin "
                    + "inside the directory from aviary init, which then issues a certificate, or "
                    + "pass --identity")
        }

        self.command = command
        self.editor = editor
        self.stored = stored
        self.blocked = blocked
        self.identity = identity
        entry = TenantEntry(name: name)

        // A folder with a certificate of another name is the operator's, and is left alone.
        own = certificate.flatMap { own in
            own.exists && own.held == nil
                ? nil : own.firstSubject.namesake(identity).map { (own, $0) }
        }
    }

    func run() async throws -> TenantReport {
        let nodes = TreeChange(
            zk: editor.zk, task: "creating \(name.subtree), or setting its quota,", plan: planNodes)
        try checkFiles()
        try checkIsCurrent()
        if isNew { try EnsembleSettingsEditor.checkSpelling(of: [identity]) }
        var trial = stored
        try edit(&trial)
        try trial.validate()
        try await editor.checkRecognizes([identity])
        if isNew { try editor.checkAdmitsLogins(of: [identity]) }

        let top = try await topNode()
        let transfer = SubtreeTransfer(
            top: top, owner: identity, subject: own?.subject, closes: command.close)
        let walks = command.close || isReplacingSubject
        if walks {
            try await editor.zk.requireSuperuser(
                for: command.close ? "--close" : "giving \(name.subtree) to a new certificate")
        }
        try await rehearse(nodes)
        try checkProtection(creating: top == .missing)
        try checkIsUsable(top, by: transfer)
        if needsCertificate { try await own?.certificate.consultServers() }
        if command.close, !transfer.isHandover { try await checkIsConnected(closing: top) }

        // The settings unblock a SASL user, so its quota comes first. They also decide between two
        // commands that have drawn different subjects, so the ACLs follow them.
        let hasWrittenNodes = try await nodes.commit()
        let outcome = try await editor.change(edit)
        let counts = walks ? try await transfer.run(on: name.subtree, editor.zk) : nil

        // The certificate comes last. While it is missing, a repeated command walks the subtree again.
        if needsCertificate, let own { try own.certificate.issue(own.subject, access: access) }

        var report = TenantReport(
            name: name, identity: identity, isNew: isNew,
            connect: try servers() + name.subtree.description,
            folder: own?.certificate.folder)
        report.isChanged =
            isNew || hasWrittenNodes || outcome.isChanged || needsCertificate
            || counts?.closed ?? 0 > 0
        if command.close { report.closing = counts }
        if !command.close, counts?.closed ?? 0 > 0 { report.transfer = counts }
        report.notes = try await notes(after: counts, created: top == .missing)
        return report
    }

    /// Whether the folder gets a new certificate. A tenant whose key may have leaked gets another only
    /// from `certificates renew`.
    var needsCertificate: Bool {
        guard let (certificate, subject) = own else { return false }
        return certificate.held == subject ? isNew && !certificate.isValid : true
    }

    /// Whether the subtree's ACLs may name an earlier subject of this name.
    private var isReplacingSubject: Bool {
        guard let subject = own?.subject, isNew || needsCertificate else { return false }
        return subject.unit != nil || blocked.contains { subject.namesake($0) != nil }
    }

    /// Whether `acl.inherit` covers the subtree: in the ensemble's settings, or on all members.
    var inheritsACLs: Bool {
        let known = editor.members.filter(\.isKnown).compactMap(\.facts)
        let lists = known.isEmpty ? [stored.inheritedPaths] : known.map(\.now.inheritedPaths)
        return lists.allSatisfy { ACLInheritance($0).passesOn(from: name.subtree) }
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
        try own?.certificate.ensemble.connectString()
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

        // A SASL user returns under its old name. `checkConflicts` has refused a blocked certificate.
        settings.blockedIdentities.removeAll { $0 == identity.settingText }
        if command.feed == true { entry.grantFeed(to: identity, in: &settings) }
        if command.feed == false { entry.withdrawFeed(from: identity, in: &settings) }
    }

    /// The new tenant replaces one of the same name in the files, so it starts with that one's limits.
    func define(in settings: inout EnsembleSettings) {
        let file = editor.members.compactMap { $0.report?.file }.first {
            entry.tenant(in: $0) != nil
        }
        for key in file?.keys ?? [] where key.hasPrefix(entry.prefix) { settings[key] = file?[key] }
        settings[entry.prefix + "identity"] = identity.settingText
    }
}
