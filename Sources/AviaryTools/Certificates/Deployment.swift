import AviaryClient
import AviaryConfiguration
import AviaryTLS

/// The certificates that the running servers report as loaded, for the servers in a directory
/// created by `aviary init`.
struct Deployment {
    enum Report {
        /// The server's answer to `conf`.
        case loaded(String)
        /// The server has a certificate from this directory, but refuses the administrator's
        /// certificate.
        case refusesAdministrator
        /// The server has a certificate from a CA that is newer than this directory's.
        case ahead(issuer: String)
        /// The server's state is unknown. The reason is a phrase to follow the server's name.
        case unknown(String)

        func loaded(_ side: EnsembleCA.Side) -> LoadedCertificates? {
            guard case .loaded(let answer) = self else { return nil }
            return LoadedCertificates(in: answer, prefix: side.keyPrefix)
        }
    }

    /// The reports by server folder, in server id order. Revoked servers are not asked.
    private(set) var reports: [(server: String, report: Report)] = []

    /// Creates an empty deployment, without querying any server.
    init() {}

    /// Asks all servers at once, as the administrator.
    init(of ensemble: SecuredEnsemble) async throws {
        let servers = try ensemble.servers().filter { !$0.isRevoked }.map(\.server)
        let (client, authority) = (ensemble.administratorSettings, ensemble[.clients])
        let probes = servers.map { server in
            let host = Host(name: server.host, port: server.securePort)
            return Task { try await PortProbe(host: host, client: client).send("conf") }
        }
        for (server, probe) in zip(servers, probes) {
            do {
                reports.append((server.folder, Self.report(try await probe.value, authority)))
            } catch {
                reports.append((server.folder, .unknown("cannot be asked: \(error)")))
            }
        }
    }

    private static func report(_ meeting: PortProbe.Meeting, _ authority: EnsembleCA) -> Report {
        guard let shown = meeting.look.certificates.first else {
            return .unknown("cannot be reached")
        }
        if let refusal = meeting.look.refusal {
            return authority.isSuperseded(by: shown.issuer)
                ? .ahead(issuer: shown.issuer) : .unknown("is not trusted: \(refusal)")
        }
        guard let answer = meeting.answer else {
            return meeting.failure == nil ? .unknown("does not answer") : .refusesAdministrator
        }
        let report = Report.loaded(answer)
        guard report.loaded(.clients) == nil else { return report }
        return .unknown(
            "does not report its certificates: that needs a quorum, conf in 4lw.commands.whitelist, "
                + "and a current release of Aviary")
    }

    /// One line for each server whose state is unknown.
    var warnings: [String] {
        reports.compactMap { server, report in
            if case .unknown(let reason) = report { "\(server) \(reason)" } else { nil }
        }
    }

    /// Throws if a server uses a newer CA than this directory has. Deploying files from such an
    /// outdated copy of the directory would lock everybody out.
    func checkDirectoryIsCurrent(_ path: String) throws(UsageError) {
        for case (let server, .ahead(let issuer)) in reports {
            throw UsageError(
                "\(server) has a certificate from \(issuer), which \(path) does not know; use the "
                    + "current copy of the directory")
        }
    }

    /// The servers that refuse the administrator's certificate, or whose loaded certificates for
    /// `side` fail `test`.
    func servers(
        _ side: EnsembleCA.Side, failing test: (String, LoadedCertificates) throws -> Bool
    ) rethrows -> [String] {
        try reports.filter { server, report in
            if case .refusesAdministrator = report { return true }
            return try report.loaded(side).map { try !test(server, $0) } ?? false
        }.map(\.server)
    }
}
