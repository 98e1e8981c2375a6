import AviaryCore
import AviaryText
import AviaryWire
import TestSupport
import Testing
import Zab

@testable import AviaryDoctor

@Suite(.unit)
struct DoctorTests {
    /// A healthy ensemble of three.
    static var healthy: EnsembleFacts {
        let modes = ["follower", "leader", "follower"]
        var facts = EnsembleFacts(
            members: modes.enumerated().map { index, mode in
                var look = MemberSample()
                look.server = ServerSummary(
                    """
                    Zookeeper version: 3.9.5-293c895a8d966a3ecb92872be4a1daf87d725da2, built on x
                    Connections: 3
                    Zxid: 0x500000100
                    Mode: \(mode)
                    Node count: 5
                    """)
                look.values = [
                    "avg_fsynctime": "2.0", "cnt_fsynctime": "500", "sum_fsynctime": "1000",
                    "max_fsynctime": "12", "max_client_response_size": "900", "watch_count": "10",
                    "outstanding_requests": "0", "avg_latency": "0.4", "looking_count": "1",
                    "open_file_descriptor_count": "80", "max_file_descriptor_count": "4096",
                    "max_snapshottime": "40", "max_dbinittime": "30",
                    "approximate_data_size": "400",
                    "digest_mismatches_count": "4", "max_jvm_pause_time_ms": "0",
                    "uptime": "90000000",
                ]
                if mode == "leader" {
                    look.values?["synced_followers"] = "2"
                    look.values?["leader_uptime"] = "90000000"
                }
                look.settings = [
                    "serverId": "\(index + 1)", "tickTime": "2000", "initLimit": "10",
                    "syncLimit": "5", "maxClientCnxns": "60", "maxSessionTimeout": "40000",
                ]
                look.connections = []
                look.ephemerals = []
                look.dataBytes = 67_000_000
                look.logBytes = 67_000_000
                look.digests = ["80": "123"]
                var member = MemberFacts(
                    "zk\(index + 1):2181", reach: .answers, before: look, now: look)
                member.listedAs = ServerID(Int64(index + 1))
                member.clockOffset = 3
                return member
            }, seconds: 3)
        facts.configuration = EnsembleConfiguration(voters: [1, 2, 3].map { ServerID($0) })
        facts.rootACL = ACL.openToAll
        return facts
    }

    private static func findings(_ facts: EnsembleFacts) -> [Finding] {
        DoctorCheck.all.flatMap { $0.outcome(facts).findings }
    }

    private static func checks(_ change: (inout EnsembleFacts) -> Void) -> [String] {
        var facts = healthy
        change(&facts)
        return findings(facts).map(\.check)
    }

    @Test func `every check runs on a healthy ensemble and reports nothing`() {
        for check in DoctorCheck.all {
            let outcome = check.outcome(Self.healthy)
            #expect(outcome.remedy == nil, "\(check.name)")
            #expect(outcome.findings == [], "\(check.name)")
        }
    }

    @Test func `a backup is judged by its newest report`() {
        var facts = Self.healthy
        facts.members[0].now.values?["backup_lag_seconds"] = "500"
        facts.members[0].now.values?["backup_damaged_files"] = "1"
        #expect(Self.findings(facts).map(\.severity) == [.soon, .soon])
        facts.members[2].now.values?["backup_lag_seconds"] = "2"
        #expect(Self.findings(facts).map(\.severity) == [.info])
    }

    @Test func `a priority is suggested only if the leader is far from a quorum`() {
        var facts = Self.healthy
        for (index, time) in [0.04, 0, 0.002].enumerated() {
            facts.members[index].now.values?["leader_round_trip_seconds"] = "\(time)"
        }
        #expect(Self.findings(facts) == [])
        facts.members[2].now.values?["leader_round_trip_seconds"] = "0.041"
        #expect(Self.findings(facts).first?.advice.contains("leaderPriority=1:1,3:1") == true)
    }

    @Test func `check names are unique`() {
        #expect(Set(DoctorCheck.all.map(\.name)).count == DoctorCheck.all.count)
    }

