import AviaryWire
import TestSupport
import Testing

@testable import AviaryDoctor

/// The exit status judges the present, and needs no login.
@Suite(.unit)
struct PresentStateTests {
    /// The severities for a member that reports `past` in the first sample, and `changes` too in the second.
    private static func severities(
        _ past: [String: String], then changes: [String: String] = [:],
        _ change: (inout MemberFacts) -> Void = { _ in }
    ) -> [Finding.Severity] {
        var facts = DoctorTests.healthy
        facts.members[1].before.values?.merge(past) { $1 }
        facts.members[1].now.values?.merge(past.merging(changes) { $1 }) { $1 }
        change(&facts.members[1])
        return Diagnosis(facts, DoctorCheck.all).findings.map(\.severity)
    }

    @Test(arguments: [
        ("max_client_response_size", 900_000), ("standard_response_max_bytes", 900_000),
        ("max_proposal_size", 900_000), ("max_jvm_pause_time_ms", 3000), ("max_fsynctime", 3000),
        ("max_snapshottime", 14_000),
    ])
    func `a maximum is a problem only if it rises during the examination`(key: String, value: Int) {
        let past = [key: "\(value)"]
        #expect(Self.severities(past) == [.info])
        #expect(Self.severities(past, then: [key: "\(value + 1)"]).map(\.isProblem) == [true])
    }

    @Test(arguments: [
        ("standard_response_max_bytes", "large_responses_total"),
        ("max_proposal_size", "large_proposals_total"),
        ("max_fsynctime", "fsync_threshold_exceed_count"),
    ])
    func `an event that sets no new maximum is a problem too`(maximum: String, count: String) {
        let past = [maximum: "900000", count: "1"]
        #expect(Self.severities(past) == [.info])
        #expect(Self.severities(past, then: [count: "2"]).map(\.isProblem) == [true])
    }

    @Test func `a new pause counts if it is longer than a tick, even after a longer one`() {
        let past = [
            "max_jvm_pause_time_ms": "9000", "cnt_jvm_pause_time_ms": "1",
            "sum_jvm_pause_time_ms": "9000",
        ]
        func severities(pause: Int) -> [Finding.Severity] {
            Self.severities(
                past,
                then: ["cnt_jvm_pause_time_ms": "2", "sum_jvm_pause_time_ms": "\(9000 + pause)"])
        }
        #expect(severities(pause: 2000) == [.info])
        #expect(severities(pause: 2001) == [.soon])
    }

    @Test func `a member that missed the first sample may just have been paused`() {
        let found = Self.severities(["max_jvm_pause_time_ms": "9000"]) { $0.before.values = nil }
        #expect(found == [.soon])
    }

    @Test func `a past stall of the disk counts only while no fsync ends despite writes`() {
        let past = ["max_fsynctime": "30000", "avg_fsynctime": "62", "sum_fsynctime": "31000"]
        #expect(Self.severities(past) == [.info])
        #expect(Self.severities(past, then: ["cnt_fsynctime": "501"]) == [.info])
        #expect(Self.severities(past) { $0.now.server["Zxid"] = "0x500000102" } == [.soon])
    }

    @Test func `uneven connections are no problem, and the advice evens them out`() {
        var facts = DoctorTests.healthy
        facts.members[0].now.server["Connections"] = "114"
        let findings = Diagnosis(facts, DoctorCheck.all).findings
        #expect(findings.map(\.severity) == [.info])
        #expect(findings.first?.advice.contains("aviary shed --percentage 65") == true)
    }

    @Test func `without a login, one member's report of the root replaces its ACL`() {
        func diagnosis(_ report: [String: String]) -> Diagnosis {
            var facts = DoctorTests.healthy
            facts.rootACL = nil
            facts.members[0].now.settings?["secureClientPort"] = "2281"
            facts.members[2].now.values?.merge(report) { $1 }
            return Diagnosis(facts, DoctorCheck.all)
        }
        let cases = [("0", "0", []), ("1", "0", ["open-root"]), ("0", "1", ["locked-out"])]
        for (open, locked, checks) in cases {
            let result = diagnosis(["root_open": open, "root_locked": locked])
            #expect(result.findings.map(\.check) == checks)
            #expect(result.skipped.isEmpty)
        }
        #expect(
            diagnosis([:]).skipped.flatMap(\.checks) == ["open-root", "open-to-all", "locked-out"])
    }

    @Test(arguments: [false, true])
    func `a locked root is a finding only without a superuser`(hasSuperuser: Bool) {
        var facts = DoctorTests.healthy
        facts.rootACL = nil
        facts.members[2].now.values?.merge(["root_open": "0", "root_locked": "1"]) { $1 }
        facts.members[0].now.settings?["hasSuperuser"] = "\(hasSuperuser)"

        let checks = DoctorCheck.all.filter { $0.name == "locked-out" }
        #expect(Diagnosis(facts, checks).findings.isEmpty == hasSuperuser)
    }
}
