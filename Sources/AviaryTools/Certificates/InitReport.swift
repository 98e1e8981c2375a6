import AviaryCommandLine
import AviaryTLS
import AviaryText

/// The files that `aviary init` has created, and the remaining steps.
struct InitReport {
    enum Kind: String {
        case new
        /// Certificates for existing servers.
        case existing
        case moreClients
        case moreServers
        /// Certificates for additional servers of a directory made with `--for`, which has no
        /// `zoo.cfg`.
        case moreCertificates
    }

    var kind: Kind
    let ensemble: SecuredEnsemble
    /// The connect string.
    var connect: String
    /// The servers that this run created. Likewise, `clients` lists only the new clients.
    var servers: [SecuredServer] = []
    var clients: [String] = []
    var layout = ServerLayout(at: nil)
    var access = ClientAccess()
    var notes: [String] = []
    /// Lines that the existing members need before a server can join.
    var missingSettings: [String] = []

    /// Whether the connect string was brought up to date with the folders.
    var isMended = false

    private var isChanged: Bool { isMended || !servers.isEmpty || !clients.isEmpty }
    private var root: String { Words.forShell(ensemble.path) }

    var json: JSONObject {
        let servers: [JSONObject] = servers.map {
            [
                "id": kind == .moreCertificates ? nil : $0.id, "host": $0.host,
                "folder": "\(ensemble.path)/\($0.folder)",
            ]
        }
        let clients = clients.map { client -> JSONObject in
            let subtree = access.subtree(of: client)
            return [
                "name": client, "identity": identity(of: client), "folder": folder(of: client),
                "connect": "\(connect)\(subtree ?? "")", "subtree": subtree,
            ]
        }
        return [
            "directory": ensemble.path, "kind": kind.rawValue, "connect": connect,
            "servers": servers, "clients": clients, "notes": notes,
            "missingSettings": missingSettings, "changed": isChanged,
        ]
    }

    private func identity(of client: String) -> String {
        "x509:\(ensemble.firstSubject(of: client))"
    }

    private func folder(of client: String) -> String {
        "\(ensemble.path)/\(SecuredEnsemble.folder(ofClient: client))"
    }

    // MARK: Text

    func print(to output: Output) {
        for note in notes { output.line("note: \(note)") }
        if !notes.isEmpty { output.line("") }
        switch kind {
        case .new, .existing: printNew(output)
        case .moreServers: printJoining(output)
        case .moreCertificates: printCopies("Copy to each new server its files", output)
        case .moreClients: if clients.isEmpty { printNothingNew(output) }
        }
        if kind == .new || kind == .existing { return }
        printClients(output)
        printSubtrees(output)
    }

    private func printNothingNew(_ output: Output) {
        output.line(
            isMended
                ? "Clients connect to \(connect) now."
                : "\(root) is there already, and is not changed.")
        output.line(
            "To add a server on the host of another, name that host once for each of its servers, and "
                + "once more. For new certificates, see aviary certificates renew.")
    }

    private func printSubtrees(_ output: Output) {
        let owners = clients.compactMap { client in access.subtree(of: client).map { (client, $0) }
        }
        if !owners.isEmpty { output.line(output.bold("Give each its subtree")) }

        // Where no ACLs are inherited, members may be Apache's, and `tenant add` would refuse.
        for (client, path) in owners {
            output.line(
                access.inherits(for: client)
                    ? "  \(tenantCommand(client))"
                    : "  aviary shell \(asAdministrator) create \(path) '' \(identity(of: client)):cdrwa"
            )
        }
        if clients.isEmpty { return }
        output.line(
            "On running Aviary servers, aviary tenant add alone issues a certificate, creates the subtree and sets limits."
        )
    }

    private func tenantCommand(_ client: String) -> String {
        let own = Words.forShell(folder(of: SecuredEnsemble.administrator))
        return "aviary tenant add \(client) --client-dir \(own)"
    }

    private var asAdministrator: String {
        let own = Words.forShell(folder(of: SecuredEnsemble.administrator))
        return "--ca \(own)/ca.pem --cert \(own)/admin.pem --server \(Words.forShell(connect))"
    }

