import TestSupport
import Testing

@testable import AviaryDoctor

@Suite(.unit)
struct IsolationCheckTests {
    private static func facts(_ settings: [[String: String]]) -> EnsembleFacts {
        var facts = DoctorTests.healthy
        for (index, own) in settings.enumerated() {
            facts.members[index].now.settings?.merge(own) { $1 }
        }
        return facts
    }

    private static func findings(_ check: String, _ settings: [[String: String]]) -> [Finding] {
        let diagnosis = Diagnosis(facts(settings), DoctorCheck.all.filter { $0.name == check })
        #expect(diagnosis.skipped.isEmpty)
        return diagnosis.findings
    }

    /// - Parameter member: its step and the fingerprints of its secrets; empty without keys.
    private static func secrets(_ member: String) -> [String: String] {
        let keys = ["step", "fingerprint", "otherFingerprint"].map { "sessionSecret.\($0)" }
        return Dictionary(
            uniqueKeysWithValues: zip(keys, member.split(separator: " ").map(String.init)))
    }

    private static func severities(_ members: String...) -> [Finding.Severity] {
        findings("session-secrets", members.map(secrets)).map(\.severity)
    }

    private static func admits(_ newcomer: [String: String], to members: [[String: String]]) -> Bool
    {
        let known = Array(facts(members).members.prefix(members.count))
        return facts([newcomer]).members[0].isolationDifference(from: known) == nil
    }

