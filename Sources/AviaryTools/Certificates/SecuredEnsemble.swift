import AviaryCommandLine
import AviaryIssuing
import AviaryStorage
import AviarySystem
import AviaryTLS
import AviaryWire

/// A directory that `aviary init` has made: the keys of the CAs, and a folder for each server and each client.
struct SecuredEnsemble {
    let path: String
    /// The organization in every certificate's subject, as in `CN=app,O=orders`.
    let name: String
    /// The two CAs. They are separate because a client's certificate must not grant access to the
    /// quorum and election ports.
    private(set) var authorities: [EnsembleCA]

    static let administrator = "admin"
    static let clientsFolder = "clients"
    static let clientTrustFile = "ca.pem"
    /// The file with the connect string, for clients that are added later.
    static let connectFile = "\(clientsFolder)/servers.txt"
    private static let authorityFolder = "authority"

    init(new path: String) throws {
        let path = NewDirectory(path).path
        let name = String(path.split(separator: "/").last ?? "")
        guard Self.isName(name) else {
            throw UsageError(
                "\"\(path)\" cannot name an ensemble; write a directory such as orders, with letters, "
                    + "digits, dots, - and _")
        }
        self.path = path
        self.name = name
        authorities = try EnsembleCA.Side.allCases.map {
            try EnsembleCA($0, of: name, in: "\(path)/\(Self.authorityFolder)")
        }
    }

    init(existing path: String) throws(TLSFileError) {
        let path = NewDirectory(path).path
        self.path = path
        authorities = try EnsembleCA.Side.allCases.map { side throws(TLSFileError) in
            try EnsembleCA(side, readingFrom: "\(path)/\(Self.authorityFolder)")
        }
        name = authorities[0].issuer.organization
    }

    subscript(side: EnsembleCA.Side) -> EnsembleCA {
        get { authorities[side == .clients ? 0 : 1] }
        set { authorities[side == .clients ? 0 : 1] = newValue }
    }

    static func exists(at path: String) -> Bool {
        FileKind("\(NewDirectory(path).path)/\(authorityFolder)") == .directory
    }

    /// Whether a name needs no escaping in a certificate subject, a file name or Java properties.
    static func isName(_ text: String) -> Bool {
        let isPlain = text.allSatisfy {
            $0.isASCII && ($0.isLetter || $0.isNumber || "-_.".contains($0))
        }
        return isPlain && text.first.map { $0 != "." && $0 != "-" } == true && text.count <= 60
    }

    /// Whether a folder of this name would collide with one of the directory's own folders.
    static func isReserved(_ folder: String) -> Bool {
        [authorityFolder, clientsFolder].contains(folder)
    }

    /// A tenant that was removed and added again has another.
    func firstSubject(of client: String) -> ClientSubject { ClientSubject(client, of: name) }

    /// The top-level node that a client owns below a closed root; nil for the administrator, who
    /// needs none, and for the reserved name `zookeeper`.
    static func subtree(of client: String) -> String? {
        [administrator, "zookeeper"].contains(client) ? nil : "/\(client)"
    }

    // MARK: New files

    func addAuthorities(to folder: inout NewFolder) throws {
        for authority in authorities {
            try authority.add(to: &folder, under: "\(Self.authorityFolder)/")
        }
    }

    /// The certificates of a server, the CAs that it trusts, and their revocation lists.
    ///
    /// - Parameter prefix: the location in the folder, with a slash at the end.
    func addCertificates(
        of server: SecuredServer, isMember: Bool, to folder: inout NewFolder,
        under prefix: String = ""
    ) throws {
        let request = CertificateRequest(server.host, hosts: server.clientNames, roles: [.server])
        folder.add("\(prefix)server.pem", try self[.clients].issuer.issue(request), isSecret: true)
        if isMember {
            // Members connect to each other, so each acts as both TLS client and TLS server.
            let both = CertificateRequest(
                server.host, hosts: server.memberNames, roles: [.server, .client])
            folder.add("\(prefix)member.pem", try self[.members].issuer.issue(both), isSecret: true)
        }
        for authority in authorities where isMember || authority.side == .clients {
            folder.add(prefix + authority.side.trustFile, try authority.trustText())
            folder.add(prefix + authority.side.revocationFile, try authority.revocationText())
        }
    }

    /// - Parameter prefix: the location in the folder, with a slash at the end.
    func addClient(
        _ subject: ClientSubject, servers: String, access: ClientAccess, to folder: inout NewFolder,
        under prefix: String = ""
    ) throws {
        let texts = ClientTexts(subject: subject, servers: servers, access: access)
        folder.add("\(prefix)\(subject.client).pem", try certificate(for: subject), isSecret: true)
        folder.add(prefix + Self.clientTrustFile, try self[.clients].trustText())
        folder.add("\(prefix)client.properties", texts.properties)
        folder.add("\(prefix)README.md", texts.manual)
    }

    /// A new key, with its certificate.
    func certificate(for subject: ClientSubject) throws -> String {
        try self[.clients].issuer.issue(
            CertificateRequest(subject.client, unit: subject.unit, roles: [.client]))
    }

    // MARK: Existing files

    static func folder(ofClient name: String) -> String { "\(clientsFolder)/\(name)" }

    /// The TLS settings for connecting as the administrator.
    var administratorSettings: TLSSettings {
        let folder = "\(path)/\(Self.folder(ofClient: Self.administrator))"
        var settings = TLSSettings()
        settings.keyStore = StoreFile("\(folder)/\(Self.administrator).pem")
        settings.trustStore = StoreFile("\(folder)/\(Self.clientTrustFile)")
        return settings
    }