    private func printNew(_ output: Output) {
        let counts = [Words.count(servers.count, "server"), Words.count(clients.count, "client")]
        output.line("\(root) has certificates for \(counts.joined(separator: " and ")).")
        output.line("")
        kind == .new ? printStart(output) : printRestarts(output)
        if kind == .new, servers.count > 1 {
            output.line(
                "The ensemble serves once all \(servers.count) servers have started; after that, a majority is enough."
            )
        }
        output.line("")
        if kind == .new { printPages(output) }
        printClients(output)
        output.line("")
        output.line(
            output.bold("Back up all of \(root), and keep \(root)/authority off the servers"))
        output.line(
            "  Anyone with the CAs' keys can act as any client or server. You need the directory to"
        )
        output.line("  add an application        \(tenantCommand("NAME"))")
        output.line("  add a server or client    aviary init \(root) --servers HOST --clients NAME")
        output.line("  renew or revoke           aviary certificates --help")
    }

    private func printJoining(_ output: Output) {
        if !missingSettings.isEmpty {
            output.line(
                output.bold(
                    "First add to each existing zoo.cfg, and restart the members one at a time"))
            for line in missingSettings { output.line("  \(line)") }
        }
        printStart(output)
        output.line(
            output.bold("Add \(servers.count == 1 ? "it" : "each of them") to the ensemble"))
        for server in servers {
            output.line(
                "  aviary ensemble add \(Words.forShell(server.joiningLine)) \(asAdministrator)")
        }
    }

    private func printStart(_ output: Output) {
        if servers.allSatisfy(layout.runsInPlace) {
            output.line(output.bold("Start \(servers.count == 1 ? "it" : "each of them")"))
            for server in servers {
                let commands = layout.startCommands(
                    from: "\(root)/\(Words.forShell(server.folder))")
                for command in commands { output.line("  \(command)") }
            }
            return
        }
        printCopies("Copy to each server its folder", output)
        output.line(output.bold("Start each server"))
        for command in layout.startCommands(from: layout.target(in: ensemble.name)) {
            output.line("  \(command)")
        }
    }

    private func printPages(_ output: Output) {
        guard let server = servers.first else { return }
        let port = server.adminPort
        output.line(output.bold("Look at it in the browser"))
        if !server.isLocal {
            output.line("  ssh -L \(port):127.0.0.1:\(port) \(server.host)")
        }
        output.line("  http://127.0.0.1:\(port)")
        output.line(
            "  Log in as \(SuperPassword.user), with the password in \(root)/\(SuperPassword.file)")
        output.line("")
    }

    private func printRestarts(_ output: Output) {
        printCopies("Copy to each server its files", output)
        let steps = servers.count > 1 ? "three" : "two"
        output.line(output.bold("Add the lines of \(root)/RESTARTS.md to each zoo.cfg"))
        output.line("  in \(steps) steps, with a rolling restart in each")
    }

    private func printCopies(_ title: String, _ output: Output) {
        output.line(output.bold(title))
        let target = layout.target(in: ensemble.name)
        for server in servers {
            let host = server.scpHost
            let folder = Words.forShell(server.folder)
            // With the trailing dot, scp behaves the same whether or not the target exists.
            output.line(
                kind == .new || kind == .moreServers
                    ? "  scp -pr \(root)/\(folder)/. \(host):\(target)"
                    : "  scp -p \(root)/\(folder)/*.pem \(host):\(target)/")
        }
    }

    private func printClients(_ output: Output) {
        if clients.isEmpty { return }
        output.line(output.bold("Clients connect to \(connect)"))
        let width = clients.map(\.count).max() ?? 0
        for client in clients {
            let space = client.padding(to: width)
            let owned = access.subtree(of: client).map { "; owns \($0)" } ?? ""
            let role = client == SecuredEnsemble.administrator ? "; may do everything" : owned
            output.line(
                "  \(Words.forShell(folder(of: client)))\(space)  \(identity(of: client))\(role)")
            if let chroot = access.subtree(of: client) {
                output.line("    connect string: \(connect)\(chroot)")
            }
        }
        output.line(
            "  The README.md in each folder has the lines for Java, Python, Swift, C and Go.")
    }
}
