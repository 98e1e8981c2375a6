import AviaryCommandLine
import AviaryConfiguration
import AviaryCore
import AviaryIssuing
import AviaryTLS
import AviaryText
import AviaryWire
import Zab

/// Adds servers and clients to a directory that `aviary init` has made. Existing folders stay as they are.
struct EnsembleGrowth {
    private let ensemble: SecuredEnsemble
    private let present: [ServerFolder]
    /// Stands in a client's folder until the servers' folders are back.
    private static let unknownServers = "SERVER:\(SecuredServer.firstSecurePort)"

    init(_ ensemble: SecuredEnsemble) throws {
        self.ensemble = ensemble
        present = try ensemble.servers()
    }

    private var active: [ServerFolder] { present.filter { !$0.isRevoked } }

    /// - Parameter hosts: the value of `--servers`.
    func add(servers hosts: String?, clients: [String]) throws -> InitReport {
        let names = try hosts.map { try ServerNames($0, after: present.map(\.server)) }
        try checkAddresses(of: names?.repeated ?? [])

        // An interrupted command may have written a folder, or revoked one, and not yet the list.
        let isMended = try ensemble.updateConnectString(
            readmitted: names?.repeated.map(\.folder) ?? [])
        let connect = ensemble.hasServers ? try ensemble.connectString() : Self.unknownServers
        var report = InitReport(kind: .moreClients, ensemble: ensemble, connect: connect)
        report.access = ClientAccess(of: present)
        report.isMended = isMended
        report.notes =
            (names?.repeated ?? []).map { note(onExistingServer: $0.folder) } + (names?.notes ?? [])
        if !ensemble.hasServers {
            report.notes.append(
                "\(ensemble.path) has no server's folder, so clients must name the servers themselves; see "
                    + "\"The directory of init is lost\" in security.md")
        }
        if let names, !names.servers.isEmpty { try addServers(names, to: &report) }

        let known = ensemble.clients
        for client in clients.uniqued() {
            guard !known.contains(client) else {
                report.notes.append(note(onExisting: client))
                continue
            }
            try ensemble.makeClientsFolder()
            var folder = NewFolder()
            try ensemble.addClient(
                ensemble.firstSubject(of: client), servers: report.connect, access: report.access,
                to: &folder)
            try folder.write(to: "\(ensemble.path)/\(SecuredEnsemble.folder(ofClient: client))")
            report.clients.append(client)

            if !report.access.inheritance.paths.isEmpty, !report.access.inherits(for: client) {
                report.notes.append(
                    "acl.inherit does not cover \(client), so its nodes would be open to every client; "
                        + "unless you have done so, first run aviary config set acl.inherit=/ on the ensemble"
                )
            }
        }
        return report
    }

    private func note(onExistingServer folder: String) -> String {
        guard present.contains(where: { $0.server.folder == folder && $0.isRevoked }) else {
            return "\(folder) is there already, and keeps its certificates"
        }
        return "\(folder) is there already, but is revoked; to let it back in, run: "
            + "aviary certificates renew \(Words.forShell(ensemble.path)) \(folder)"
    }

    private func note(onExisting client: String) -> String {
        let holder = SecuredEnsemble.folder(ofClient: client)
        guard ensemble.certificateFiles.contains(where: { $0.holder == holder && !$0.isActive })
        else {
            return "\(client) is there already, and keeps its certificate"
        }
        return "\(client) is there already, but is revoked; to let it back in, run: "
            + "aviary certificates renew \(ensemble.path) \(client); after aviary tenant remove, use "
            + "aviary tenant add instead"
    }

    /// Refuses an address that a server's certificate lacks, since the folder stays as it is.
    private func checkAddresses(of repeated: [(folder: String, otherNames: [String])]) throws {
        for (folder, names) in repeated {
            let hosts = try ensemble.certificateFiles.first { $0.holder == folder }?.certificate()
                .facts.hosts
            let known = (hosts ?? []).map(HostText.canonical)
            guard let missing = names.first(where: { !known.contains(HostText.canonical($0)) })
            else {
                continue
            }
            throw UsageError(
                "the certificates of \(folder) do not name \(missing), and nothing was changed. Leave "
                    + "that address out, or replace the server with one of another name")
        }
    }

