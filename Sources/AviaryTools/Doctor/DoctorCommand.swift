import ArgumentParser
import AviaryClient
import AviaryCommandLine
import AviaryDoctor
import AviarySystem
import AviaryText

package struct DoctorCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "doctor",
        abstract: "Say what is wrong with an ensemble, or soon will be, and what to do.",
        discussion: """
            Looks at each server twice, some seconds apart: Apache's and Aviary's alike. Nothing is changed, but \
            for sessions that are opened and closed. The servers that the ensemble's own list names are looked at \
            as well.

            Most checks need four letter words that Apache's servers allow only if their \
            4lw.commands.whitelist says so; the last line says which are missing.

            Examples:
              aviary doctor zk1:2181,zk2:2181,zk3:2181
                  All members, named or not.
              aviary doctor zk1 --json | jq .problem
                  One object for each finding.
              aviary doctor zk1 --only slow-disk,clocks
                  Some checks only; --list names them.

            Exit status: 0 nothing was found; 1 something was; 2 wrong use, or nobody answered.
            """)

    @Argument(help: ArgumentHelp("The servers, with commas between.", valueName: "host:port,…"))
    var servers = "localhost:2181"

    @Option(help: "The time between the two looks.")
    var seconds = SecondsArgument(3)

    @Option(help: ArgumentHelp("These checks only, with commas between.", valueName: "check,…"))
    var only: String?

    @Flag(help: "Print the names of the checks, and end.")
    var list = false

    @Flag(help: "One JSON object for each finding.")
    var json = false

    @OptionGroup var encryption: ClientEncryption

    private func checks() throws -> [DoctorCheck] {
        guard let only else { return DoctorCheck.all }
        let names = only.split(separator: ",").map(String.init)
        for name in names where !DoctorCheck.all.contains(where: { $0.name == name }) {
            throw ValidationError("There is no check \(name); aviary doctor --list names them.")
        }
        return DoctorCheck.all.filter { names.contains($0.name) }
    }

    func validate() throws { _ = try checks() }

    func run() async throws {
        let checks = try checks()
        if list {
            for check in checks { writeToStandardOutput("\(check.name)\n") }
            return
        }
        let tls = try encryption.tls()
        let examination: Examination
        do throws(ClientError) {
            examination = try Examination(
                hosts: try ConnectString(servers).hosts, pause: .nanoseconds(seconds.nanoseconds),
                tls: tls)
        } catch {
            throw ToolExit.unusable(error.cause)
        }
        let facts = await examination.facts()
        guard facts.members.contains(where: { $0.reach == .answers }) else {
            for member in facts.members {
                if let problem = member.reach.problem {
                    writeToStandardError("aviary: \(member.name) \(problem)\n")
                }
            }
            throw ToolExit.unusable("no server answers")
        }
        let diagnosis = Diagnosis(facts, checks)
        let output = Output()
        if json { diagnosis.writeJSON(to: output) } else { diagnosis.print(to: output) }
        try output.finish()
        if !diagnosis.findings.isEmpty { throw ToolExit.found }
    }
}

extension Diagnosis {
    fileprivate func print(to output: Output) {
        output.line(headline)
        for finding in findings {
            let urgency = finding.urgency.rawValue
            let padding = urgency.padding(to: 9)
            let mark = finding.urgency == .note ? urgency : output.bad(urgency)
            output.line("\(mark)\(padding)\(finding.problem)")
            output.line("         \(finding.advice)")
        }
        output.line("\(Words.count(silentCount, "check")) found nothing.")
        for (need, count) in missing {
            output.line("\(Words.count(count, "check")) could not be made without \(need).")
        }
    }

    private var headline: String {
        let serving = facts.members.filter { $0.now.mode != nil }
        let leader = serving.first { $0.now.mode == "leader" }.map { ", leader \($0.name)" } ?? ""
        let nodes =
            serving.compactMap { $0.now.server["Node count"] }.first.map { ", \($0) nodes" } ?? ""
        let version =
            serving.compactMap(\.now.version).first.map {
                ", \($0.isAviary ? "Aviary, as" : "Apache") \($0.number)"
            } ?? ""
        return "\(Words.count(facts.members.count, "server"))\(leader)\(nodes)\(version)"
    }

    fileprivate func writeJSON(to output: Output) {
        for finding in findings {
            output.json {
                $0.beginObject()
                $0.add("urgency", finding.urgency.rawValue)
                $0.add("check", finding.check)
                $0.add("problem", finding.problem)
                $0.add("advice", finding.advice)
                $0.endObject()
            }
        }
    }
}