    @Test func `each moment of the steps, of a replacement and of the way back is healthy`() {
        let steps = [
            "", "accept A", "issue A", "require A", "require A B", "require B A", "require B",
        ]
        for (old, new) in zip(steps, steps.dropFirst()) {
            #expect(Self.severities(new, old, old) == [.remark], "\(new)")
            #expect(Self.severities(old, new, new) == [.remark], "\(new)")
            #expect(
                Self.severities(new, new, new)
                    == (["require A", "require B"].contains(new) ? [] : [.remark]),
                "\(new)")
        }
        #expect(Self.severities("", "", "") == [])
    }

    @Test func `a member that has missed a step is named`() {
        let steps = ["issue", "issue", "accept"].map {
            ["sessionSecret.step": $0, "sessionSecret.fingerprint": "A"]
        }
        let problem = Self.findings("session-secrets", steps).first?.problem ?? ""
        #expect(
            problem.contains("is not finished") && problem.hasSuffix("zk3:2181 has accept with A."))
    }

    @Test(arguments: [
        ("", "issue A"), ("", "require A"), ("accept A", "require A"), ("issue A", "issue B"),
        ("require A", "require B"), ("require A", "require B A"), ("accept B", "issue A"),
    ])
    func `members that would refuse each other's passwords are serious`(one: String, other: String)
    {
        #expect(Self.severities(one, other, other) == [.serious])
        #expect(Self.severities(other, one, one) == [.serious])
    }

    /// `bridge` has the keys that the advice describes.
    @Test(arguments: [
        ("require B", "require A", "otherFile", "require A B"),
        ("", "require A", "step=issue", "issue A"),
        ("accept A", "require A", "step=issue", "issue A"),
        ("accept B", "issue A", "step=issue", "issue A"),
        ("require A", "accept A", "step=accept", "accept A"),
        ("issue A", "", "step=accept", "accept A"),
    ])
    func `the minority is blamed wherever it is listed, and advised to take keys that fit`(
        odd: String, rest: String, advice: String, bridge: String
    ) throws {
        for place in 0..<3 {
            let members = (0..<3).map { Self.secrets($0 == place ? odd : rest) }
            let finding = try #require(Self.findings("session-secrets", members).first)
            #expect(finding.problem.hasPrefix("zk\(place + 1):2181 "))
            #expect(finding.advice.hasPrefix("Restart only zk\(place + 1):2181,"))
            #expect(finding.advice.contains(advice))
        }
        #expect(Self.severities(bridge, rest, rest) == [.remark])
    }

    @Test func `members two steps apart are serious although a third fits both`() {
        #expect(Self.severities("issue A", "accept A", "require A") == [.serious])
    }

    @Test func `a newcomer may be one step from the members, and no more`() {
        let steps = ["", "accept A", "issue A", "require A"].map(Self.secrets)
        for (own, newcomer) in steps.enumerated() {
            for (theirs, member) in steps.enumerated() {
                #expect(Self.admits(newcomer, to: [member, member]) == (abs(own - theirs) <= 1))
            }
        }
    }

    @Test(arguments: [
        ("require B", ["require A"], false),
        ("accept B", ["accept A", "accept A"], false),
        ("require B A", ["require A B", "require A B"], true),
        ("require A", ["issue A", "issue A", "accept A"], false),
        ("require A", ["require B", "require A", "require A"], true),
        ("require B", ["require B", "require A", "require A"], false),
        ("require A", ["require A", "require B"], true),
    ])
    func `a newcomer must fit all members but those that the doctor blames`(
        newcomer: String, members: [String], isAdmitted: Bool
    ) {
        #expect(Self.admits(Self.secrets(newcomer), to: members.map(Self.secrets)) == isAdmitted)
    }

    @Test(arguments: [
        ("", ["/", "/", "/"], false), ("/a", ["/", "/", ""], false), ("/", ["", "", ""], false),
        ("/b,/a", ["/a,/b"], true), ("/", ["/", "/", ""], true), ("", ["/", "", ""], true),
    ])
    func `a newcomer must inherit as most members do`(
        newcomer: String, members: [String], isAdmitted: Bool
    ) {
        let settings = members.map { ["acl.inherit": $0] }
        #expect(Self.admits(["acl.inherit": newcomer], to: settings) == isAdmitted)
    }

    @Test(arguments: [("accept A", "accept B"), ("require A B", "require A C")])
    func `secrets that differ are found a step before they do harm`(one: String, other: String) {
        #expect(Self.severities(one, one, other) == [.soon])
    }

    @Test func `a member that inherits less than another is named, with the paths`() {
        func problems(_ values: String?...) -> [Finding] {
            Self.findings("acl-inheritance", values.map { $0.map { ["acl.inherit": $0] } ?? [:] })
        }
        #expect(problems("/a,/b", "/a,/b", "/a,/b") == [])
        #expect(problems("/", nil, "/").map(\.severity) == [.serious])

        let found = problems("/a,/b", "/a,/b", "/a")
        #expect(found.map(\.severity) == [.soon])
        #expect(found.first?.problem.hasPrefix("zk3:2181 does not inherit ACLs below /b,") == true)
    }

    @Test func `the advice for an unfinished step leaves the others alone after a repair`() {
        for repaired in ["issue A", "require A B"] {
            let members = [repaired, "require A", "require A"].map(Self.secrets)
            let advice = Self.findings("session-secrets", members).first?.advice ?? ""
            #expect(advice.hasPrefix("If you are repairing a member, leave the others as they are"))
        }
    }

    private static func quotas(_ value: Bool?) -> [String: String] {
        value.map { ["enforceQuota": "\($0)"] } ?? [:]
    }

    @Test func `only a member that is known not to enforce quotas is blamed`() {
        func severities(_ values: Bool?...) -> [Finding.Severity] {
            Self.findings("quota-enforcement", values.map(Self.quotas)).map(\.severity)
        }
        #expect(severities(true, true, true) == [])
        #expect(severities(false, false, nil) == [])
        #expect(severities(true, true, false) == [.soon])
        #expect(severities(true, false, nil) == [.serious, .remark])
        #expect(severities(true, nil, nil) == [.remark])
    }

    @Test func `a newcomer must enforce quotas as most members that show the key do`() {
        func admits(_ newcomer: Bool?, _ members: Bool?...) -> Bool {
            Self.admits(Self.quotas(newcomer), to: members.map(Self.quotas))
        }
        #expect(!admits(false, true, true, false))
        #expect(!admits(false, true, nil, nil))
        #expect(!admits(true, false, false))
        #expect(admits(true, true, true, false))
        #expect(admits(nil, true, true))
        #expect(admits(true, nil, nil))
    }

    @Test func `quotas that could not be compared are reported if any server enforces them`() {
        func isUncompared(_ newcomer: Bool?, _ member: Bool?) -> Bool {
            let servers = Self.facts([newcomer, member].map(Self.quotas)).members
            return servers[0].hasUncomparedQuotas(with: [servers[1]])
        }
        #expect(isUncompared(nil, true) && isUncompared(true, nil))
        #expect(!isUncompared(true, true) && !isUncompared(nil, nil) && !isUncompared(false, nil))
    }

    /// The `conf` of a member that has applied the node up to `zxid`.
    private static func applied(
        _ zxid: Int, node: [String: String] = [:], file: [String: String] = [:]
    ) -> [String: String] {
        var conf = ["ensembleSettings": "", "ensembleSettings.zxid": "0x\(zxid)"]
        conf["enforceQuota"] = "false"
        for (source, lines) in [("node", node), ("file", file)] {
            for (key, value) in lines {
                conf[key] = value
                conf["ensembleSettings.\(source).\(key)"] = value
            }
        }
        return conf
    }

    @Test func `an older node is no difference, because its server catches up before it leads`() {
        let current = Self.applied(9, node: ["acl.inherit": "/a, /b", "enforceQuota": "true"])
        let older = Self.applied(2, node: ["acl.inherit": "/c"])
        for check in ["acl-inheritance", "quota-enforcement", "ensemble-settings"] {
            #expect(Self.findings(check, [current, current, older]) == [])
        }
        #expect(Self.admits(older, to: [current, current]))
        #expect(Self.admits(Self.applied(0, file: ["acl.inherit": "/a"]), to: [current, current]))
        #expect(!Self.admits(Self.applied(0, file: ["acl.inherit": "/"]), to: [current, current]))
        #expect(!Self.admits([:], to: [current, current]))
    }

    @Test func `config set is advised only if every member would follow it`() {
        let inheriting = Self.applied(0, file: ["acl.inherit": "/"])
        func advice(_ third: [String: String]) -> String {
            var facts = Self.facts([inheriting, inheriting, third])
            facts.members[2].now.server["Zookeeper version"] = "3.9.5-aviary-1.1.0"
            let checks = DoctorCheck.all.filter { $0.name == "acl-inheritance" }
            return Diagnosis(facts, checks).findings.first?.advice ?? ""
        }
        #expect(advice(Self.applied(0)).contains("aviary config set"))
        #expect(advice([:]).hasPrefix("Write acl.inherit=/ into the zoo.cfg"))
    }

    @Test func `a member that ignores the node is reported only while the node has settings`() {
        func severities(_ node: [String: String]) -> [Finding.Severity] {
            let member = Self.applied(9, node: node)
            return Self.findings("ensemble-settings", [member, member, [:]]).map(\.severity)
        }
        #expect(severities([:]) == [])
        #expect(severities(["acl.inherit": "/"]) == [.soon])
        #expect(severities(["blockedIdentities": "sasl:app"]) == [.serious])
    }

    @Test func `a line that a member skips is reported`() {
        let skipping = Self.applied(9).merging(["ensembleSettings.skipped.1": "x is wrong"]) { $1 }
        let found = Self.findings("ensemble-settings", [skipping])
        #expect(found.map(\.problem) == ["zk1:2181 skips a setting: x is wrong."])
    }

    @Test(arguments: ["open-nodes", "quota-enforcement"])
    func `a check that cannot look is never silent, and is skipped if it was named`(name: String) {
        let checks = DoctorCheck.all.filter { $0.name == name }
        for settings in [[:], ["acl.inherit": "/", "enforceQuota": "true"]] {
            let facts = Self.facts([settings])
            #expect(Diagnosis(facts, checks).silentCount == 0)
            #expect(Diagnosis(facts, checks).skipped.isEmpty)
            #expect(Diagnosis(facts, checks, areNamed: true).skipped.flatMap(\.checks) == [name])
        }
    }

    @Test func `what lets tenants see each other is a remark, and only where there are tenants`() {
        func gaps(_ step: String?, _ words: String, tenants: Bool = true) -> [Finding] {
            var settings = ["allowedWords": words]
            settings["sessionSecret.step"] = step
            if tenants { settings["ensembleSettings.node.tenant.app.identity"] = "sasl:app" }
            return Self.findings("tenant-privacy", [settings, settings, settings])
        }

        #expect(gaps("require", "srvr, mntr, conf").isEmpty)
        #expect(gaps(nil, "*", tenants: false).isEmpty)
        #expect(gaps(nil, "*").map(\.severity) == [.remark, .remark])
        #expect(gaps("issue", "srvr").map { $0.problem.contains("session secret") } == [true])
        #expect(gaps("require", "conf, wchp").map { $0.problem.contains("wchp,") } == [true])
    }

    @Test func `a login that may not list open nodes is told so, and nothing is skipped`() {
        let found = Self.findings("open-nodes", [["acl.inherit": "/"]])
        #expect(found.map(\.severity) == [.remark])
    }
}
