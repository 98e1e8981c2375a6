import AviaryWire
import TestSupport
import Testing
import Zab

@testable import AviaryTools

@Suite(.unit)
struct PodClientPortsTests {
    private static func list(_ count: Int = 3, port: String) throws -> PodList {
        try PodList(lines: (0..<count).map { "\($0 + 1)=zk-\($0).zk.test:2888:3888\(port)" })
    }

    /// - Parameter pods: a letter for each pod. `o` offers the port, `c` does not, `t` does not and
    ///   terminates, `e` runs an earlier release, and `x` is down.
    private static func survey(_ pods: String, port: String, named: [Int64]) throws -> PodSurvey {
        let list = try list(port: port)
        let statuses = pods.map { letter in
            var agent = PodAgent.State(revision: "new", podCount: pods.count)
            agent.offersClientPort = letter == "e" ? nil : letter == "o"
            agent.isStopping = letter == "t"
            let members = PodStatus.MemberList(
                version: 1, members: [1, 2, 3], voters: [1, 2, 3], withClientPort: named)
            let report = PodStatus.Report(role: "follower", membership: members, agent: agent)
            return letter == "x" ? PodStatus(reach: .refuses) : PodStatus(report: report)
        }
        return PodSurvey(
            pods: list, statuses: Dictionary(uniqueKeysWithValues: zip(list.ids, statuses)))
    }

    @Test(arguments: ["ccc", "ecc", "cco", "cct", "ccx"])
    func `the lines lose the port only once every pod can do without it`(pods: String) throws {
        let survey = try Self.survey(pods, port: "", named: [1, 2, 3])
        #expect(
            survey.ids.filter(survey.shouldChangeClientPorts)
                == (pods == "ccc" ? [ServerID(1)] : []))
    }

    @Test(arguments: ["ooo", "coo", "eoo", "oox"])
    func `the lines gain the port only once every pod has it open`(pods: String) throws {
        let survey = try Self.survey(pods, port: ";2181", named: [3])
        #expect(survey.isDueToChangeClientPorts == (pods == "ooo"))
    }

    @Test func `lines that agree with the list stay`() throws {
        #expect(try !Self.survey("ccc", port: "", named: []).hasOutdatedClientPorts)
        #expect(try !Self.survey("ooo", port: ";2181", named: [1, 2, 3]).hasOutdatedClientPorts)
    }

    @Test func `a change of voters leaves the lines of present members alone`() throws {
        let current = EnsembleConfiguration(members: try Self.list(2, port: "").members)
        let target = try Self.list(port: ";2181").members(joining: current)
        #expect(target.map(\.clientAddress?.port) == [nil, nil, 2181])
    }
}
