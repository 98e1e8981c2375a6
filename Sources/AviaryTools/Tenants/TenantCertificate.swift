import AviaryCommandLine
import AviaryCore
import AviaryIssuing
import AviarySystem
import AviaryTLS
import AviaryText
import AviaryWire

/// The folder and certificate that a tenant has, or would get, in a directory from `aviary init`. The
/// properties describe the folder as the command found it.
struct TenantCertificate {
    let ensemble: SecuredEnsemble
    let firstSubject: ClientSubject
    /// The subject of the folder's certificate; nil if there is none, or it is of another name.
    private(set) var held: ClientSubject?
    private(set) var exists = false
    private(set) var isValid = false

    private var client: String { firstSubject.client }

    /// Nil unless the command's `--client-dir` lies in such a directory.
    init?(of name: TenantName, _ connection: AuthenticatedServers) throws {
        guard let directory = connection.initDirectory, SecuredEnsemble.isName(name.description)
        else { return nil }
        ensemble = try SecuredEnsemble.open(directory)
        firstSubject = ensemble.firstSubject(of: name.description)

        guard let file = file(in: ensemble) else { return }
        held = try subject(in: file)
        (exists, isValid) = (true, file.isActive)
    }

    /// The subject for a tenant that the ensemble does not have. A block is never lifted, so it is
    /// all that has to be remembered of a removal, and every copy of the directory sees it.
    func subjectOfNewTenant(despite blocked: [Identity]) -> ClientSubject {
        let former = blocked.compactMap(firstSubject.namesake)
        if former.isEmpty { return held ?? firstSubject }
        if let held, held.unit != nil, isValid, !former.contains(held) { return held }
        return firstSubject.successor()
    }

    /// Whether a tenant's subject is one that it had before a removal. The ensemble forgets a block
    /// in a restore, and Aviary 2.0 lifts it. Then the folder, or another block, shows a later subject.
    func isSuperseded(_ subject: ClientSubject, despite blocked: [Identity]) -> Bool {
        let former = blocked.compactMap(firstSubject.namesake)
        if let held, held != subject, !former.contains(held) { return true }
        return subject == firstSubject && former.contains { $0 != firstSubject }
    }

    var folder: String { "\(ensemble.path)/\(SecuredEnsemble.folder(ofClient: client))" }

    /// Checks the directory against the servers. After each removal they lack its revocation list for a
    /// while, so that difference alone does not suggest an outdated copy.
    func consultServers() async throws {
        let deployment = try await ensemble.checkedDeployment(isOffline: false)
        let list = EnsembleCA.Side.clients.revocationFile
        let waiting = deployment.reports.filter { server, report in
            let files = (try? report.pendingFiles(of: server, in: ensemble)) ?? []
            return files == ["\(ensemble.path)/\(server)/\(list)"]
        }.map(\.server)

        let differences = deployment.differences(from: ensemble)
        if differences.count > waiting.count {
            SecuredEnsemble.warn(of: differences, in: ensemble.path)
        } else if !waiting.isEmpty {
            writeToStandardError(
                "aviary: warning: the \(list) of \(ensemble.path) is not in force on "
                    + "\(waiting.joined(separator: ", ")). A server loads it within 10 seconds of the copy. "
                    + "If the last revocation was made in another directory, use that one\n")
        }
    }

    /// Writes the folder, or replaces its certificate. A valid certificate with this subject stays.
    func issue(_ subject: ClientSubject, access: ClientAccess) throws {
        try SecuredEnsemble.locked(ensemble.path) { current in
            let servers = try current.connectString()
            guard let file = file(in: current) else {
                var new = NewFolder()
                try current.addClient(subject, servers: servers, access: access, to: &new)
                return try new.write(to: folder)
            }
            if file.isActive, try self.subject(in: file) == subject { return }

            // The certificate comes last, since it tells a repeated command that the folder is done.
            let texts = ClientTexts(subject: subject, servers: servers, access: access)
            try FileText.replace("\(folder)/README.md", with: texts.manual)
            try file.replace(with: try current.certificate(for: subject))
        }
    }

    struct Revocation {
        /// The certificates that were not revoked before.
        let count: Int
        /// The lists that the servers need.
        let delivery: Delivery
    }

    /// Revokes the current and all earlier certificates.
    func revoke() throws -> Revocation? {
        try SecuredEnsemble.locked(ensemble.path) { current in
            guard let file = file(in: current) else { return nil }

            let all = try file.replacedCertificates() + [file.certificate()]
            let issued = all.filter(current[.clients].hasIssued).uniqued()
            guard !issued.isEmpty else {
                throw UsageError("the CAs of \(current.path) have not issued \(file.path)")
            }

            let count = try issued.count { try !current[.clients].hasRevoked($0) }
            let lists = try current.revoke(issued)
            return Revocation(count: count, delivery: Delivery(ensemble: current, paths: lists))
        }
    }

    private func subject(in file: CertificateFile) throws -> ClientSubject? {
        let name = try file.certificate().facts.name
        return firstSubject.namesake(Identity(scheme: "x509", id: ByteString(name)))
    }

    private func file(in ensemble: SecuredEnsemble) -> CertificateFile? {
        ensemble.certificateFiles.first { $0.holder == SecuredEnsemble.folder(ofClient: client) }
    }
}
