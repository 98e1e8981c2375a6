import ArgumentParser
import AviaryCommandLine
import AviaryStorage
import AviaryTLS
import AviaryText

struct RenewCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "renew",
        abstract: "Replace certificates that end soon.",
        discussion: """
            Replaces, in a directory made by aviary init, each certificate that ends within 90 days \
            by one for the same name, hosts and purposes, with a new key. The authorities stay, so \
            that old and new certificates work side by side, and files can be copied one after the \
            other.

            Examples:
              aviary certificates renew orders
                  What ends within 90 days.
              aviary certificates renew orders --all
                  Everything. The old ones stay valid: after a leak, change the CA.
              aviary certificates renew orders --json
                  For a job that copies the files: the paths of those that changed.

            Exit status: 0 it is done, or nothing ends soon; 2 wrong use, or something could not be \
            read or written.
            """)

    @Argument(help: "A directory made by aviary init.", completion: .directory)
    var directory: String

    @Flag(help: "Replace all, whenever they end.")
    var all = false

    @Flag(help: "One JSON object for scripts.")
    var json = false

    private static let soonDays = 90

    private struct Renewal {
        let path: String
        let text: String
        let oldDay: String
    }

    func run() throws {
        guard SecuredEnsemble.exists(at: directory) else {
            throw ToolExit.unusable(
                "\(directory) was not made by aviary init: it has no folder authority; certificates "
                    + "of another authority are renewed there")
        }
        do {
            let ensemble = try SecuredEnsemble(existing: directory)
            let issued = try ensemble.issued.map { entry in
                (entry.path, entry.authority, try CertificateFacts(ofKeyIn: StoreFile(entry.path)))
            }
            // All are made before the first file changes.
            let renewals = try issued.filter { all || $0.2.daysLeft < Self.soonDays }.map {
                Renewal(path: $0.0, text: try $0.1.renewal(of: $0.0), oldDay: $0.2.lastDay)
            }
            for renewal in renewals {
                try FileText.replaceSecret(renewal.path, with: renewal.text)
            }
            let first = issued.min { $0.2.daysLeft < $1.2.daysLeft }
            try print(renewals, first: first.map { ($0.0, $0.2.lastDay) })
        } catch let error as TLSFileError {
            throw ToolExit.unusable(error.description)
        } catch let error as StorageError {
            throw ToolExit.unusable(error.message)
        }
    }

    /// - Parameter first: the certificate that ended first, before anything was renewed.
    private func print(_ renewals: [Renewal], first: (path: String, day: String)?) throws {
        let output = Output()
        let days = try renewals.map { try CertificateFacts(ofKeyIn: StoreFile($0.path)).lastDay }
        if json {
            output.json { writer in
                writer.beginObject()
                writer.add("renewed", renewals.map(\.path))
                if let day = days.first { writer.add("lastDay", day) }
                writer.endObject()
            }
        } else if renewals.isEmpty {
            let next = first.map { "; the first is \($0.path), on \($0.day)" } ?? ""
            output.line("Nothing ends within \(Self.soonDays) days\(next).")
        } else {
            for (renewal, day) in zip(renewals, days) {
                output.line("\(renewal.path)  ends \(day), was \(renewal.oldDay)")
            }
            output.line("")
            output.line(
                "Copy each file to its server or client. Servers of Aviary use it within 10 seconds, "
                    + "without a restart.")
            output.line(
                "Apache's do so for clients; for members they need sslQuorumReloadCertFiles=true, or a "
                    + "restart.")
        }
        try output.finish()
    }
}
