import AviaryCommandLine
import AviaryText

/// Files in an ensemble's directory that have to be copied to its servers and clients.
struct Delivery {
    let ensemble: SecuredEnsemble
    let paths: [String]

    /// Prints an `scp` command for each server, and lists the files to copy to clients.
    func print(to output: Output) throws {
        let copies = try ensemble.servers().compactMap { folder -> String? in
            let own = paths.filter { $0.hasPrefix(folder.path + "/") }
            guard !own.isEmpty, !folder.layout.runsInPlace(folder.server) else { return nil }
            let files = own.map(Words.forShell).joined(separator: " ")
            let target = folder.layout.target(in: ensemble.name)
            return "  scp -p \(files) \(folder.server.scpHost):\(target)/"
        }
        if !copies.isEmpty {
            output.line(output.bold("Copy to the servers"))
            for copy in copies { output.line(copy) }
        }
        let clients = "\(ensemble.path)/\(SecuredEnsemble.clientsFolder)/"
        let ofClients = paths.filter { $0.hasPrefix(clients) }
        if !ofClients.isEmpty {
            output.line(
                output.bold("Copy to the clients, and restart those that read them only once"))
            for path in ofClients { output.line("  \(Words.forShell(path))") }
        }
        if ofClients.count < paths.count {
            output.line("Aviary's servers load changed files within 10 seconds, without a restart.")
        }
    }
}
