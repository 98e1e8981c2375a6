import ArgumentParser
import AviaryCommandLine
import AviaryStorage
import AviaryTLS
import AviaryText
import Zab

package struct InitCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "init",
        abstract:
            "Make an encrypted ensemble: certificates, a zoo.cfg for each server, and clients.",
        discussion: """
            Writes a directory with a folder for each server and each client, each with all that it \
            needs, and says what to copy where. Nothing that is there is overwritten, nothing is \
            started, and no other program is needed.

            Examples:
              aviary init trial
                  One server on this machine.
              aviary init trial --servers localhost,localhost,localhost
                  Three members on this machine, each with ports of its own.
              aviary init trial --port 12281
                  With ports that nothing else has: 12181 without TLS, 12281 with it, 12381 for the browser, \
            12888 and 13888.
              aviary init orders --servers zk1.example,zk2.example,zk3.example --clients app,jobs
                  Three servers; certificates for two clients, and always one for admin, who may do \
            everything.
              aviary init orders --servers zk1.example=10.0.0.5,zk2.example=10.0.0.6
                  With addresses for the certificates, where this machine cannot look them up.
              aviary init orders --clients reports
                  One more client, later.
              aviary init orders --for /etc/zookeeper/conf/zoo.cfg --clients app
                  Certificates for an ensemble that there is, Apache's too, and the way to TLS \
            without a stop.

            The directory's name is part of every identity, as in CN=app,O=orders. Certificates are \
            valid for 825 days: aviary certificates renew.

            Exit status: 0 it is done; 2 wrong use, or something could not be written.
            """)

    @Argument(help: "A new directory, or one made before to add clients.", completion: .directory)
    var directory: String

    @Option(help: "Hosts of the servers, with commas; localhost if none are given.")
    var servers: String?

    @Option(
        help: ArgumentHelp(
            "Where clients connect with TLS. The other ports of each server move by as much.",
            valueName: "port"))
    var port = SecuredServer.firstSecurePort

    @Option(help: "Names of clients, with commas.")
    var clients: String?

    @Option(
        name: .customLong("for"),
        help: ArgumentHelp(
            "The configuration of servers that there are already.", valueName: "zoo.cfg"),
        completion: .file(extensions: ["cfg"]))
    var existing: String?

    @Option(
        help: ArgumentHelp(
            "Where each server will have its folder. Paths in zoo.cfg are then absolute, so that "
                + "Apache's servers too can be started anywhere.", valueName: "directory"))
    var at: String?

    @Flag(help: "One JSON object for scripts.")
    var json = false

    /// The lowest port of a server is 100 below, the highest 1,607 above; some members may share a machine.
    private static let ports = 1_124...63_900

    private var clientNames: [String] {
        (clients ?? "").split(separator: ",").map { String($0).filter { !$0.isWhitespace } }
    }

    func validate() throws {
        if let wrong = clientNames.first(where: { !SecuredEnsemble.isName($0) }) {
            throw ValidationError(
                "\"\(wrong)\" cannot be a client's name; use letters, digits, dots, - and _.")
        }
        if existing != nil && servers != nil {
            throw ValidationError("--for takes the servers from its file; leave --servers out.")
        }
        if port != SecuredServer.firstSecurePort && existing != nil {
            throw ValidationError("--for leaves the ports of its servers; leave --port out.")
        }
        if !Self.ports.contains(port) {
            throw ValidationError(
                "--port takes \(Self.ports.lowerBound) to \(Self.ports.upperBound), so that the ports "
                    + "beside it exist as well.")
        }
        if let at, !at.hasPrefix("/") {
            throw ValidationError("--at needs an absolute path, as in --at /etc/aviary.")
        }
    }

    func run() throws {
        do {
            let report = try make()
            let output = Output()
            if json { output.json { report.write(to: &$0) } } else { report.print(to: output) }
            try output.finish()
        } catch let error as UsageError {
            throw ToolExit.unusable(error.reason)
        } catch let error as StorageError {
            throw ToolExit.unusable(error.message)
        } catch let error as TLSFileError {
            throw ToolExit.unusable(error.description)
        }
    }

    private func make() throws -> InitReport {
        if SecuredEnsemble.exists(at: directory) { return try addClients() }
        let ensemble = try SecuredEnsemble(new: directory)
        if let existing {
            return try secure(ExistingEnsemble(existing), of: ensemble)
        }
        let names = try ServerNames(servers ?? "localhost", firstPort: port)
        let place = at.map { $0.hasSuffix("/") ? $0 : $0 + "/" } ?? ""
        var folder = NewFolder()
        let password = SuperPassword()
        folder.add(SuperPassword.file, password.text + "\n", isSecret: true)
        for server in names.servers {
            let texts = ServerTexts(
                server: server, all: names.servers, ensemble: ensemble.name,
                superDigest: password.digest, place: place)
            folder.add("\(server.folder)/zoo.cfg", texts.configuration)
            // It also shows a server where its dataDir is.
            folder.add("\(server.folder)/data/myid", "\(server.id)\n")
            try ensemble.addCertificates(of: server, isMember: texts.isMember, to: &folder)
        }
        let connect = names.servers.connectString
        let clients = try finish(&folder, ensemble, connect)
        return InitReport(
            kind: .new, ensemble: ensemble, servers: names.servers, connect: connect,
            clients: clients, notes: names.notes, place: at)
    }

    /// Adds what every new ensemble has, and writes it all.
    ///
    /// - Returns: the clients that there are now.
    private func finish(
        _ folder: inout NewFolder, _ ensemble: SecuredEnsemble, _ connect: String
    ) throws -> [String] {
        var clients = [SecuredEnsemble.administrator]
        for name in clientNames where !clients.contains(name) { clients.append(name) }
        for client in clients {
            try ensemble.addClient(
                client, servers: connect, to: &folder,
                under: SecuredEnsemble.folder(ofClient: client) + "/")
        }
        try ensemble.addAuthorities(to: &folder)
        folder.add(SecuredEnsemble.connectFile, connect + "\n")
        try folder.write(to: ensemble.path)
        return clients
    }

    private func secure(
        _ existing: ExistingEnsemble, of ensemble: SecuredEnsemble
    ) throws -> InitReport {
        var folder = NewFolder()
        let servers = existing.names.servers
        let isMember = servers.count > 1
        for server in servers {
            try ensemble.addCertificates(of: server, isMember: isMember, to: &folder)
        }
        let place = at ?? existing.directory
        let texts = RestartTexts(
            ensemble: ensemble.name, place: place.hasSuffix("/") ? place : place + "/",
            isMember: isMember, securePort: servers[0].securePort)
        folder.add("RESTARTS.md", texts.manual)
        let connect = servers.connectString
        let clients = try finish(&folder, ensemble, connect)
        return InitReport(
            kind: .existing, ensemble: ensemble, servers: servers, connect: connect,
            clients: clients, notes: existing.names.notes, place: place)
    }

    private func addClients() throws -> InitReport {
        let ensemble = try SecuredEnsemble(existing: directory)
        let present = ensemble.clients
        let missing = clientNames.filter { !present.contains($0) }
        if clientNames.isEmpty || servers != nil || existing != nil {
            throw UsageError(
                "\(directory) is there already, and is not changed; only clients can be added: "
                    + "aviary init \(Words.forShell(directory)) --clients NAME")
        }
        let connect = try ensemble.connectString()
        for client in missing {
            var folder = NewFolder()
            try ensemble.addClient(client, servers: connect, to: &folder)
            try folder.write(to: "\(ensemble.path)/\(SecuredEnsemble.folder(ofClient: client))")
        }
        let notes = clientNames.filter(present.contains).map {
            "\($0) is there already, and keeps its certificate"
        }
        return InitReport(
            kind: .moreClients, ensemble: ensemble, servers: [], connect: connect,
            clients: missing, notes: notes, place: nil)
    }
}

extension [SecuredServer] {
    /// As clients take it.
    var connectString: String {
        map { HostText.text($0.host, ports: $0.securePort) }.joined(separator: ",")
    }
}