    private func addServers(_ names: ServerNames, to report: inout InitReport) throws {
        guard let model = active.first, model.isMember else {
            throw UsageError(
                "\(ensemble.path) has no member of an ensemble to join, so no server was added; "
                    + "make a new directory with all servers in --servers")
        }
        try model.layout.checkIsShared(by: present.map(\.server) + names.servers)
        let secrets = try sessionSecrets(of: model, notes: &report.notes)
        for server in names.servers {
            var folder = NewFolder()
            for (name, text) in secrets { folder.add(name, text, isSecret: true) }
            try ensemble.addCertificates(of: server, isMember: true, to: &folder)
            if let configuration = configuration(of: server, like: model) {
                folder.add("zoo.cfg", configuration)
                folder.add("data/myid", "\(server.id)\n")
            }
            try folder.write(to: "\(ensemble.path)/\(server.folder)")
        }
        report.kind = model.configuration == nil ? .moreCertificates : .moreServers
        report.servers = names.servers
        report.layout = model.layout
        report.missingSettings = Self.membershipSettings.filter { key, value in
            model.configuration != nil
                && active.contains { $0.settings[key]?.lowercased() != value }
        }.map { "\($0)=\($1)" }
        report.connect += "," + names.servers.connectString
        try ensemble.setConnectString(report.connect)
    }

    /// The files that a member's `zoo.cfg` names as session secrets, by their names in its folder.
    private func sessionSecrets(of model: ServerFolder, notes: inout [String]) throws -> [String:
        String]
    {
        var secrets: [String: String] = [:]
        for key in [SessionSecretKeys.fileKey, SessionSecretKeys.otherFileKey] {
            guard let path = model.settings[key] else { continue }
            let name = String(path.trimmingPrefix(model.layout.place))
            if !name.contains("/"), let text = try FileText.read("\(model.path)/\(name)") {
                secrets[name] = text
            } else {
                notes.append(
                    "\(model.path) lacks the secret \(path); copy it from a member to each new server"
                )
            }
        }
        return secrets
    }

    private static let membershipSettings: KeyValuePairs = [
        "reconfigEnabled": "true", "standaloneEnabled": "false",
    ]

    /// Derives a new server's `zoo.cfg` from an existing member's, so that the operator's changes
    /// carry over. The file lists the existing members and this server, but no other new server,
    /// because several new servers could form a quorum of their own.
    private func configuration(of server: SecuredServer, like model: ServerFolder) -> String? {
        guard let original = model.configuration else { return nil }
        var text = SettingsText(original)
        text.replaceHeading(
            with: ServerTexts.heading(
                of: server, in: ensemble.name, isMember: true,
                isForApache: model.settings[SessionSecretKeys.fileKey] == nil))
        text.replace(with: active.map(\.line) + [server.line]) {
            $0.hasPrefix("server.") || $0 == "dynamicConfigFile"
        }
        text.set("secureClientPort", "\(server.securePort)")
        text.set("secureClientPortAddress", server.isLocal ? server.host : nil)
        text.set("clientPort", "\(server.plainPort)")
        text.set("clientPortAddress", model.settings["clientPortAddress"] ?? "127.0.0.1")
        let shift = server.portOffset - model.server.portOffset
        if shift != 0 { text.set("admin.serverPort", "\(server.adminPort)") }
        for key in ["metricsProvider.httpPort", "metricsProvider.httpsPort"] {
            guard let port = model.settings[key].flatMap({ Int($0) }), port > 0 else { continue }
            text.set(key, "\(port + shift)")
        }
        for side in EnsembleCA.Side.allCases where model.settings[side.revocationKey] == nil {
            text.set(side.revocationKey, model.layout.place + side.revocationFile)
        }
        for (key, value) in Self.membershipSettings { text.set(key, value) }
        text.set("joinOnly", "true")
        return text.text
    }
}

/// A `zoo.cfg` with one setting on each line, whose comments and order are preserved.
private struct SettingsText {
    private var lines: [String]

    init(_ text: String) {
        lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).map(
            String.init)
        if lines.last == "" { lines.removeLast() }
    }

    var text: String { lines.joined(separator: "\n") + "\n" }

    mutating func replaceHeading(with heading: String) {
        if lines.first?.hasPrefix("# Server ") == true { lines[0] = heading }
    }

    /// - Parameter value: nil removes the key.
    mutating func set(_ key: String, _ value: String?) {
        replace(with: value.map { ["\(key)=\($0)"] } ?? []) { $0 == key }
    }

    /// Puts the new lines where the first matching key was, or else at the end.
    mutating func replace(with new: [String], where matches: (Substring) -> Bool) {
        func isReplaced(_ line: String) -> Bool {
            matches(line.drop(while: \.isWhitespace).prefix { $0 != "=" && !$0.isWhitespace })
        }
        let index = lines.firstIndex(where: isReplaced) ?? lines.endIndex
        lines.removeAll(where: isReplaced)
        lines.insert(contentsOf: new, at: index)
    }
}
