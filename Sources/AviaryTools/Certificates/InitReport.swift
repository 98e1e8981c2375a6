import AviaryCommandLine
import AviaryTLS
import AviaryText

/// What `aviary init` has made, and what is left to do.
struct InitReport {
    enum Kind: String {
        case new
        /// Certificates for servers that there were already.
        case existing
        case moreClients
    }

    let kind: Kind
    let ensemble: SecuredEnsemble
    let servers: [SecuredServer]
    /// As clients take it.
    let connect: String
    /// Those that were made now.
    let clients: [String]
    let notes: [String]
    /// Where each server will have its folder, if that was said.
    let place: String?

    private var root: String { Words.forShell(ensemble.path) }

    func write(to writer: inout JSONWriter) {
        writer.beginObject()
        writer.add("directory", ensemble.path)
        writer.add("kind", kind.rawValue)
        writer.add("connect", connect)
        writer.beginArray("servers")
        for server in servers {
            writer.beginObject()
            writer.add("id", server.id)
            writer.add("host", server.host)
            writer.add("folder", "\(ensemble.path)/\(server.folder)")
            writer.endObject()
        }
        writer.endArray()
        writer.beginArray("clients")
        for client in clients {
            writer.beginObject()
            writer.add("name", client)
            writer.add("identity", identity(of: client))
            writer.add("folder", folder(of: client))
            writer.endObject()
        }
        writer.endArray()
        writer.add("notes", notes)
        writer.endObject()
    }

    private func identity(of client: String) -> String { "x509:CN=\(client),O=\(ensemble.name)" }

    private func folder(of client: String) -> String {
        "\(ensemble.path)/\(SecuredEnsemble.folder(ofClient: client))"
    }

    // MARK: For people

    func print(to output: Output) {
        for note in notes { output.line("note: \(note)") }
        if !notes.isEmpty { output.line("") }
        if kind != .moreClients {
            let counts = [
                Words.count(servers.count, "server"), Words.count(clients.count, "client"),
            ]
            output.line("\(root) has certificates for \(counts.joined(separator: " and ")).")
            output.line("")
            kind == .new ? printStart(output) : printRestarts(output)
            output.line("")
            if kind == .new { printPages(output) }
        }
        printClients(output)
        if kind == .moreClients { return }
        output.line("")
        output.line(output.bold("Keep \(root)/authority off the servers"))
        output.line("  Anyone with its keys can act as any client or server. They are needed to:")
        output.line("  aviary init \(root) --clients NAME       add a client")
        output.line(
            "  aviary certificates renew \(root)        replace certificates before they end")
    }

    private func printStart(_ output: Output) {
        if servers.allSatisfy(\.isLocal) {
            output.line(output.bold("Start \(servers.count == 1 ? "it" : "each of them")"))
            for server in servers {
                output.line("  aviary server \(root)/\(Words.forShell(server.folder))/zoo.cfg")
            }
            return
        }
        let target = place.map(Words.forShell) ?? Words.forShell(ensemble.name)
        output.line(output.bold("Copy to each server its folder"))
        printCopies(to: target, output)
        output.line(output.bold("Start each server"))
        output.line("  aviary server \(target)/zoo.cfg")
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
        output.line(output.bold("Copy to each server its files"))
        printCopies(to: Words.forShell(place ?? ""), output)
        let steps = servers.count > 1 ? "three" : "two"
        output.line(output.bold("Add the lines of \(root)/RESTARTS.md to each zoo.cfg"))
        output.line("  in \(steps) steps, with a restart of one server after the other in each")
    }

    private func printCopies(to target: String, _ output: Output) {
        for server in servers {
            let host = server.host.contains(":") ? "[\(server.host)]" : server.host
            let folder = Words.forShell(server.folder)
            // With the dot it does not matter whether the target is there already.
            output.line(
                kind == .new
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
            let role = client == SecuredEnsemble.administrator ? "; may do everything" : ""
            output.line(
                "  \(Words.forShell(folder(of: client)))\(space)  \(identity(of: client))\(role)")
        }
        output.line("  The README.md in each folder has the lines for Java, Python, C and Go.")
    }
}
