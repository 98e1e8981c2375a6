import ArgumentParser
import AviaryBulkTools
import AviaryCommandLine
import AviaryConfiguration
import AviaryText

struct CheckMigrationCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "check",
        abstract: "Compare Aviary with the Apache server that it has replaced.",
        discussion: """
            Repeats what `aviary migrate` tried on Apache: logins, limits, ports and four letter words. \
            Aviary must also have reached Apache's zxid, be a member if Apache was one, and take clients \
            on no wider socket. No node is changed. Pass the same login options as then.

            With --json there is one object: ok, notCompared, and checks (name, apache, aviary, same).

            Exit status: 0 the servers behave alike; 1 they differ, or something could not be compared; \
            2 wrong usage, or Aviary is not serving.
            """)

    @Argument(help: "The directory that aviary migrate has written.", completion: .directory)
    var directory: String

    @Flag(help: "Print one JSON object.")
    var json = false

    @OptionGroup(title: "A login to try on the server") var connection: AuthenticatedServers

    private struct Row: Encodable {
        enum CodingKeys: String, CodingKey {
            case name, apache, aviary
            case isSame = "same"
        }

        let name: String
        let apache: String
        let aviary: String
        let isSame: Bool

        var result: String {
            !isSame ? aviary.uppercased() : apache == aviary ? "the same" : aviary
        }
    }

    func run() async throws {
        let rows: [Row]
        let skipped: [String]
        do {
            (rows, skipped) = try await compare()
        } catch {
            throw ToolExit.unusable(because: error)
        }
        let output = Output()
        let different = rows.count { !$0.isSame }
        if json {
            output.json(["ok": different == 0, "notCompared": skipped, "checks": rows])
        } else {
            var table = TextTable([("CHECK", .left), ("APACHE", .left), ("AVIARY", .left)])
            for row in rows {
                table.add([row.name, row.apache, row.result])
            }
            for line in table.lines(emphasize: output.bold) { output.line(line) }
            let older = skipped.filter { $0 != ServerProfile.rootZxid }
            if !older.isEmpty {
                output.line(
                    "Not compared, because the record is from 0.5.0: \(older.joined(separator: ", "))"
                )
            }
            if older != skipped {
                output.line("Not compared, because no login may read /: \(ServerProfile.rootZxid)")
            }
        }
        try output.finish()
        if different > 0 {
            throw ToolExit.found("\(different) of \(rows.count) checks differ or are unknown")
        }
    }

    private func compare() async throws -> ([Row], skipped: [String]) {
        let file = "\(directory)/\(MigratedFolder.profileName)"
        let apache = try ZooCfg.values(of: FileText.read(file) ?? "", file: file)
        guard !apache.isEmpty,
            let configuration = try ServerDirectories(
                "\(directory)/\(MigratedFolder.configurationName)", logDir: nil
            ).configuration
        else {
            throw UsageError(
                "\(directory) has no record of Apache's server; aviary migrate makes one while that is serving"
            )
        }
        guard let profile = try await ServerProfile(of: configuration, as: connection.options())
        else {
            throw UsageError("the server is not serving, or cannot be reached; see aviary status")
        }
        guard profile.isAviary else { throw UsageError("Apache's server is still running") }
        let current = profile.values.merging(profile.facts.values) { $1 }
        let requestLimits = apache.keys.filter { $0.hasPrefix("limit.request-of-") }.sorted()
        let refused = [ServerProfile.rootZxid].filter {
            [apache[$0], current[$0]].contains(ServerProfile.refused)
        }
        let skipped =
            requestLimits + ServerFacts.comparedNames.filter { apache[$0] == nil } + refused
        let compared = apache.filter { $0.key != "server.version" && !skipped.contains($0.key) }
        let rows = compared.sorted(by: <).map { name, recorded in
            // Only the ports that the configuration opens are tried.
            let value =
                current[name] ?? (name.hasPrefix("port.") ? "closed" : ServerProfile.unknown)
            let isSame = profile.facts.isNoWorse(value, in: name, than: recorded, configuration)
            return Row(
                name: name, apache: recorded, aviary: value,
                isSame: isSame && recorded != ServerProfile.unknown)
        }
        return (rows, skipped)
    }
}