    func connectString() throws(TLSFileError) -> String {
        let file = "\(path)/\(Self.connectFile)"
        do throws(TextFileError) {
            return String(try readTextFile(file).prefix { !$0.isNewline })
        } catch {
            throw TLSFileError(file, error.reason)
        }
    }

    /// Removes revoked servers from the connect string. Otherwise `aviary doctor` would keep
    /// reporting them as down.
    ///
    /// - Parameter readmitted: the folders of servers that belong in it, unless they are revoked.
    /// - Returns: whether it has changed.
    @discardableResult
    func updateConnectString(readmitted: [String] = []) throws -> Bool {
        // The file is lost if the directory has been put together from the servers' folders.
        let isLost = !Files.exists("\(path)/\(Self.connectFile)")
        let old = isLost ? [] : try connectString().split(separator: ",").map(String.init)
        var new = old
        for folder in try servers() {
            let address = [folder.server].connectString
            if folder.isRevoked {
                new.removeAll { $0 == address }
            } else if isLost || readmitted.contains(folder.server.folder), !new.contains(address) {
                new.append(address)
            }
        }
        if new.isEmpty || new == old { return false }

        try makeClientsFolder()
        try setConnectString(new.joined(separator: ","))
        return true
    }

    func makeClientsFolder() throws {
        let clients = "\(path)/\(Self.clientsFolder)"
        if Files.exists(clients) { return }
        try attempt("make \(clients)") { try Files.makeDirectory(clients, mode: 0o755) }
    }

    /// Also updates each client's folder, which has to work when it is copied alone.
    func setConnectString(_ servers: String) throws {
        for client in clients {
            let files = ["README.md", "client.properties"].map {
                "\(path)/\(Self.folder(ofClient: client))/\($0)"
            }
            guard let old = try FileText.read(files[1])?.firstMatch(of: /-server (\S+)/)?.1 else {
                continue
            }
            for file in files {
                guard let text = try FileText.read(file) else { continue }
                let tunnels = [String(old), servers].map {
                    ClientTunnel(client: client, servers: $0)
                }

                // A single server's address is also a line of the tunnel, so that part is kept apart.
                let parts = text.split(
                    separator: tunnels[0].manual, omittingEmptySubsequences: false)
                let new = parts.map { String($0.replacing(old, with: servers)) }
                try FileText.replace(file, with: new.joined(separator: tunnels[1].manual))
            }
        }
        try FileText.replace("\(path)/\(Self.connectFile)", with: servers + "\n")
    }

    var clients: [String] {
        let folder = "\(path)/\(Self.clientsFolder)"
        return (Files.names(in: folder) ?? []).filter {
            FileKind("\(folder)/\($0)") == .directory
        }
    }

    /// All server folders, including revoked ones, in server id order.
    func servers() throws -> [ServerFolder] {
        let folders = certificateFiles.map(\.holder).filter { !$0.contains("/") }.uniqued()
        return try folders.map { try ServerFolder($0, of: self) }.sorted {
            $0.server.id < $1.server.id
        }
    }

    /// All certificate files, including revoked ones, with the servers' files first.
    var certificateFiles: [CertificateFile] {
        let servers = (Files.names(in: path) ?? []).filter { !Self.isReserved($0) }
            .flatMap(serverFiles(in:))
        let clients = clients.map { file("\($0).pem", in: Self.folder(ofClient: $0), .clients) }
        return (servers + clients).filter(\.exists)
    }

    /// - Parameter names: the names of clients or server folders, or `clients/NAME` and `./NAME` to
    ///   tell them apart.
    func certificateFiles(of names: [String]) throws(UsageError) -> [CertificateFile] {
        let all = certificateFiles
        var found: [CertificateFile] = []
        for name in names {
            let own = all.filter {
                $0.holder == name || $0.holder == Self.folder(ofClient: name)
                    || "./\($0.holder)" == name
            }
            if own.isEmpty {
                let known = all.map(\.holder).uniqued().joined(separator: ", ")
                throw UsageError("\(path) has no server or client \(name); it has \(known)")
            }
            if Set(own.map(\.holder)).count > 1 {
                throw UsageError(
                    "\(name) is a server and a client; write ./\(name) or clients/\(name)")
            }
            found += own
        }
        return found.uniqued()
    }

    /// Throws if a member's folder has only one of its two certificates. The server still uses the other, so a
    /// renewal or a revocation would be only half done.
    func checkNoneIsLost(beside files: [CertificateFile]) throws(UsageError) {
        for holder in files.map(\.holder).uniqued()
        where Files.exists("\(path)/\(holder)/\(EnsembleCA.Side.members.trustFile)") {
            guard let lost = serverFiles(in: holder).first(where: { !$0.exists }) else { continue }
            throw UsageError(
                "\(lost.path) is missing, so nothing was changed; copy it back from the server or from a backup"
            )
        }
    }

    private func serverFiles(in folder: String) -> [CertificateFile] {
        [file("server.pem", in: folder, .clients), file("member.pem", in: folder, .members)]
    }

    private func file(_ name: String, in holder: String, _ side: EnsembleCA.Side) -> CertificateFile
    {
        let flat = "\(holder)/\(name)".split(separator: "/").joined(separator: "+")
        return CertificateFile(
            path: "\(path)/\(holder)/\(name)", side: side, holder: holder,
            archive: "\(path)/\(Self.authorityFolder)/replaced/\(flat)")
    }
}