    @Test func `down, hung, standalone and leaderless members are reported`() {
        #expect(Self.checks { $0.members[0].reach = .silent } == ["unreachable", "no-redundancy"])
        #expect(
            Self.checks { $0.members[0].reach = .refused("nothing listens there") } == [
                "unreachable", "no-redundancy",
            ])
        #expect(
            Self.checks { $0.members[0].now.server["Mode"] = "standalone" }.contains("split-brain"))
        #expect(
            Self.checks {
                $0.members[0].now.isWithoutQuorum = true
                $0.members[0].before.isWithoutQuorum = true
            }.contains("no-leader"))
        #expect(
            Self.checks { $0.members[1].now.values?["synced_followers"] = "1" } == ["no-redundancy"]
        )
    }

    @Test func `an election that may have lost writes is reported, even after a later one`() {
        var facts = Self.healthy
        facts.members[0].now.values?["possible_data_loss_after_zxid"] = "\(0x1_0000_0007)"
        let findings = Self.findings(facts)
        #expect(findings.map(\.check) == ["lost-writes"])
        #expect(findings.first?.problem.contains("after 0x100000007") == true)
    }

    @Test func `a second leader and its follower are not in sync`() {
        var facts = Self.healthy
        facts.members[0].now.values?["leader_id"] = "3"
        facts.members[2].now.server["Mode"] = "leader"
        #expect(facts.view?.members(.otherLeader) == [ServerID(1), ServerID(3)])
        #expect(facts.view?.leader == ServerID(2))
        #expect(facts.view?.split == "zk2:2181 and zk3:2181 each lead")
        #expect(facts.view?.spareVoters == -1)
    }

    @Test(
        arguments: [
            ("2", "0x400000007", "0x500000100", true), ("7", "0x500000100", "0x500000100", false),
            (nil, "0x5000000ff", "0x500000100", true), (nil, "0x400000007", "0x500000000", true),
            (nil, "0x400000007", "0x500000100", false), (nil, "0x600000001", "0x500000000", false),
        ] as [(String?, String, String, Bool)])
    func `a follower is in sync only if it names this leader, or else has its epoch`(
        named: String?, zxid: String, leading: String, isInSync: Bool
    ) {
        var facts = Self.healthy
        facts.members[0].now.values?["leader_id"] = named
        facts.members[0].now.server["Zxid"] = zxid
        facts.members[1].now.server["Zxid"] = leading
        facts.members[2].now.server["Zxid"] = leading
        #expect(facts.view?[ServerID(1)].state == (isInSync ? .inSync : .otherLeader))
        #expect(!Self.findings(facts).contains { $0.check == "split-brain" })
        for index in facts.members.indices {
            facts.members[index].before = facts.members[index].now
        }
        #expect(Self.findings(facts).contains { $0.check == "split-brain" } == !isInSync)
    }

    @Test(arguments: [true, false])
    func `a leader that answers at two addresses is one leader`(allowsConf: Bool) {
        var facts = Self.healthy
        if !allowsConf { facts.members[1].now.settings = nil }
        let sample = facts.members[1].now
        facts.members.insert(
            MemberFacts("localhost:2181", reach: .answers, before: sample, now: sample), at: 0)
        #expect(facts.view?.split == nil)
        #expect(facts.view?.members(.inSync).count == 3)
    }

    @Test func `members without a leader say what they wait for`() {
        var facts = Self.healthy
        for (index, text) in ["for 3", "for 3", "for a repair"].enumerated() {
            var sample = MemberSample()
            sample.take("This ZooKeeper instance is not currently serving requests\n", to: "srvr")
            sample.take("Waiting: \(text)\n", to: "wait")
            (facts.members[index].before, facts.members[index].now) = (sample, sample)
        }
        #expect(
            Self.findings(facts).map(\.advice) == [
                "zk1:2181, zk2:2181: for 3. zk3:2181: for a repair."
            ])
    }

    @Test func `a removed member that still follows does not count as a spare voter`() {
        #expect(
            Self.checks { $0.members[1].now.values?["synced_non_voting_followers"] = "1" } == [
                "no-redundancy"
            ])
    }

    @Test func `a voter whose weight makes it indispensable is named`() {
        var facts = Self.healthy
        let ids = [1, 2, 3].map { ServerID($0) }
        facts.configuration = EnsembleConfiguration(
            voters: ids, groups: [.init(id: 1, servers: ids)], weights: [ids[0]: 10])
        #expect(
            Self.findings(facts).map(\.problem) == [
                "With these groups and weights, the failure of server 1 loses quorum."
            ])
    }

    @Test(arguments: UInt64(1)...20)
    func `with groups and weights, spare voters equal the worst-case fault tolerance`(seed: UInt64)
    {
        var random = SeededRandom(seed: seed)
        let ids = (Int64(1)...7).map { ServerID($0) }
        let byGroup = Dictionary(grouping: ids) { _ in Int64.random(in: 1...3, using: &random) }
        let weights = ids.dropFirst().map { ($0, Int64.random(in: 0...3, using: &random)) }
        let configuration = EnsembleConfiguration(
            voters: ids, groups: byGroup.map { .init(id: $0, servers: $1) },
            weights: Dictionary(uniqueKeysWithValues: weights))
        let sets = (0..<128).map { mask in ids.filter { mask >> ($0.rawValue - 1) & 1 == 1 } }
        let lost = sets.filter { !configuration.verifier.isQuorum($0) }
        for up in sets {
            let statuses = ids.map { ($0, EnsembleView.Status(up.contains($0) ? .inSync : .down)) }
            let view = EnsembleView(
                configuration, statuses: Dictionary(uniqueKeysWithValues: statuses))
            let largest = lost.filter { $0.allSatisfy(up.contains) }.map(\.count).max() ?? 0
            #expect(view.spareVoters == up.count - largest - 1)
        }
    }

    @Test(arguments: [("0", []), ("5", ["elections"])] as [(String, [String])])
    func `planned elections raise no alarm`(losses: String, found: [String]) {
        #expect(
            Self.checks {
                $0.members[0].now.values?["looking_count"] = "7"
                $0.members[0].now.values?["leader_losses"] = losses
                $0.members[0].now.values?["uptime"] = "120000"
                $0.members[1].now.values?["leader_uptime"] = "1000"
            } == found)
    }

    @Test func `full and hung disks are reported`() {
        #expect(
            Self.checks { $0.members[0].now.server["Log"] = "not writable" } == [
                "no-redundancy", "stalled-writes",
            ])
        #expect(Self.checks { $0.doSessionsTimeOut = true } == ["stalled-writes"])
        #expect(Self.checks { $0.members[0].now.disk = (3, 100) } == ["disk-space"])
        #expect(Self.checks { $0.members[0].now.disk = (30, 100) } == [])
    }

    @Test func `an open root ACL is reported when clients use authentication or TLS`() {
        #expect(Self.checks { $0.isAuthenticated = true } == ["open-root"])
        #expect(
            Self.checks { $0.members[0].now.settings?["secureClientPort"] = "2281" } == [
                "open-root"
            ])
    }

    @Test(
        arguments: [
            ("2", .inSync, 1), ("1", .down, 0), (nil, .unknown, 0),
        ] as [(String?, EnsembleView.State, Int)])
    func `an unreached member's state is inferred from the leader's count, or else unknown`(
        syncedFollowers: String?, state: EnsembleView.State, spare: Int
    ) {
        var facts = Self.healthy
        facts.members.removeLast()
        facts.members[1].now.values?["synced_followers"] = syncedFollowers
        #expect(facts.view?[ServerID(3)].state == state)
        #expect(facts.view?.spareVoters == spare)
        let diagnosis = Diagnosis(facts, DoctorCheck.all)
        #expect(diagnosis.findings.contains { $0.check == "unreachable" } == (state == .down))
        #expect(diagnosis.unexamined.count == 1)
    }

    /// Server 1 is assumed, and server 3 was not found.
    @Test(
        arguments: [("2", .inSync), ("1", .unknown), ("0", .down), (nil, .inSync)]
            as [(String?, EnsembleView.State)])
    func `an assumed follower is in sync only as far as the leader's count allows`(
        syncedFollowers: String?, state: EnsembleView.State
    ) {
        var facts = Self.healthy
        facts.members.removeLast()
        facts.members[0].source = .assumed
        facts.members[1].now.values?["synced_followers"] = syncedFollowers
        #expect(facts.view?[ServerID(1)].state == state)
    }

    @Test func `a member's state is unknown if another server answers at its address`() {
        var facts = Self.healthy
        facts.members[2].now = facts.members[0].now
        facts.members[1].now.values = nil
        #expect(facts.view?[ServerID(3)].state == .unknown)
        #expect(
            Diagnosis(facts, DoctorCheck.all).unexamined.first?.problem
                == "Server 3 was not examined: zk3:2181 answers with another id.")
    }

    @Test func `a member that is down at an unlisted address is reported once`() {
        var facts = Self.healthy
        facts.members[2] = MemberFacts(
            "zk3:2183", reach: .refused("refuses connections"), before: .init(), now: .init())
        facts.members[1].now.values?["synced_followers"] = "1"
        #expect(
            Diagnosis(facts, DoctorCheck.all).unexamined.map(\.problem) == [
                "zk3:2183 was not examined: it refuses connections."
            ])
    }

    @Test func `a member with a shorter whitelist is only partly examined`() {
        var facts = Self.healthy
        #expect(Diagnosis(facts, DoctorCheck.all).unexamined == [])
        facts.members[0].now.values = nil
        #expect(
            Diagnosis(facts, DoctorCheck.all).unexamined.map(\.problem) == [
                "zk1:2181 did not answer mntr."
            ])
    }

    @Test func `a wrong myid, differing settings, clock skew and bad host names are reported`() {
        let taken = Self.checks { $0.members[0].now.settings?["serverId"] = "2" }
        #expect(taken.contains("wrong-myid"))
        #expect(
            Self.checks { $0.members[0].now.settings?["tickTime"] = "3000" } == ["settings-differ"])
        #expect(Self.checks { $0.members[2].clockOffset = -4200 } == ["clocks"])
        #expect(
            Self.checks {
                $0.wrongNames = [(ServerID(2), "zk2", "is 127.0.1.1 here")]
            } == ["names"])
    }

    @Test func `disk problems, lag, digest mismatches and zxid exhaustion are reported`() {
        #expect(
            Self.checks {
                $0.members[0].now.values?["cnt_fsynctime"] = "600"
                $0.members[0].now.values?["sum_fsynctime"] = "15000"
            } == ["slow-disk"])
        #expect(Self.checks { $0.members[0].now.logBytes = 48_000_000_000 } == ["old-files"])
        #expect(
            Self.checks { $0.members[0].now.values?["max_snapshottime"] = "14000" } == [
                "slow-start"
            ])
        #expect(
            Self.checks {
                $0.members[1].before.server["Zxid"] = "0x500100000"
                $0.members[1].now.server["Zxid"] = "0x500100000"
            } == ["behind", "behind"])
        #expect(Self.checks { $0.members[2].now.digests = ["80": "124"] } == ["trees-differ"])
        #expect(
            Self.checks { $0.members[2].now.values?["digest_mismatches_count"] = "5" } == [
                "trees-differ"
            ])
        #expect(
            Self.checks { facts in
                for index in facts.members.indices {
                    facts.members[index].before.server["Zxid"] = "0x5f0000000"
                    facts.members[index].now.server["Zxid"] = "0x5f0010000"
                }
            } == ["zxids"])
    }

    @Test func `transient digest mismatches, write bursts and rolling restarts are not reported`() {
        // A tree that was still being read.
        #expect(
            Self.checks { facts in
                for index in facts.members.indices {
                    facts.members[index].now.digests = ["80": "\(index)", "100": "5"]
                }
            } == [])
        // A burst of writes while most numbers are left.
        #expect(
            Self.checks { facts in
                for index in facts.members.indices {
                    facts.members[index].now.server["Zxid"] = "0x500010000"
                }
            } == [])
        // As after a restart of all in turn.
        #expect(
            Self.checks {
                $0.members[0].now.values?["looking_count"] = "3"
                $0.members[0].now.values?["uptime"] = "600000"
                $0.members[1].now.values?["leader_uptime"] = "100000"
            } == [])
    }

    @Test func `frequent elections are reported even if only a follower counted them`() {
        let problems = Self.findings(
            {
                var facts = Self.healthy
                facts.members[0].now.values?["looking_count"] = "6"
                facts.members[0].now.values?["uptime"] = "600000"
                facts.members[1].now.values?["leader_uptime"] = "100000"
                return facts
            }()
        ).map(\.problem)
        #expect(problems == ["There have been 6 elections within 10 minutes."])
    }

    @Test func `member lists are compared by membership, not by host name`() throws {
        func list(_ hosts: String...) throws -> EnsembleConfiguration {
            try EnsembleConfiguration(
                lines: hosts.enumerated().map {
                    Substring("server.\($0.offset + 1)=\($0.element):1:2")
                })
        }
        var facts = Self.healthy
        facts.members[0].now.memberList = try list("0.0.0.0", "zk2", "zk3")
        facts.members[1].now.memberList = try list("zk1", "0.0.0.0", "zk3")
        facts.members[2].now.memberList = try list("zk1", "zk2", "0.0.0.0")
        #expect(Self.findings(facts) == [])
        facts.members[2].now.memberList = try list("zk1", "zk2", "0.0.0.0", "zk4")
        #expect(
            Self.findings(facts).map(\.problem) == [
                "zk3:2181 has another list of members than zk1:2181."
            ])
    }

    @Test func `an unresponsive voter is unknown even if the leader counts it as synced`() {
        var facts = Self.healthy
        facts.members.removeLast()
        #expect(facts.view?.spareVoters == 1)
        facts.unresponsive = [ServerID(3)]
        #expect(facts.view?[ServerID(3)].state == .unknown)
        #expect(facts.view?.spareVoters == 0)
    }

    @Test func `a removed server is reported as a non-member, not as down`() {
        var facts = Self.healthy
        facts.members.append(
            MemberFacts("zk4:2181", reach: .refused("refuses"), before: .init(), now: .init()))
        #expect(Self.findings(facts).map(\.problem) == ["zk4:2181 is not a member."])
    }

    @Test func `a joining server's election attempts are not reported as elections`() {
        #expect(
            Self.checks {
                $0.members[0].now.values?["looking_count"] = "17"
                $0.members[0].now.values?["uptime"] = "60000"
                $0.members[1].now.values?["leader_uptime"] = "100000"
            } == [])
    }

    @Test func `outdated revocation lists, low memory and unfinished changes are reported`() {
        #expect(
            Self.checks {
                $0.members[0].now.values?["tls_crl_bytes"] = "500"
                $0.members[1].now.values?["tls_crl_bytes"] = "540"
                $0.members[2].now.values?["tls_crl_bytes"] = "537"
            } == ["revocations"])
        #expect(
            Self.checks {
                $0.members[0].now.values?["memory_used_bytes"] = "70"
                $0.members[0].now.values?["memory_limit_bytes"] = "100"
            } == ["memory"])
        #expect(Self.checks { $0.unfinishedChange = "transfer" } == ["unfinished-change"])
    }

    @Test(
        arguments: [(79, 100, nil), (80, 100, .soon), (100, 100, .serious), (100, 0, nil)]
            as [(Int, Int, Finding.Severity?)])
    func `a full tree is reported once, with the member whose limit binds`(
        used: Int, limit: Int, severity: Finding.Severity?
    ) {
        var facts = Self.healthy
        for index in facts.members.indices {
            facts.members[index].now.values?["memory_tree_bytes"] = "\(used << 20)"
            facts.members[index].now.values?["memory_tree_limit_bytes"] = "\(limit << 20)"
        }
        facts.members[1].now.values?["memory_tree_limit_server_id"] = "3"
        let findings = Self.findings(facts)
        #expect(findings.map(\.severity) == severity.map { [$0] } ?? [])
        #expect(findings.allSatisfy { $0.problem.contains("server 3 (zk3:2181)") })
    }

    @Test func `on a read-only member, neither the disks nor the whitelist are blamed`() {
        var facts = Self.healthy
        facts.members.removeLast(2)
        facts.members[0].now.server["Mode"] = "read-only"
        facts.members[0].before = facts.members[0].now
        facts.members[0].clockOffset = nil
        facts.configuration = nil
        facts.doSessionsTimeOut = true
        let diagnosis = Diagnosis(facts, DoctorCheck.all)
        #expect(diagnosis.findings.contains { $0.check == "no-leader" })
        #expect(!diagnosis.findings.contains { $0.check == "stalled-writes" })
        #expect(diagnosis.skipped.map(\.remedy) == ["restore quorum first"])
    }

    @Test func `the advice does not replace good trees by a leader's wrong one`() throws {
        var facts = Self.healthy
        let leader = try #require(facts.members.firstIndex { $0.now.mode == .leader })
        facts.members[leader].now.digests = ["80": "124"]
        let advice = Self.findings(facts).map(\.advice)
        #expect(advice.map { $0.contains("set no data aside") } == [true, true])
    }

    @Test func `the advice for a large answer covers a multiRead`() {
        var facts = Self.healthy
        facts.members[0].now.values?["max_client_response_size"] = "20000000"
        #expect(Self.findings(facts).map { $0.advice.contains("multiRead") } == [true])
    }

    @Test func `one whitelist hint names all missing commands, except those that timed out`() {
        var facts = Self.healthy
        for index in facts.members.indices {
            facts.members[index].now.values = nil
            facts.members[index].now.connections = nil
            facts.members[index].now.digests = nil
            facts.members[index].now.failedWords = ["hash"]
        }
        #expect(
            Diagnosis(facts, DoctorCheck.all).skipped.map(\.remedy) == [
                "add mntr,cons to 4lw.commands.whitelist",
                "try again, since the server timed out or was in an election",
            ])
    }

    @Test func `a check that lacks data is skipped with a remedy`() {
        func need(_ name: String, _ change: (inout EnsembleFacts) -> Void) -> String? {
            var facts = Self.healthy
            change(&facts)
            return DoctorCheck.all.first { $0.name == name }?.outcome(facts).remedy
        }
        func withoutValues(_ facts: inout EnsembleFacts) {
            for index in facts.members.indices { facts.members[index].now.values = nil }
        }
        #expect(need("elections", withoutValues) == "add mntr to 4lw.commands.whitelist")
        #expect(need("slow-start", withoutValues) == "add mntr to 4lw.commands.whitelist")
        #expect(
            need("slow-start") { facts in
                for index in facts.members.indices { facts.members[index].now.settings = nil }
            } == "add conf to 4lw.commands.whitelist")
        #expect(need("no-redundancy", withoutValues) == nil)
        #expect(
            need("no-redundancy") {
                withoutValues(&$0)
                $0.members = [$0.members[1]]
            } == "add mntr to 4lw.commands.whitelist")
        #expect(
            need("behind") { $0.members = [$0.members[0]] } == "add the other members to --server")
        #expect(
            need("pauses") { facts in
                for index in facts.members.indices { facts.members[index].now = MemberSample() }
            } == "restore quorum first")
    }

    @Test func `values close to a limit are reported`() {
        let cases = [
            ("max_client_response_size", "1000000", "large-answers"),
            ("max_proposal_size", "990000", "large-requests"),
            ("max_jvm_pause_time_ms", "6100", "pauses"), ("watch_count", "1900000", "watches"),
            ("open_file_descriptor_count", "3900", "descriptors"),
        ]
        for (key, value, check) in cases {
            #expect(Self.checks { $0.members[0].now.values?[key] = value } == [check])
        }
        #expect(
            Self.checks {
                $0.members[0].now.ephemerals = [("0x1", 3000, 273_000)]
            } == ["endless-session"])
        let line = Substring(" /10.0.0.7:5[1](queued=0,recved=9,sent=9,sid=0x1,lop=PING,est=1000)")
        let connection = ConnectionLine(line)
        #expect(connection?.address == "10.0.0.7")
        #expect(connection?.session == "0x1")
        #expect(connection?.establishedAt == 1000)
        #expect(
            Self.checks {
                $0.members[0].now.connections = (0..<58).compactMap { _ in connection }
            } == ["connection-limit"])
    }

    @Test func `data-losing releases, expiring certificates and open admin ports are reported`() {
        #expect(
            Self.checks { facts in
                for index in facts.members.indices {
                    facts.members[index].now.server["Zookeeper version"] = "3.9.3-x, built on y"
                }
            } == ["versions", "versions", "versions"])
        #expect(Self.checks { $0.members[0].certificateDaysLeft = 12 } == ["certificates"])
        #expect(Self.checks { $0.members[0].isAdminOpen = true } == ["open-to-all"])
    }
}
