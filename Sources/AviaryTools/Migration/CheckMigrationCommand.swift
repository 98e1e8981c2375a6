import ArgumentParser
import AviaryCommandLine
import AviaryConfiguration
import AviaryText

struct CheckMigrationCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "check",
        abstract: "Compare Aviary with the Apache server that it has replaced.",
        discussion: """
            Repeats what `aviary migrate` tried on Apache: logins, limits, ports and four letter words. \
            No node is changed. Pass the same login options as then.

            With --json there is one object: ok, and checks (name, apache, aviary, same).

            Exit status: 0 the servers behave alike; 1 they differ, or something could not be compared; \
            2 wrong usage, or Aviary is not serving.
            """)

    @Argument(help: "The directory that aviary migrate has written.", completion: .directory)
    var directory: String

    @Flag(help: "Print one JSON object.")
    var json = false

    @OptionGroup(title: "A login to try on the server") var connection: AuthenticatedServers

    private struct Row {
        let name: String
        let apache: String
        let aviary: String

        var isSame: Bool { apache == aviary && apache != ServerProfile.unknown }
    }

    func run() async throws {
        let rows: [Row]
        do {
            rows = try await compare()
        } catch {
            throw ToolExit.unusable(because: error)
        }
        let output = Output()
        let different = rows.count { !$0.isSame }
        if json {
            output.json { write(rows, to: &$0) }
        } else {
            var table = TextTable([("CHECK", .left), ("APACHE", .left), ("AVIARY", .left)])
            for row in rows {
                table.add([row.name, row.apache, row.isSame ? "the same" : row.aviary.uppercased()])
            }
            for line in table.lines(emphasize: output.bold) { output.line(line) }
        }
        try output.finish()
        if different > 0 {
            throw ToolExit.found("\(different) of \(rows.count) checks differ or are unknown")
        }
    }

    private func compare() async throws -> [Row] {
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
        return apache.sorted(by: <).map {
            Row(name: $0, apache: $1, aviary: profile.values[$0] ?? ServerProfile.unknown)
        }
    }

    private func write(_ rows: [Row], to json: inout JSONWriter) {
        json.beginObject()
        json.add("ok", rows.allSatisfy(\.isSame))
        json.beginArray("checks")
        for row in rows {
            json.beginObject()
            json.add("name", row.name)
            json.add("apache", row.apache)
            json.add("aviary", row.aviary)
            json.add("same", row.isSame)
            json.endObject()
        }
        json.endArray()
        json.endObject()
    }
}
