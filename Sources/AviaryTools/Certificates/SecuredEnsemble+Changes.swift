import AviaryCommandLine
import AviaryIssuing
import AviaryStorage
import AviarySystem
import AviaryTLS

/// Renewal, revocation, and the distribution of trust stores and revocation lists.
extension SecuredEnsemble {
    /// Runs a command on an existing directory, while holding the directory's lock.
    static func change(at directory: String, _ body: (inout SecuredEnsemble, Output) throws -> Void)
        throws
    {
        try requireExisting(directory)
        try runCommand { output in try locked(directory) { try body(&$0, output) } }
    }

    /// Reads an existing directory without locking it.
    static func open(_ directory: String) throws -> SecuredEnsemble {
        try requireExisting(directory)
        do {
            return try SecuredEnsemble(existing: directory)
        } catch {
            throw ToolExit.unusable(because: error)
        }
    }

    private static func requireExisting(_ directory: String) throws {
        guard exists(at: directory) else {
            throw ToolExit.unusable(
                "\(directory) was not made by aviary init: it has no authority folder; certificates "
                    + "of another CA are renewed and revoked there")
        }
    }

    /// Waits for the directory's lock, then reads the directory and runs `body` while holding the
    /// lock.
    static func locked<Value>(
        _ directory: String, _ body: (inout SecuredEnsemble) throws -> Value
    ) throws -> Value {
        let lock = try DirectoryLock(PosixFiles(reading: directory), waits: true)
        var ensemble = try SecuredEnsemble(existing: directory)
        let value = try body(&ensemble)
        _ = consume lock
        return value
    }

    /// Turns the errors of a command into its message and exit status.
    static func runCommand(_ body: (Output) throws -> Void) throws {
        let output = Output()
        do {
            try body(output)
        } catch {
            throw ToolExit.unusable(because: error)
        }
        try output.finish()
    }

    /// - Throws: an exit code, after printing the reason.
    func deployment(isOffline: Bool) async throws -> Deployment {
        do {
            return isOffline ? Deployment() : try await Deployment(of: self)
        } catch {
            throw ToolExit.unusable(because: error)
        }
    }

    /// Checks with the running servers that a directory is not an outdated copy, and warns of those
    /// that cannot tell.
    ///
    /// - Throws: an exit code, after printing the reason.
    @discardableResult
    static func consultServers(of directory: String, isOffline: Bool, isRotating: Bool = false)
        async throws -> Deployment
    {
        let ensemble = try open(directory)
        try ensemble.requireServers()
        let deployment = try await ensemble.checkedDeployment(isOffline: isOffline)
        // A rotation has stricter checks of its own.
        if !isRotating { warn(of: deployment.differences(from: ensemble), in: directory) }
        return deployment
    }

    var hasServers: Bool { certificateFiles.contains { !isClient($0) } }

    /// Refuses a directory that has only its CAs. The folders are the only record of what those have
    /// issued, so a command would report success without having renewed or revoked anything.
    func requireServers() throws {
        if hasServers { return }
        throw ToolExit.unusable(
            "\(path) has no server's folder; restore the whole directory, or follow \"The directory of "
                + "init is lost\" in security.md")
    }

    /// Refuses a directory that is known to be outdated, and warns of the servers that cannot tell.
    func checkedDeployment(isOffline: Bool) async throws -> Deployment {
        let servers = try await deployment(isOffline: isOffline)
        try Self.runCommand { _ in try servers.checkDirectoryIsCurrent(self) }
        for warning in servers.warnings {
            writeToStandardError("aviary: \(warning); continuing without checking its files\n")
        }
        return servers
    }

    static func warn(of differences: [String], in directory: String) {
        for difference in differences {
            writeToStandardError(
                "aviary: warning: \(difference). Unless files remain to be copied, \(directory) is an outdated copy, "
                    + "which knows no later certificates or revocations; then use the current one instead\n"
            )
        }
    }

    /// Renews the certificates. All new certificates are issued before any file is changed.
    func renew(_ files: [CertificateFile]) throws {
        let texts = try files.map { file in
            let (authority, old) = (self[file.side], try file.certificate())
            // A revoked certificate can be renewed even if its CA has been retired since.
            guard authority.hasIssued(old) || !file.isActive else {
                throw TLSFileError(
                    file.path,
                    "was not issued by \(authority.issuer.name) with this key, so this CA cannot renew it"
                )
            }
            return try authority.issuer.renewal(of: old)
        }
        for (file, text) in zip(files, texts) { try file.replace(with: text) }
    }

    /// - Returns: the revocation lists to copy.
    func revoke(_ certificates: [IssuedCertificate]) throws -> [String] {
        let concerned = authorities.filter { certificates.contains(where: $0.hasIssued) }
        for authority in concerned { try authority.revoke(certificates) }
        let lists = try concerned.flatMap { try publishRevocations($0.side) }

        // A folder counts as revoked only once the others have the lists, so a repeated command finishes.
        var unneeded: [String] = []
        for file in certificateFiles where file.isActive {
            guard certificates.contains(try file.certificate()) else { continue }
            try FileText.rename(file.path, to: file.revokedPath)
            unneeded.append("\(path)/\(file.holder)/\(file.side.revocationFile)")
        }
        return lists.filter { !unneeded.contains($0) }
    }

    /// Writes the trust stores and revocation lists of the clients' or members' CA into all
    /// folders.
    ///
    /// - Returns: the files to copy.
    func publishTrust(_ side: EnsembleCA.Side) throws -> [String] {
        try self[side].revoke([])
        let stores = try publish(side) { file in
            let store =
                "\(path)/\(file.holder)/\(isClient(file) ? Self.clientTrustFile : side.trustFile)"
            return (store, try self[side].trustText(replacing: store))
        }
        return stores + (try publishRevocations(side))
    }

    private func publishRevocations(_ side: EnsembleCA.Side) throws -> [String] {
        let text = try self[side].revocationText()
        return try publish(side) { file in
            isClient(file) ? nil : ("\(path)/\(file.holder)/\(side.revocationFile)", text)
        }
    }

    /// Writes a file into the folder of each identity on this side, and returns the paths. The
    /// folders of revoked identities are updated too, in case they are renewed later, but their
    /// paths are not returned.
    private func publish(
        _ side: EnsembleCA.Side,
        _ content: (CertificateFile) throws -> (path: String, text: String)?
    ) throws -> [String] {
        try certificateFiles.filter { $0.side == side }.compactMap { file in
            guard let (path, text) = try content(file) else { return nil }
            try FileText.update(path, to: text)
            return file.isActive ? path : nil
        }
    }

    private func isClient(_ file: CertificateFile) -> Bool {
        file.holder.hasPrefix(Self.clientsFolder + "/")
    }
}
