import ArgumentParser
import AviaryCommandLine
import AviaryConfiguration
import AviaryText
import AviaryWire
import Zab

package struct InitCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "init",
        abstract:
            "Make an encrypted ensemble: certificates, a zoo.cfg for each server, and clients.",
        discussion: """
            Writes a directory with a folder for each server and each client, each with all that it \
            needs, and says what to copy where. Nothing that is there is overwritten, nothing is \
            started, and no other program is needed. Repeating the command adds only the servers and \
            clients that are missing. To run several servers on one host, list that host once for each \
            server, old or new: --servers localhost,localhost,localhost,localhost adds a fourth to \
            three local servers.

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
              aviary init orders --servers zk1,zk2,zk3 --clients app --no-isolated --closed-root
                  For an ensemble in which Apache's servers can be members.
              aviary init orders --servers zk1.example=10.0.0.5,zk2.example=10.0.0.6
                  With addresses for the certificates, where this machine cannot look them up.
              aviary init orders --servers zk1,zk2,zk3 --at /etc/aviary --data-dir /var/lib/aviary
                  For the Debian package and its systemd unit.
              aviary init orders --servers zk4.example --clients reports
                  One more server and client, later. For an application, see aviary tenant add.
              aviary init orders --for /etc/zookeeper/conf/zoo.cfg --clients app
                  Certificates for an existing ensemble, Apache's too, and the steps to TLS \
            without downtime.

            The directory's name is part of every identity, as in CN=app,O=orders. Certificates are \
            valid for 825 days: see aviary certificates. Each client owns the node with its name, \
            such as /app, and connects with that node as its chroot. No other client can read or change \
            the nodes below it, or take over its sessions. Only admin can create other top-level nodes.

            With --json there is one object: changed (whether anything was written), directory, \
            kind (new, existing, moreClients, moreServers, moreCertificates), connect (the connect \
            string), servers (id, host, folder), clients (name, identity, folder, connect, and \
            subtree if it owns one), notes, and missingSettings (lines that the members need \
            before a new server can join). Only the servers and clients that this run created are \
            listed. With moreCertificates, servers have no id.

            Exit status: 0 it is done; 2 wrong usage, or something could not be written.
            """)

    @Argument(
        help: "A new directory, or one made before, to add servers or clients.",
        completion: .directory)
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
            "The configuration of existing servers.", valueName: "zoo.cfg"),
        completion: .file(extensions: ["cfg"]))
    var existing: String?

    @Option(
        help: ArgumentHelp(
            "Where each server will have its folder. Paths in zoo.cfg are then absolute, so that "
                + "Apache's servers too can be started anywhere.", valueName: "directory"))
    var at: String?

    @Option(
        help: ArgumentHelp(
            "Where each server keeps its data; by default in its folder.", valueName: "directory"))
    var dataDir: String?

    @Option(
        help: ArgumentHelp(
            "Where each server keeps its transaction log, ideally on a disk of its own.",
            valueName: "directory"))
    var logDir: String?

    @Option(
        help: ArgumentHelp(
            "Serve /metrics to a remote Prometheus on this port, without TLS or authentication. "
                + "An Apache server then needs the jar of its Prometheus provider.",
            valueName: "port"))
    var metricsPort: Int?

    @Flag(
        inversion: .prefixedNo,
        help: ArgumentHelp(
            "Protect each client's nodes and sessions from the others, and enforce hard quotas. "
                + "This is the default for a new directory. Apache's servers need --no-isolated."))
    var isolated: Bool?

    @Flag(help: "With --no-isolated, still close the root, and give each client a subtree.")
    var closedRoot = false

    @Flag(help: "Do not ask the servers whether this copy of the directory is current.")
    var offline = false

    @Flag(help: "Print one JSON object.")
    var json = false

    /// The valid base ports. A server's ports range from 100 below the base to 1,607 above it. The
    /// upper bound also leaves room for the port offsets of members that share a machine.
    private static let ports = 1_124...63_900
    private static let secretByteCount = 32

    private var clientNames: [String] {
        (clients ?? "").split(separator: ",").map { String($0).trimmed }
    }

    private var isIsolated: Bool { isolated ?? true }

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
        if let metricsPort, !Self.ports.contains(metricsPort) {
            throw ValidationError(
                "--metrics-port takes \(Self.ports.lowerBound) to \(Self.ports.upperBound).")
        }
        if existing != nil, let option = optionsOfNewServers.first {
            throw ValidationError("--for writes no zoo.cfg; leave \(option) out.")
        }
        let paths = [
            ("--at", at, "/etc/aviary"), ("--data-dir", dataDir, "/var/lib/aviary"),
            ("--log-dir", logDir, "/srv/aviary-log"),
        ]
        for case (let option, let path?, let example) in paths
        where !path.hasPrefix("/") || path.contains(where: { $0.isNewline || $0 == "\\" }) {
            throw ValidationError(
                "\(option) needs an absolute path without backslashes, as in \(option) \(example).")
        }
    }

    /// The given options that apply only to a new `zoo.cfg`.
    private var optionsOfNewServers: [String] {
        let options = [
            ("--data-dir", dataDir != nil), ("--log-dir", logDir != nil),
            ("--metrics-port", metricsPort != nil), ("--closed-root", closedRoot),
            ("--isolated", isolated == true), ("--no-isolated", isolated == false),
        ]
        return options.filter(\.1).map(\.0)
    }

    func run() async throws {
        // The CAs alone are enough for a client's certificate, such as a new administrator's.
        let addsOnlyClients = servers == nil && !clientNames.isEmpty
        if SecuredEnsemble.exists(at: directory),
            try !addsOnlyClients || SecuredEnsemble.open(directory).hasServers
        {
            try await SecuredEnsemble.consultServers(of: directory, isOffline: offline)
        }
        try SecuredEnsemble.runCommand { output in
            let report = try make()
            if json { output.json(report.json) } else { report.print(to: output) }
        }
    }

    private func make() throws -> InitReport {
        if SecuredEnsemble.exists(at: directory) { return try grow() }
        let ensemble = try SecuredEnsemble(new: directory)
        if let existing {
            return try secure(ExistingEnsemble(existing), of: ensemble)
        }
        let names = try ServerNames(servers ?? "localhost", firstPort: port)
        var report = InitReport(
            kind: .new, ensemble: ensemble, connect: names.servers.connectString)
        report.servers = names.servers
        report.layout = ServerLayout(at: at, dataDirectory: dataDir, logDirectory: logDir)
        report.access = isIsolated ? .isolated : ClientAccess(isRootClosed: closedRoot)
        report.notes = names.notes
        try report.layout.checkIsShared(by: names.servers)
        if report.layout.place == ServerLayout.packagePlace && dataDir == nil {
            report.notes.append(
                "the packaged service cannot write to /etc/aviary/data; for it, start over with "
                    + "--data-dir /var/lib/aviary")
        }
        let subtrees = clientNames.uniqued().compactMap { client in
            SecuredEnsemble.subtree(of: client).map { "\($0):\(ensemble.firstSubject(of: client))" }
        }
        var folder = NewFolder()
        let password = SuperPassword()
        folder.add(SuperPassword.file, password.text + "\n", isSecret: true)
        let secret = Hexadecimal.secret(byteCount: Self.secretByteCount)
        for server in names.servers {
            let texts = ServerTexts(
                server: server, all: names.servers, ensemble: ensemble.name,
                superDigest: password.digest, layout: report.layout,
                subtrees: report.access.isRootClosed ? subtrees : nil, isIsolated: isIsolated,
                metricsPort: metricsPort)
            folder.add("\(server.folder)/zoo.cfg", texts.configuration)
            if isIsolated {
                folder.add(
                    "\(server.folder)/\(ServerTexts.secretFile)", secret + "\n", isSecret: true)
            }
            // The `myid` file also marks where the server's dataDir is.
            folder.add("\(server.folder)/data/myid", "\(server.id)\n")
        }
        try finish(&folder, &report)
        return report
    }

    /// Adds the certificates to the folder, and writes the folder to disk.
    private func finish(_ folder: inout NewFolder, _ report: inout InitReport) throws {
        let ensemble = report.ensemble
        for server in report.servers {
            try ensemble.addCertificates(
                of: server, isMember: report.servers.count > 1, to: &folder,
                under: "\(server.folder)/")
        }
        report.clients = ([SecuredEnsemble.administrator] + clientNames).uniqued()
        for client in report.clients {
            try ensemble.addClient(
                ensemble.firstSubject(of: client), servers: report.connect, access: report.access,
                to: &folder,
                under: SecuredEnsemble.folder(ofClient: client) + "/")
        }
        try ensemble.addAuthorities(to: &folder)
        folder.add(SecuredEnsemble.connectFile, report.connect + "\n")
        try folder.write(to: ensemble.path)
    }

    private func secure(
        _ existing: ExistingEnsemble, of ensemble: SecuredEnsemble
    ) throws -> InitReport {
        try existing.checkHasNoKeyStore()

        let servers = existing.names.servers
        var report = InitReport(kind: .existing, ensemble: ensemble, connect: servers.connectString)
        report.servers = servers
        report.layout = ServerLayout(at: at ?? existing.directory)
        report.notes = existing.names.notes
        let texts = RestartTexts(
            ensemble: ensemble.name, place: report.layout.place, isMember: servers.count > 1,
            securePort: servers[0].securePort, plainPort: existing.configuration.clientPort,
            portMove: ClientPortMove(existing.configuration))
        var folder = NewFolder()
        folder.add(RestartTexts.file, texts.manual)
        try finish(&folder, &report)
        return report
    }

    private func grow() throws -> InitReport {
        try SecuredEnsemble.locked(directory) { ensemble in
            if let option = try contradictedOption(in: ensemble) {
                throw UsageError(
                    "\(directory) is there already with another \(option), and is not changed; servers "
                        + "and clients can be added, with the settings of the others: aviary init "
                        + "\(Words.forShell(directory)) --servers HOST --clients NAME")
            }
            return try EnsembleGrowth(ensemble).add(servers: servers, clients: clientNames)
        }
    }

    /// The first given option that an existing directory was not made with.
    private func contradictedOption(in ensemble: SecuredEnsemble) throws -> String? {
        let folders = try ensemble.servers()
        guard let model = folders.first(where: { !$0.isRevoked }) ?? folders.first else {
            return nil
        }
        let settings = model.settings

        let listed = try existing.map { try ExistingEnsemble($0).names.servers.map(\.host) }
        let hosts = folders.map(\.server.host)
        let metricsPorts = folders.compactMap { $0.settings["metricsProvider.httpPort"] }
        let agreements: KeyValuePairs<String, Bool?> = [
            "--for": listed.map { model.configuration == nil && $0.allSatisfy(hosts.contains) },
            "--port": port == SecuredServer.firstSecurePort
                || port == folders.map(\.server.securePort).min(),
            "--at": at.map { ServerLayout(at: $0).place == model.layout.place },
            "--data-dir": dataDir.map { $0 == settings["dataDir"] },
            "--log-dir": logDir.map { $0 == settings["dataLogDir"] },
            "--metrics-port": metricsPort.map { metricsPorts.contains("\($0)") },
            "choice of isolation": isolated.map {
                $0 == (settings[SessionSecretKeys.fileKey] != nil)
            },
            "--closed-root": !closedRoot || ClientAccess(of: folders).isRootClosed,
        ]
        return agreements.first { $0.value == false }?.key
    }
}

extension [SecuredServer] {
    /// The connect string for the TLS ports.
    var connectString: String {
        map { HostText.text($0.host, ports: $0.securePort) }.joined(separator: ",")
    }
}
