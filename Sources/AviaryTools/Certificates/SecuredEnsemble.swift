import AviarySystem
import AviaryTLS

/// A directory that `aviary init` has made: the keys of the authorities, and a folder for each server and
/// each client.
struct SecuredEnsemble {
    let path: String
    /// What all subjects have in common, as in `CN=app,O=orders`.
    let name: String
    let clientAuthority: CertificateAuthority
    let memberAuthority: CertificateAuthority

    static let administrator = "admin"
    private static let authorityFolder = "authority"
    private static let clientsFolder = "clients"
    /// Where clients connect, for those that are added later.
    static let connectFile = "\(clientsFolder)/servers.txt"

    /// Two new authorities: a client's certificate must not open the ports between members.
    init(new path: String) throws {
        self.path = NewDirectory(path).path
        name = String(self.path.split(separator: "/").last ?? "")
        guard Self.isName(name) else {
            throw UsageError(
                "\"\(path)\" cannot name an ensemble; write a directory such as orders, with letters, "
                    + "digits, dots, - and _")
        }
        clientAuthority = try CertificateAuthority("\(name) clients CA", organization: name)
        memberAuthority = try CertificateAuthority("\(name) members CA", organization: name)
    }

    /// One that was made before.
    init(existing path: String) throws(TLSFileError) {
        self.path = NewDirectory(path).path
        let folder = "\(self.path)/\(Self.authorityFolder)"
        clientAuthority = try CertificateAuthority(
            certificateFile: "\(folder)/clients-ca.pem", keyFile: "\(folder)/clients-ca-key.pem")
        memberAuthority = try CertificateAuthority(
            certificateFile: "\(folder)/members-ca.pem", keyFile: "\(folder)/members-ca-key.pem")
        name = clientAuthority.organization
    }

    static func exists(at path: String) -> Bool {
        FileKind("\(NewDirectory(path).path)/\(authorityFolder)") == .directory
    }

    /// What a subject, a file and Java's properties all take as it is.
    static func isName(_ text: String) -> Bool {
        let isPlain = text.allSatisfy {
            $0.isASCII && ($0.isLetter || $0.isNumber || "-_.".contains($0))
        }
        return isPlain && text.first.map { $0 != "." && $0 != "-" } == true && text.count <= 60
    }

    // MARK: Files

    func addAuthorities(to folder: inout NewFolder) throws {
        let keys = [("clients", clientAuthority), ("members", memberAuthority)]
        for (side, authority) in keys {
            folder.add("\(Self.authorityFolder)/\(side)-ca.pem", try authority.certificateText)
            folder.add(
                "\(Self.authorityFolder)/\(side)-ca-key.pem", try authority.keyText, isSecret: true)
        }
    }

    /// The certificates of a server, and those that it trusts.
    func addCertificates(
        of server: SecuredServer, isMember: Bool, to folder: inout NewFolder
    ) throws {
        let request = CertificateRequest(
            server.host, hosts: server.clientNames, roles: [.server])
        folder.add(
            "\(server.folder)/server.pem", try clientAuthority.issue(request), isSecret: true)
        folder.add("\(server.folder)/clients-ca.pem", try clientAuthority.certificateText)
        guard isMember else { return }
        // Who calls is the client, so each needs a certificate for both sides.
        let both = CertificateRequest(
            server.host, hosts: server.memberNames, roles: [.server, .client])
        folder.add("\(server.folder)/member.pem", try memberAuthority.issue(both), isSecret: true)
        folder.add("\(server.folder)/members-ca.pem", try memberAuthority.certificateText)
    }

    /// - Parameter prefix: where in the folder, with a slash at the end.
    func addClient(
        _ client: String, servers: String, to folder: inout NewFolder, under prefix: String = ""
    ) throws {
        let texts = ClientTexts(client: client, ensemble: name, servers: servers)
        let certificate = try clientAuthority.issue(CertificateRequest(client, roles: [.client]))
        folder.add("\(prefix)\(client).pem", certificate, isSecret: true)
        folder.add("\(prefix)ca.pem", try clientAuthority.certificateText)
        folder.add("\(prefix)client.properties", texts.properties)
        folder.add("\(prefix)README.md", texts.manual)
    }

    // MARK: What there is

    static func folder(ofClient name: String) -> String { "\(clientsFolder)/\(name)" }

    func connectString() throws(TLSFileError) -> String {
        let file = "\(path)/\(Self.connectFile)"
        do throws(TextFileError) {
            return String(try readTextFile(file).prefix { !$0.isNewline })
        } catch {
            throw TLSFileError(file, error.reason)
        }
    }

    var clients: [String] {
        let folder = "\(path)/\(Self.clientsFolder)"
        return (Files.names(in: folder) ?? []).filter {
            FileKind("\(folder)/\($0)") == .directory
        }
    }

    /// The folders of servers: those with a server's certificate.
    var serverFolders: [String] {
        let names = Files.names(in: path) ?? []
        return names.filter { FileKind("\(path)/\($0)/server.pem") == .file }
    }

    /// Every certificate with its key, and the authority that has issued it.
    var issued: [(path: String, authority: CertificateAuthority)] {
        let servers = serverFolders.flatMap { folder in
            [("server.pem", clientAuthority), ("member.pem", memberAuthority)].map {
                ("\(path)/\(folder)/\($0.0)", $0.1)
            }
        }
        let clients = clients.map { client in
            ("\(path)/\(Self.folder(ofClient: client))/\(client).pem", clientAuthority)
        }
        return (servers + clients).filter { FileKind($0.0) == .file }
    }
}
