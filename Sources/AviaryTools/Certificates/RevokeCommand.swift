import ArgumentParser
import AviaryCommandLine
import AviaryIssuing
import AviaryTLS
import AviaryText
import AviaryWire

struct RevokeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "revoke",
        abstract: "Revoke the certificates of a client or server, for example after a key leaked.",
        discussion: """
            Adds the current and all earlier certificates of the named identities to the \
            certificate revocation lists (CRLs) in the servers' folders. A server that has loaded \
            the lists refuses these certificates, and closes their open connections. Apache's \
            servers do not read the lists, and neither do clients: use rotate-ca for them.

            The command refuses to revoke servers if the remaining voters would not be a quorum. \
            --offline skips that check.

            With --json there is one object: revoked (subject, serial), files (the lists to copy), \
            and missingSettings (lines that the servers need in zoo.cfg to read the lists).

            Examples:
              aviary certificates revoke orders app
                  Lock the client out. "renew orders app" gives it a new certificate.
              aviary certificates revoke orders app --replaced
                  Only the certificates that renew has replaced, so the client keeps working.
              aviary certificates revoke orders --file leaked.pem
                  One certificate, also if the directory has no record of it.

            Exit status: 0 the lists are written, and remain to be copied; 2 wrong usage, or a \
            file could not be read or written.
            """)

    @Argument(help: "A directory made by aviary init.", completion: .directory)
    var directory: String

    @Argument(help: "Servers and clients to revoke, by the names of their folders.")
    var names: [String] = []

    @Flag(help: "Keep the current certificates valid, and revoke only the earlier ones.")
    var replaced = false

    @Option(help: "A PEM file with a certificate to revoke.", completion: .file())
    var file: String?

    @Flag(help: "Do not ask the servers whether this copy of the directory is current.")
    var offline = false

    @Flag(help: "One JSON object for scripts.")
    var json = false

    func validate() throws {
        if names.isEmpty == (file == nil) || replaced && file != nil {
            throw ValidationError("Name the servers and clients to revoke, or pass only --file.")
        }
    }

    func run() async throws {
        let deployment = try await SecuredEnsemble.consultServers(of: directory, isOffline: offline)
        try SecuredEnsemble.change(at: directory) { ensemble, output in
            let revoked = try certificates(in: ensemble)
            let active = ensemble.certificateFiles.filter(\.isActive)
            let members = try active.filter {
                try $0.side == .members && revoked.contains($0.certificate())
            }.map(\.holder)
            try deployment.checkQuorum(
                without: ensemble.servers().map(\.server).filter { members.contains($0.folder) })
            let paths = try ensemble.revoke(revoked)
            try ensemble.updateConnectString()
            let lockedOut = active.filter { !$0.isActive }
            let sides = EnsembleCA.Side.allCases.filter {
                revoked.contains(where: ensemble[$0].hasIssued)
            }
            let missing = try ensemble.servers().filter { !$0.isRevoked }
                .flatMap { $0.missingRevocationSettings(sides) }.uniqued()
            if json {
                let list = revoked.map { ["subject": $0.facts.name, "serial": $0.serialNumber] }
                return output.json(["revoked": list, "files": paths, "missingSettings": missing])
            }
            for certificate in revoked {
                output.line("Revoked \(certificate.facts.name), serial \(certificate.serialNumber)")
            }
            output.line("")
            try Delivery(ensemble: ensemble, paths: paths).print(to: output)
            printLockedOut(lockedOut, ensemble, to: output)
            printRemarks(revoked, missing, ensemble, to: output)
        }
    }

    /// The certificates to revoke. Those of a retired CA count too, since their connections may
    /// still be open.
    private func certificates(in ensemble: SecuredEnsemble) throws -> [IssuedCertificate] {
        var found = try file.map { [try IssuedCertificate.first(in: $0)] } ?? []
        let named = try ensemble.certificateFiles(of: names)
        try ensemble.checkNoneIsLost(beside: named)
        for own in named {
            found += try own.replacedCertificates() + (replaced ? [] : [own.certificate()])
        }
        let issued = found.filter { certificate in
            ensemble.authorities.contains { $0.hasIssued(certificate) }
        }
        guard issued.isEmpty else { return issued.uniqued() }
        let subject = file ?? names.joined(separator: ", ")
        throw UsageError(
            replaced
                ? "\(directory) has no record of an earlier certificate of \(subject); "
                    + "nothing was revoked"
                : "\(subject) has no certificate from the CAs of \(directory); nothing was revoked"
        )
    }

    private func printLockedOut(
        _ files: [CertificateFile], _ ensemble: SecuredEnsemble, to output: Output
    ) {
        for holder in files.map(\.holder).uniqued() {
            output.line(
                "\(holder) has no valid certificate now. To give it a new one, run: aviary certificates renew "
                    + "\(Words.forShell(ensemble.path)) \(holder.contains("/") ? holder : "./" + holder)"
            )
        }
        if files.contains(where: { $0.side == .members }) {
            output.line(
                output.bold("Copying the lists cuts a revoked member off")
                    + ": if it is still a voter, remove it first with aviary ensemble, or check that the others are a quorum."
            )
        }
    }

    private func printRemarks(
        _ revoked: [IssuedCertificate], _ missing: [String], _ ensemble: SecuredEnsemble,
        to output: Output
    ) {
        if !missing.isEmpty {
            output.line("")
            output.line(output.bold("Not in effect yet: the servers do not read the lists"))
            output.line(
                "Add to each zoo.cfg, here and on the servers, and restart them one at a time:")
            for line in missing { output.line("  \(line)") }
            output.line(
                "Certificates that an earlier release has replaced are unknown here: revoke them with --file."
            )
        }
        if revoked.contains(where: {
            $0.facts.name == ensemble.firstSubject(of: SecuredEnsemble.administrator).description
        }) {
            output.line(
                "The password in \(SuperPassword.file) stays valid until you change "
                    + "DigestAuthenticationProvider.superDigest.")
        }
        if revoked.contains(where: { $0.facts.roles == [.server] }) {
            output.line(
                "Clients do not read the lists. If a server's key has leaked, also run: "
                    + "aviary certificates rotate-ca \(Words.forShell(ensemble.path)) add")
        }
    }
}
