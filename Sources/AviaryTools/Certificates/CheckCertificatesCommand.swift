import ArgumentParser
import AviaryClient
import AviaryCommandLine
import AviaryConfiguration
import AviaryStorage
import AviaryTLS

struct CheckCertificatesCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "check",
        abstract:
            "Find mistakes in the TLS settings, keys and certificates of servers and clients.",
        discussion: """
            Reads a zoo.cfg (Aviary's or Apache's), a client.properties, or a directory made by \
            aviary init, and the keys and certificates that they name. Nothing is started or \
            changed, and nobody is asked, unless --ask names a port.

            Each line begins with the side, and one of these:
              ok      it is right
              note    it works, but is worth knowing
              apache  works with Aviary only
              wrong   somebody will be refused, or let in who should not be

            With --json there is one object: ok, and sections (name, findings). A finding has side \
            (clients, members, port), weight (ok, note, apache, wrong) and text.

            Examples:
              aviary certificates check /etc/zookeeper/conf/zoo.cfg
                  Before a start, or when clients fail.
              aviary certificates check zoo.cfg --client app.pem
                  Would the server accept this client?
              aviary certificates check --ask zk1.example:2281
                  The certificate that any running ZooKeeper server presents.
              aviary certificates check client.properties --ask zk1.example:2281
                  Connect as that client.
              aviary certificates check orders --json | jq .ok
                  For scripts.

            Exit status: 0 nothing is wrong; 1 something is; 2 wrong usage, or a file cannot be read.
            """)

    @Argument(
        help: "A zoo.cfg, a client.properties, or a directory made by aviary init.",
        completion: .file())
    var path: String?

    @Option(
        help: ArgumentHelp(
            "A client's certificate with its key, to see whether the server would accept it.",
            valueName: "file"), completion: .file())
    var client: String?

    @Option(
        help: ArgumentHelp(
            "A port to check; no other is contacted.", valueName: "host:port"))
    var ask: String?

    @Flag(help: "One JSON object for scripts.")
    var json = false

    private func host() throws -> Host? {
        guard let ask else { return nil }
        let hosts: [Host]
        do throws(ClientError) {
            hosts = try ConnectString(ask).hosts
        } catch {
            throw ValidationError(error.cause)
        }
        guard hosts.count == 1, !hosts[0].isSocket, ask.hasSuffix(":\(hosts[0].port)") else {
            throw ValidationError("--ask needs one port, as in --ask zk1.example:2281.")
        }
        return hosts[0]
    }

    func validate() throws {
        if path == nil && ask == nil {
            throw ValidationError("Name a zoo.cfg, or a port with --ask.")
        }
        _ = try host()
    }

    func run() async throws {
        let host = try host()
        var report = CertificateReport()
        do {
            if let path { try await report.add(path, client: client) }
            if let host { try await report.ask(host) }
        } catch let error as ConfigurationError {
            throw ToolExit.unusable(error.description)
        } catch let error as StorageError {
            throw ToolExit.unusable(error.message)
        } catch let error as TLSFileError {
            throw ToolExit.unusable(error.description)
        }
        let output = Output()
        if json { output.json(report.json) } else { report.print(to: output) }
        try output.finish()
        if !report.isRight { throw ToolExit.found }
    }
}
