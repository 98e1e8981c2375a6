import AviaryCommandLine
import AviaryConfiguration
import AviaryIssuing
import AviarySystem
import AviaryText
import AviaryWire

/// The folder and certificate that a tenant has, or would get, in a directory from `aviary init`.
struct TenantCertificate {
    let ensemble: SecuredEnsemble
    private let client: String

    /// Nil unless the command's `--client-dir` lies in such a directory.
    init?(of name: TenantName, _ connection: AuthenticatedServers) throws {
        guard let directory = connection.initDirectory, SecuredEnsemble.isName(name.description)
        else { return nil }
        ensemble = try SecuredEnsemble.open(directory)
        client = name.description
    }

    var identity: Identity {
        Identity(scheme: "x509", id: ByteString(ensemble.subject(of: client)))
    }

    var folder: String { "\(ensemble.path)/\(SecuredEnsemble.folder(ofClient: client))" }
    var exists: Bool { file(in: ensemble) != nil }
    var isValid: Bool { file(in: ensemble)?.isActive == true }

    /// Checks the directory against the servers. After each removal they lack its revocation list for a
    /// while, so that difference alone does not suggest an outdated copy.
    @discardableResult
    func consultServers() async throws -> Deployment {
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
        return deployment
    }

    /// Writes the folder, or replaces a revoked certificate in it. A valid certificate stays.
    func issue(access: ClientAccess) throws {
        try SecuredEnsemble.locked(ensemble.path) { current in
            if let file = file(in: current) {
                if !file.isActive { try current.renew([file]) }
                return
            }
            var new = NewFolder()
            try current.addClient(
                client, servers: try current.connectString(), access: access, to: &new)
            try new.write(to: folder)
        }
    }

    /// Revokes the current and all earlier certificates, and prints the lists to copy.
    func revoke(reportingTo output: Output) throws {
        try SecuredEnsemble.locked(ensemble.path) { current in
            guard let file = file(in: current) else { return }

            let all = try file.replacedCertificates() + [file.certificate()]
            let issued = all.filter(current[.clients].hasIssued).withoutRepetitions
            guard !issued.isEmpty else {
                throw UsageError("the CAs of \(current.path) have not issued \(file.path)")
            }

            let lists = try current.revoke(issued)
            output.line("Revoked \(Words.count(issued.count, "certificate")) in \(folder).")
            try Delivery(ensemble: current, paths: lists).print(to: output)
        }
    }

    private func file(in ensemble: SecuredEnsemble) -> CertificateFile? {
        ensemble.certificateFiles.first { $0.holder == SecuredEnsemble.folder(ofClient: client) }
    }
}
