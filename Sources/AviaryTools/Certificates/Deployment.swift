import AviaryClient
import AviaryCommandLine
import AviaryConfiguration
import AviarySystem
import AviaryTLS
import AviaryWire
import Zab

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

        /// The files in the server's folder that differ from those that it has loaded.
        func pendingFiles(of server: String, in ensemble: SecuredEnsemble) throws -> [String] {
            try ensemble.certificateFiles.filter { $0.holder == server }.flatMap { file in
                try loaded(file.side).map { try pending(file, $0, ensemble) } ?? []
            }
        }

        private func pending(
            _ file: CertificateFile, _ loaded: LoadedCertificates, _ ensemble: SecuredEnsemble
        ) throws -> [String] {
            let folder = "\(ensemble.path)/\(file.holder)/"
            let (trust, revocations) = (
                folder + file.side.trustFile, folder + file.side.revocationFile
            )
            var settings = TLSSettings()
            settings.keyStore = StoreFile(file.path)
            settings.trustStore = StoreFile(trust)
            settings.revocationFile = Files.exists(revocations) ? revocations : nil
            let own = try TLSContext(settings, as: [.server]).loaded
            return [
                (file.path, own.certificate == loaded.certificate),
                (trust, own.trusted == loaded.trusted),
                (revocations, own.revocations == loaded.revocations),
            ].filter { !$0.1 }.map(\.0)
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

    /// One line for each server that uses other files than the directory has for it.
    func differences(from ensemble: SecuredEnsemble) -> [String] {
        reports.compactMap { server, report in
            if case .refusesAdministrator = report {
                return "\(server) refuses the administrator's certificate"
            }
            let files = (try? report.pendingFiles(of: server, in: ensemble)) ?? []
            return files.isEmpty ? nil : "\(server) has not loaded \(files.joined(separator: ", "))"
        }
    }

    /// Throws if a server uses a newer CA than this directory has. Deploying files from such an
    /// outdated copy of the directory would lock everybody out.
    func checkDirectoryIsCurrent(_ ensemble: SecuredEnsemble) throws {
        let path = ensemble.path
        for case (let server, .ahead(let issuer)) in reports {
            throw UsageError(
                "\(server) has a certificate from \(issuer), which \(path) does not know; use the "
                    + "current copy of the directory")
        }
        // Only `conf` shows a rotation of the members' CA.
        let known = try ensemble[.members].fingerprints()
        for (server, report) in reports {
            guard let loaded = report.loaded(.members),
                !known.contains(where: loaded.trusted.contains)
            else { continue }
            throw UsageError(
                "\(server) trusts none of the members' CAs in \(path); use the current copy of the directory"
            )
        }
    }

    /// Throws if the ensemble would have no quorum without these members.
    func checkQuorum(without revoked: [SecuredServer]) throws(UsageError) {
        for case (_, .loaded(let answer)) in reports {
            let lines = answer.split(separator: "\n").filter { line in
                ["server.", "group.", "weight."].contains(where: line.hasPrefix)
            }
            guard let members = try? EnsembleConfiguration(lines: lines, version: .zero) else {
                continue
            }
            let lost = revoked.filter { server in
                members.members.contains { $0.id.rawValue == server.id && !$0.isObserver }
            }
            let left = members.voters.filter { voter in !lost.contains { $0.id == voter.rawValue } }
            if lost.isEmpty || members.verifier.isQuorum(left) { continue }
            throw UsageError(
                "the voters without \(lost.map(\.folder).joined(separator: ", ")) are not a quorum, so nothing was "
                    + "revoked; remove them with aviary ensemble first, or renew them and revoke --replaced. "
                    + "--offline skips this check")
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
