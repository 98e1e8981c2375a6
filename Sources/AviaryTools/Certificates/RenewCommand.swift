import ArgumentParser
import AviaryBulkTools
import AviaryCommandLine
import AviaryIssuing
import AviarySystem
import AviaryTLS
import AviaryWire

struct RenewCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "renew",
        abstract: "Replace certificates before they expire.",
        discussion: """
            Replaces each certificate that expires within 90 days, or those of the named servers \
            and clients, with one for the same subject and hosts and a new key. The old \
            certificates stay valid until they are revoked, so the files can be copied in any \
            order. A revoked identity is renewed only if it is named.

            With --json there is one object: changed, renewed (the paths of the new certificates), \
            and lastDay (the expiry date of the first) if any was renewed.

            Examples:
              aviary certificates renew orders
                  The certificates that expire within 90 days.
              aviary certificates renew orders app zk1.example
                  One client and one server, whenever they expire.
              aviary certificates renew orders --json
                  For a job that copies the files: the paths of those that changed.

            Exit status: 0 done, or no certificate expires soon; 2 wrong usage, or a file could \
            not be read or written.
            """)

    @Argument(help: "A directory made by aviary init.", completion: .directory)
    var directory: String

    @Argument(help: "Servers and clients to renew, by the names of their folders.")
    var names: [String] = []

    @Flag(help: "Renew every certificate that is not revoked.")
    var all = false

    @Option(
        help: ArgumentHelp(
            "Also renew those that were issued before this time, \(TimeArgument.help). Unlike --all, "
                + "a repeated command renews nothing again.", valueName: "time"))
    var issuedBefore: TimeArgument?

    @Flag(help: "Do not ask the servers whether this copy of the directory is current.")
    var offline = false

    @Flag(help: "One JSON object for scripts.")
    var json = false

    private static let soonDays = 90

    func validate() throws {
        if all && !names.isEmpty { throw ValidationError("Pass either names or --all.") }
        guard let issuedBefore else { return }
        if all || !names.isEmpty {
            throw ValidationError("--issued-before takes neither names nor --all.")
        }
        if issuedBefore.milliseconds > Clock.wallMilliseconds {
            throw ValidationError(
                "--issued-before is in the future, so every run would renew again.")
        }
    }

    func run() async throws {
        issuedBefore?.mentionZone("--issued-before")
        try await SecuredEnsemble.consultServers(of: directory, isOffline: offline)
        try SecuredEnsemble.change(at: directory) { ensemble, output in
            let candidates =
                names.isEmpty
                ? ensemble.certificateFiles.filter(\.isActive)
                : try ensemble.certificateFiles(of: names)
            try ensemble.checkNoneIsLost(beside: candidates)

            let known = try candidates.map { (file: $0, facts: try $0.certificate().facts) }
            let due = try known.filter { try isDue($0.file.certificate()) }
            let revoked = due.map(\.file).filter { !$0.isActive }.map(\.holder).uniqued()
            try ensemble.renew(due.map(\.file))
            if !revoked.isEmpty { try ensemble.updateConnectString(readmitted: revoked) }
            let paths = due.map(\.file.path)
            let days = try due.map { try $0.file.certificate().facts.lastDay }
            if json {
                return output.json([
                    "renewed": paths, "lastDay": days.first, "changed": !paths.isEmpty,
                ])
            }
            if due.isEmpty {
                let first = known.min { $0.facts.daysLeft < $1.facts.daysLeft }
                let next = first.map { "; the first is \($0.file.path), on \($0.facts.lastDay)" }
                return output.line(
                    "No certificate expires within \(Self.soonDays) days\(next ?? "").")
            }
            for (old, day) in zip(due, days) {
                output.line("\(old.file.path)  expires \(day), was \(old.facts.lastDay)")
            }
            output.line("")
            try Delivery(ensemble: ensemble, paths: paths).print(to: output)
            for holder in revoked {
                output.line(
                    "\(holder) was revoked, so copy the other .pem files of its folder too.")
            }
            if due.contains(where: { $0.file.side == .members }) {
                output.line("Apache's members need sslQuorumReloadCertFiles=true, or a restart.")
            }
        }
    }

    private func isDue(_ certificate: IssuedCertificate) -> Bool {
        let isOld = issuedBefore.map { certificate.issuedAtSeconds < $0.milliseconds / 1000 }
        return all || !names.isEmpty || isOld == true || certificate.facts.daysLeft < Self.soonDays
    }
}
