import ArgumentParser
import AviaryCommandLine
import AviaryDoctor
import AviarySystem
import AviaryText

package struct DoctorCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "doctor",
        abstract: "Diagnose an ensemble: quorum, disks, load, certificates and access.",
        discussion: """
            Samples each Aviary or Apache server twice, a few seconds apart. One address is enough: \
            the other members are found from its member list. It opens and closes sessions, and \
            changes nothing else.

            An Aviary server lets an administrator run all checks. Others need the four letter words \
            in 4lw.commands.whitelist, or loopback if that key is not set. Skipped checks, and members \
            that could not be examined, are reported as unknown.

            With --json there is one object per finding: severity, check (its name), problem and \
            advice. The severity is serious if data or service is at risk now, soon if it will be, \
            and note for other problems. An info is not a problem, and unknown marks a skipped \
            check or member.

            Examples:
              aviary doctor zk1:2181
                  All members of zk1's ensemble.
              aviary doctor zk1:2281 --ca ca.pem --cert admin.pem
                  The same with TLS.
              aviary doctor zk1 --json | jq .problem
                  One object for each finding. Some of the kind info need --only.
              aviary doctor zk1 --only slow-disk,clocks
                  Some checks only; --list names them.

            Exit status: 0 examined and healthy; 1 a problem was found; 2 wrong usage, or no server \
            answered; 3 no problem was found, but something is unknown. The status judges the present: \
            a pause or a large reply before the examination is only an info.
            """)

    /// The exit code for an unknown state, by the convention of monitoring plugins.
    private static let unknown = ExitCode(3)

    @Argument(help: ArgumentHelp("The servers, instead of --server.", valueName: "host:port,…"))
    var servers: [String] = []

    @Option(help: "The time between the two samples.")
    var seconds = SecondsArgument(3)

    @Option(help: ArgumentHelp("Run only these checks.", valueName: "check,…"))
    var only: String?

    @Flag(help: "Print the names of the checks, and exit.")
    var list = false

    @Flag(help: "Print one JSON object for each finding, and for everything that is unknown.")
    var json = false

    @OptionGroup var connection: AuthenticatedServers

    private func checks() throws -> [DoctorCheck] {
        guard let only else { return DoctorCheck.all }
        let names = only.split(separator: ",").map(String.init)
        let known = DoctorCheck.all.map(\.name)
        for name in names.isEmpty ? [only] : names where !known.contains(name) {
            throw ValidationError(
                "There is no check \"\(name)\". The checks are \(known.joined(separator: ", ")).")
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
        var probe = try ServerProbe(connection, arguments: servers)
        probe.bypassesWhitelist = true
        let facts = await Examination(probe: probe, pause: seconds.duration)
            .facts()
        guard facts.members.contains(where: { $0.reach == .answers }) else {
            for member in facts.members {
                writeToStandardError("aviary: \(member.name) \(member.reach.problem ?? "")\n")
            }
            // A TLS port accepts the connection, and then closes it or sends an alert.
            let mayNeedTLS = facts.members.contains {
                !probe.isEncrypted
                    && [.closed, .unreadable].contains(
                        $0.reach)
            }
            throw ToolExit.unusable(
                "no server answers" + (mayNeedTLS ? "; a TLS port needs --ca and --cert" : ""))
        }
        let diagnosis = Diagnosis(facts, checks, areNamed: only != nil)
        let output = Output()
        if json {
            diagnosis.writeJSON(to: output, withRemarks: only != nil)
        } else {
            diagnosis.print(to: output)
        }
        try output.finish()
        if diagnosis.findings.contains(where: \.severity.isProblem) { throw ToolExit.found }
        if !diagnosis.skipped.isEmpty || !diagnosis.unexamined.isEmpty { throw Self.unknown }
    }
}

extension Diagnosis {
    fileprivate func print(to output: Output) {
        output.line(headline)
        for assumption in facts.members.compactMap(\.assumption) { output.line("\(assumption).") }
        for finding in findings + unexamined {
            let severity = finding.severity.name
            let padding = severity.padding(to: 9)
            let isMild = [.note, .info, .remark].contains(finding.severity)
            let mark = isMild ? severity : output.bad(severity)
            output.line("\(mark)\(padding)\(finding.problem)")
            output.line("         \(finding.advice)")
        }
        if silentCount > 0 { output.line("\(Words.count(silentCount, "check")) found nothing.") }
        for (remedy, checks) in skipped {
            output.line("Skipped \(Words.count(checks.count, "check")): \(remedy).")
        }
    }

    private var headline: String {
        let serving = facts.members.filter { $0.now.mode != nil }
        let leader = serving.first { $0.now.mode == .leader }.map { ", leader \($0.name)" } ?? ""
        let nodes =
            serving.compactMap { $0.now.server["Node count"] }.first.map { ", \($0) nodes" } ?? ""
        let version =
            serving.compactMap(\.now.version).first.map {
                ", \($0.isAviary ? "Aviary, as" : "Apache") \($0.number)"
            } ?? ""
        return "\(Words.count(facts.members.count, "server"))\(leader)\(nodes)\(version)"
    }

    fileprivate func writeJSON(to output: Output, withRemarks: Bool) {
        let shown = findings.filter { withRemarks || $0.severity != .remark }
        for finding in shown + unexamined + skippedAsFindings {
            output.json([
                "severity": finding.severity.name, "check": finding.check,
                "problem": finding.problem, "advice": finding.advice,
            ])
        }
    }
}
