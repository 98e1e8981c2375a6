import ArgumentParser
import AviaryCommandLine
import AviaryIssuing
import AviarySystem
import AviaryTLS
import AviaryText
import AviaryWire

struct ListCertificatesCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list",
        abstract: "List the certificates that are issued, revoked and deployed.",
        discussion: """
            A certificate is current, replaced (renewed, but still valid), revoked, or retired \
            with its CA. Each server is asked whether it has loaded the certificate, trust store \
            and revocation list of its folder. Clients cannot be asked.

            With --json there is one object: certificates (file, subject, issuer, serial, lastDay, \
            state), servers, and members (folder, id, line, connect, revoked). lastDay is the \
            expiry date. A server has name, and either pending (the files that it has not loaded) \
            or problem (why those are unknown).

            Examples:
              aviary certificates list orders
              aviary certificates list orders --offline --json

            Exit status: 0 the certificates were listed; 2 wrong usage, or a file could not be read.
            """)

    @Argument(help: "A directory made by aviary init.", completion: .directory)
    var directory: String

    @Flag(help: "Do not ask the servers.")
    var offline = false

    @Flag(help: "One JSON object for scripts.")
    var json = false

    private struct Row {
        let file: String
        let certificate: IssuedCertificate
        let state: String
    }

    private struct ServerRow {
        let name: String
        /// The server's files that it has not loaded yet; nil if that is unknown.
        let pending: [String]?
        let text: String
    }

    func run() async throws {
        let ensemble = try SecuredEnsemble.open(directory)
        try ensemble.requireServers()
        let deployment = try await ensemble.deployment(isOffline: offline)
        try SecuredEnsemble.runCommand { output in
            let rows = try ensemble.certificateFiles.flatMap { try self.rows(of: $0, ensemble) }
            let servers = try deployment.reports.map { try row(of: $0, $1, ensemble) }
            if json { return output.json(json(of: rows, servers, try ensemble.servers())) }
            let width = rows.map(\.file.count).max() ?? 0
            output.line(output.bold("\("file".padded(to: width))  state     expires     serial"))
            for row in rows {
                output.line(
                    "\(row.file.padded(to: width))  \(row.state.padded(to: 8))  "
                        + "\(row.certificate.facts.lastDay)  \(row.certificate.serialNumber)")
            }
            if !servers.isEmpty { output.line("") }
            for server in servers { output.line("\(server.name) \(server.text)") }
        }
    }

    private func rows(of file: CertificateFile, _ ensemble: SecuredEnsemble) throws -> [Row] {
        let (authority, latest) = (ensemble[file.side], try file.certificate())
        return try ([latest] + file.replacedCertificates().reversed()).uniqued().map {
            certificate in
            let state =
                if !authority.hasIssued(certificate) {
                    "retired"
                } else if try authority.hasRevoked(certificate) {
                    "revoked"
                } else {
                    certificate == latest ? "current" : "replaced"
                }
            return Row(file: file.path, certificate: certificate, state: state)
        }
    }

    private func row(
        of server: String, _ report: Deployment.Report, _ ensemble: SecuredEnsemble
    ) throws -> ServerRow {
        let problem: String? =
            switch report {
            case .loaded: nil
            case .refusesAdministrator: "refuses the administrator's certificate"
            case .ahead(let issuer):
                "has a certificate from \(issuer), which this directory does not know"
            case .unknown(let reason): reason
            }
        if let problem { return ServerRow(name: server, pending: nil, text: problem) }
        let pending = try report.pendingFiles(of: server, in: ensemble)
        let text =
            pending.isEmpty
            ? "has loaded all its files" : "has not loaded \(pending.joined(separator: ", "))"
        return ServerRow(name: server, pending: pending, text: text)
    }

    private func json(of rows: [Row], _ servers: [ServerRow], _ folders: [ServerFolder])
        -> JSONObject
    {
        let certificates: [JSONObject] = rows.map {
            [
                "file": $0.file, "subject": $0.certificate.facts.name,
                "issuer": $0.certificate.facts.issuer, "serial": $0.certificate.serialNumber,
                "lastDay": $0.certificate.facts.lastDay, "state": $0.state,
            ]
        }
        let servers: [JSONObject] = servers.map {
            ["name": $0.name, "pending": $0.pending, "problem": $0.pending == nil ? $0.text : nil]
        }
        let members: [JSONObject] = folders.filter { $0.isMember && $0.configuration != nil }.map {
            [
                "folder": $0.server.folder, "id": $0.server.id, "revoked": $0.isRevoked,
                "line": String($0.line.trimmingPrefix("server.")),
                "connect": [$0.server].connectString,
            ]
        }
        return ["certificates": certificates, "servers": servers, "members": members]
    }
}
