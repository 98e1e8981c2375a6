import ArgumentParser
import AviaryClient
import AviaryCommandLine
import AviaryConfiguration
import AviaryCore
import AviaryIssuing
import AviarySystem
import AviaryTLS
import AviaryText

struct ListTenantsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list",
        abstract: "Show each tenant's use against its limits.",
        discussion: """
            A cell such as 12/50 is the use and the limit. Where a limit applies to each server, the \
            use is that of the busiest one. Rates are measured for half a second. Nodes and bytes \
            are counted only under a quota, and ? means that a figure could not be read. After a \
            restart, the sessions that have moved to a member may take it above its limits.

            If --client-dir lies in the directory from aviary init, its other clients are listed \
            too. Nothing counts their use until aviary tenant add makes them tenants.

            With --json there is one object per tenant: name, key (the name in settings and \
            metrics), identity if it has one, subtree, blocked, used and limits. The last two have \
            requestsPerSecond, bytesPerSecond, connections, watches, ephemerals, nodes and bytes, \
            each only if it is known or set.

            Example:
              aviary tenant list --client-dir orders/clients/admin

            Exit status: 0 the tenants are listed; 2 wrong usage, or no server could be reached.
            """)

    @Flag(help: "One JSON object for each tenant.")
    var json = false

    @OptionGroup var connection: AuthenticatedServers

    private static let measuringTime = Duration.milliseconds(500)

    func run() async throws {
        let uses = try await EnsembleSettingsEditor.run(connection, measure)

        let output = Output()
        if json {
            for use in uses { output.json(use.json) }
        } else if uses.isEmpty {
            output.line("There are no tenants; aviary tenant add creates one.")
        } else {
            for line in TenantUse.table(of: uses).lines(emphasize: output.bold) {
                output.line(line)
            }
        }
        try output.finish()
    }

    private func measure(_ editor: EnsembleSettingsEditor) async throws -> [TenantUse] {
        let earlier = await editor.measuredMembers()
        try await Task.sleep(for: Self.measuringTime)
        let members = await editor.measuredMembers()

        let stored = try await editor.read()
        let names = try await editor.zk.tenantNames()
        let files = members.compactMap { $0.report?.file }

        // One member that ignores the node admits everybody.
        let ignoring = members.filter(\.ignoresNode)
        let blocked = Set(ignoring.isEmpty ? ([stored] + files).flatMap(\.blockedIdentities) : [])

        let tenants = (stored.tenants + files.flatMap(\.tenantsOfFile)).uniqued(on: \.name)

        let counted = tenants.map { tenant in
            var use = TenantUse(
                tenant, name: names[tenant.name], before: earlier, now: members)
            use.isBlocked = tenant.identity.map { blocked.contains($0.settingText) } ?? false
            return use
        }
        let others = clientsOfInit().filter { name, identity in
            !blocked.contains(identity.settingText)
                && !tenants.contains { $0.name == name.key || $0.identity == identity }
        }
        let uses = await (counted + others.map(TenantUse.init)).concurrentMap {
            await $0.addingQuota(editor.zk)
        }

        if !ignoring.isEmpty {
            writeToStandardError(
                "aviary: warning: the ensemble's settings are ignored by \(ignoring.names), so nobody is "
                    + "blocked there, and only the limits in zoo.cfg apply\n")
        }
        // A read-only server cannot be asked, and the list is still of use there.
        if (try? await editor.recognizes(tenants.compactMap(\.identity))) == false {
            writeToStandardError(
                "aviary: warning: SASL users are neither counted nor limited; "
                    + "\(EnsembleSettingsEditor.saslAdvice)\n")
        }
        if uses.contains(where: \.isQuotaUnknown) {
            writeToStandardError(
                "aviary: warning: cannot read the quotas; log in as the superuser\n")
        }
        let silent = members.filter { $0.metric("uptime") == nil || !$0.isKnown }
        if !silent.isEmpty {
            writeToStandardError(
                "aviary: warning: the use and the zoo.cfg of \(silent.names) are unknown\n")
        }
        return uses.sorted { $0.name < $1.name }
    }

    /// The applications that have a valid certificate in the directory from `aviary init`.
    private func clientsOfInit() -> [(name: TenantName, identity: Identity)] {
        // An administrator need not be able to read the keys of the CAs.
        guard let directory = connection.initDirectory,
            let ensemble = try? SecuredEnsemble(existing: directory)
        else { return [] }

        let files = ensemble.certificateFiles.filter(\.isActive)
        return ensemble.clients.compactMap { client in
            guard SecuredEnsemble.subtree(of: client) != nil, let name = TenantName(client),
                let file = files.first(where: {
                    $0.holder == SecuredEnsemble.folder(ofClient: client)
                }),
                let subject = try? file.certificate().facts.name
            else { return nil }
            return (name, Identity(scheme: "x509", id: ByteString(subject)))
        }
    }
}
