import TestSupport
import Testing

@testable import AviaryDoctor

/// Checks of values that Apache's servers do not report.
@Suite(.unit)
struct ReleaseDifferenceTests {
    private static func diagnosis(_ check: String, _ change: (inout [MemberFacts]) -> Void)
        -> Diagnosis
    {
        var facts = DoctorTests.healthy
        change(&facts.members)
        return Diagnosis(facts, DoctorCheck.all.filter { $0.name == check })
    }

    @Test(arguments: DoctorCheck.all.flatMap(\.requiredValues))
    func `an Aviary member that lacks a value is unknown, and hides no other member's problem`(
        key: String
    ) {
        var facts = DoctorTests.healthy
        for index in [0, 1] {
            facts.members[index].now.server["Zookeeper version"] = "3.9.5-aviary-1.0.0, built on x"
            for required in DoctorCheck.all.flatMap(\.requiredValues) {
                facts.members[index].now.values?[required] = "0"
            }
            facts.members[index].now.values?["snapshot_failed"] = "\(index)"
        }
        facts.members[0].now.values?[key] = nil

        let checks = DoctorCheck.all.filter {
            $0.name == "snapshots" || $0.requiredValues.contains(key)
        }
        let diagnosis = Diagnosis(facts, checks)
        #expect(diagnosis.findings.map { $0.problem.hasPrefix("zk2:2181") } == [true])
        #expect(
            diagnosis.unexamined.map(\.problem) == [
                "zk1:2181 was only partly examined: its mntr lacks \(key)."
            ])
        #expect(Diagnosis(facts, DoctorCheck.all.filter { $0.name == "zxids" }).unexamined == [])
    }

    @Test func `a failed snapshot is not a disk problem that blocks a change of members`() {
        var sample = MemberSample()
        sample.values = ["snapshot_failed": "1"]
        #expect(sample.diskProblem == nil)
    }

    @Test func `sizes are judged by a raised jute.maxbuffer, and otherwise by the default`() {
        func severities(size: Int, limit: Int?) -> [Finding.Severity] {
            ["large-answers", "large-requests"].flatMap { check in
                Self.diagnosis(check) { members in
                    members[1].now.values?["max_client_response_size"] = "\(size)"
                    members[1].now.values?["max_proposal_size"] = "\(size)"
                    members[1].now.values?["jute_maxbuffer_bytes"] = limit.map { "\($0)" }
                }.findings.map(\.severity)
            }
        }
        #expect(severities(size: 3_200_000, limit: 4_000_000) == [.remark])
        #expect(severities(size: 3_200_001, limit: 4_000_000) == [.soon, .soon])
        #expect(severities(size: 900_000, limit: nil) == [.soon, .soon])
        #expect(severities(size: 90_000, limit: 100_000) == [])
    }
}
