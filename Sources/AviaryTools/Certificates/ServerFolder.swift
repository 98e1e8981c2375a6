import AviaryCommandLine
import AviaryConfiguration
import AviaryIssuing
import AviarySystem
import AviaryTLS
import AviaryText

/// The folder of a server in a directory that `aviary init` has made.
struct ServerFolder {
    let path: String
    /// The server. Its id is 0 if the folder has no `myid`.
    let server: SecuredServer
    /// The text of the server's `zoo.cfg`; nil in a directory made with `--for`.
    let configuration: String?
    /// The settings from the `zoo.cfg`, or else from `RESTARTS.md`.
    let settings: [String: String]
    let isMember: Bool
    let isRevoked: Bool

    init(_ name: String, of ensemble: SecuredEnsemble) throws {
        path = "\(ensemble.path)/\(name)"
        let files = ensemble.certificateFiles.filter { $0.holder == name }
        isMember = files.contains { $0.side == .members }
        isRevoked = !files.allSatisfy(\.isActive)
        configuration = try FileText.read("\(path)/zoo.cfg")
        let lines = try configuration ?? FileText.read("\(ensemble.path)/\(RestartTexts.file)")
        settings = try ZooCfg.values(of: lines ?? "", file: "\(path)/zoo.cfg")
        let number = try FileText.read("\(path)/data/myid")?.prefix(while: \.isNumber)
        let port = settings["secureClientPort"].flatMap { Int($0) } ?? SecuredServer.firstSecurePort
        server = SecuredServer(
            id: number.flatMap { Int64($0) } ?? 0,
            host: try files.first?.certificate().facts.hosts.first ?? name, folder: name,
            otherNames: [], portOffset: port - SecuredServer.firstSecurePort)
    }

    var layout: ServerLayout { ServerLayout(settings) }

    /// Rewrites the TLS file paths in a `zoo.cfg` to point to this local folder instead of the
    /// server's machine.
    func relocating(_ text: String) -> String {
        let place = layout.place
        return PropertiesText.rewriting(text) { key, lines in
            key?.hasPrefix("ssl.") == true && !place.isEmpty
                ? lines.replacing("=\(place)", with: "=\(path)/") : lines
        }
    }

    /// The line that lists this server as a member.
    var line: String {
        let key = "server.\(server.id)"
        return settings[key].map { "\(key)=\($0)" } ?? server.line
    }

    /// The missing settings that this server needs to read the revocation lists.
    func missingRevocationSettings(_ sides: [EnsembleCA.Side]) -> [String] {
        sides.filter { $0 == .clients || isMember }
            .filter { settings[$0.revocationKey]?.hasSuffix($0.revocationFile) != true }
            .map { "\($0.revocationKey)=\(layout.place)\($0.revocationFile)" }
    }
}
