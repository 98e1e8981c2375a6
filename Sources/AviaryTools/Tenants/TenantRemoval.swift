import AviaryClient
import AviaryCommandLine
import AviaryConfiguration
import AviaryCore
import AviaryRecipes
import AviaryText

/// One run of `aviary tenant remove`. Each step does only what is still missing.
struct TenantRemoval {
    struct Report {
        var isChanged = false
        var hadSubtree = false
        var revocation: TenantCertificate.Revocation?
    }

    let entry: TenantEntry
    let identity: Identity
    /// Whether the ensemble's settings had limits for it.
    let isTenant: Bool
    private let editor: EnsembleSettingsEditor
    private let deletesData: Bool
    /// The subject in its folder. After a restore, that may be a later one than the ensemble knows.
    private let held: Identity?
    /// Nil unless this copy of the directory has its current certificate.
    private let certificate: TenantCertificate?

    /// Nil if the ensemble knows nothing of that name.
    init?(_ command: RemoveTenantCommand, _ editor: EnsembleSettingsEditor) async throws {
        try await editor.checkPermission()
        try editor.checkSupport()

        let entry = TenantEntry(name: try TenantName(argument: command.name))
        try await entry.name.checkOwnsKey(editor)
        let own = try TenantCertificate(of: entry.name, command.connection)
        let stored = try await editor.read()
        let blocked = stored.blockedIdentities.compactMap(Identity.init(settingText:))

        let tenant = entry.tenant(in: stored)
        let former = own?.held?.identity ?? blocked.last { $0.tenantName == entry.name }
        let identity = tenant == nil ? former : tenant?.identity
        try Self.checkFiles(for: entry, identity, of: editor)
        if tenant == nil, identity == nil { return nil }
        guard let identity, identity.canBeBlocked else {
            throw EnsembleSettingsEditor.Refusal(
                description:
                    "the tenant \(entry.name) is not defined by a certificate or a SASL user, so it cannot "
                    + "be locked out; to lift its limits, remove its keys with aviary config unset")
        }

        (self.entry, self.identity, self.editor) = (entry, identity, editor)
        (isTenant, deletesData) = (tenant != nil, command.deleteData)

        // An earlier subject is blocked, and means that the directory is an outdated copy.
        held = own?.firstSubject.namesake(identity) == nil ? nil : own?.held?.identity
        let isCurrent = held.map { $0 == identity || !blocked.contains($0) }
        certificate = isCurrent == true ? own : nil
    }

    /// - Parameter announce: runs once the application is locked out, whether or not revoking then fails.
    func run(announce: (Report) -> Void) async throws -> Report {
        let (zk, subtree) = (editor.zk, entry.name.subtree)
        let quota = TreeChange(zk: zk, task: "deleting the quota of \(subtree)") {
            try await SubtreeQuota(subtree: subtree).delete(in: &$0, zk)
        }
        if deletesData { try await zk.requireSuperuser(for: "--delete-data") }
        try await quota.rehearse()
        try await certificate?.consultServers()
        var report = Report(hadSubtree: try await zk.hasNode(subtree))

        // The application is blocked first, so that it never runs without its limits.
        let blocking = try await editor.change { settings in
            for each in [identity, held].compactMap(\.self) { settings.block(each.settingText) }
        }
        if deletesData { try await zk.deleteRecursively(subtree) }
        let hadQuota = try await quota.commit()

        // The tenant's keys go last, so that a repeated command still finds the identity.
        let forgetting = try await editor.change { settings in
            settings.removeKeys(withPrefix: entry.prefix)
            entry.withdrawFeed(from: identity, in: &settings)
        }
        report.isChanged =
            blocking.isChanged || forgetting.isChanged || hadQuota
            || deletesData && report.hadSubtree
        announce(report)

        report.revocation = try certificate?.revoke()
        if report.revocation?.count ?? 0 > 0 { report.isChanged = true }
        return report
    }

    private static func checkFiles(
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
