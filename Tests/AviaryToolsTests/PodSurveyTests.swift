import AviaryWire
import TestSupport
import Testing
import Zab

@testable import AviaryTools

@Suite(.unit)
struct PodSurveyTests {
    private static let reaches: [Character: PodStatus.Reach] = [
        "x": .refuses, "-": .unnamed, "?": .unknown(cause: "does not answer"), "#": .encrypted,
    ]

    private static func list(_ count: Int) throws -> PodList {
        try PodList(lines: (0..<count).map { "\($0 + 1)=zk-\($0).zk.test:2888:3888;2181" })
    }

    /// - Parameters:
    ///   - pods: a letter for each pod, whose ids begin at 1. `s` serves, `t` serves and terminates,
    ///     `c` also has the claim, `l` runs without a leader, `e` also without data, `x` refuses
    ///     connections, `?` is unknown, `#` has only its TLS port open, and `-` has no name.
    ///   - lists: the length of each pod's list, if it is not the number of pods.
    private static func survey(
        _ pods: String, voters: Int? = nil, lists: [Int]? = nil,
        _ change: (Int, inout PodAgent.State) -> Void = { _, _ in }
    ) throws -> PodSurvey {
        let ids = Array(1...Int64(voters ?? pods.count))
        let statuses = pods.enumerated().map { ordinal, letter in
            var agent = PodAgent.State(revision: "new", podCount: lists?[ordinal] ?? pods.count)
            (agent.isStopping, agent.hasClaim) = ("tc".contains(letter), letter == "c")
            change(ordinal, &agent)
            let report = PodStatus.Report(
                role: "le".contains(letter) ? "looking" : "follower", empty: letter == "e",
                membership: .init(version: 1, members: ids, voters: ids), agent: agent)
            let status = reaches[letter].map { PodStatus(reach: $0) } ?? PodStatus(report: report)
            return (id(ordinal), status)
        }
        return PodSurvey(
            pods: try list(lists?[0] ?? pods.count),
            statuses: Dictionary(uniqueKeysWithValues: statuses))
    }

    private static func id(_ ordinal: Int) -> ServerID { ServerID(Int64(ordinal + 1)) }

    @Test(
        arguments: [
            ("t", 0, nil), ("sst", 2, nil), ("xst", 2, .needed(absent: [id(0)])),
            ("-st", 2, .needed(absent: [id(0)])), ("lst", 2, .needed(absent: [id(0)])),
            ("xtt", 2, .needed(absent: [id(0)])), ("-tt", 2, .needed(absent: [id(0)])),
            ("--t", 2, .needed(absent: [id(0), id(1)])),
            ("ttt", 0, nil), ("ttt", 2, .turn(of: id(0))), ("stc", 1, .turn(of: id(2))),
            ("ssl", 2, nil), ("xll", 2, .needed(absent: [id(0), id(1)])), ("xxl", 2, nil),
            ("sssst", 4, nil),
            ("sssxt", 4, nil), ("xstss", 2, nil),
            ("xxsst", 4, .needed(absent: [id(0), id(1)])),
            ("?st", 2, .needed(absent: [id(0)])), ("?ssst", 4, nil),
            ("?xl", 2, .needed(absent: [id(0), id(1)])),
        ] as [(String, Int, StopObstacle?)])
    func `a pod stops only if the ensemble can spare it`(
        pods: String, own: Int, expected: StopObstacle?
    ) throws {
        #expect(try Self.survey(pods).obstacle(toStopping: Self.id(own)) == expected)
    }

    @Test(arguments: ["ttt", "-tt", "xtt", "ltt", "--t"])
    func `no pod delays its stop in a teardown, or beside a new pod that cannot join`(pods: String)
        throws
    {
        #expect(try !Self.survey(pods).isWorthWaiting(Self.id(2)))
    }

    @Test(arguments: [("?tt", true), ("??t", true), ("??l", false), ("?sl", true)])
    func `a pod that serves waits as long as an unknown pod may stay`(pods: String, waits: Bool)
        throws
    {
        #expect(try Self.survey(pods).isWorthWaiting(Self.id(2)) == waits)
    }

    @Test(
        arguments: [("xst", true), ("lst", true), ("?st", false), ("#st", false), ("xel", false)])
    func `only a pod that serves deletes another, and only one that is known not to serve`(
        pods: String, deletes: Bool
    ) throws {
        let chosen = try Self.survey(pods).replaceable([Self.id(0)], by: Self.id(2))
        #expect(chosen == (deletes ? [Self.id(0)] : []))
    }

    @Test func `a waiting pod advises deleting only pods that are known not to serve`() throws {
        let survey = try Self.survey("?xsst")
        let text = try #require(survey.obstacle(toStopping: Self.id(4))).description(in: survey)
        #expect(text.contains("zk-0 (does not answer), zk-1 (refuses connections)"))
        #expect(text.contains(PodStatus.adviceOnUnknown))
        #expect(text.contains("If the template of zk-1 is broken"))
    }

    @Test(arguments: [
        ("Mode: follower\n", true, false), ("Mode: read-only\n", false, true),
        ("This ZooKeeper instance is not currently serving requests\n", false, true),
        ("", false, false), ("Mode: witness\n", false, false),
        ("srvr is not executed because it is not in the whitelist.\n", false, false),
    ])
    func `only a server's own words show whether it serves`(
        answer: String, serves: Bool, doesNotServe: Bool
    ) {
        let status = PodStatus(srvr: answer)
        #expect(status.isServing == serves)
        #expect(status.isKnownNotToServe == doesNotServe)
    }

    @Test(arguments: ["sss", "ssl", "sst", "lll", "xsl", "xxl", "xll", "xst", "sxs", "ssx", "ee-"])
    func `a step that is taken beside an unknown pod is also taken whatever its state`(pods: String)
        throws
    {
        func steps(_ pods: [Character]) throws -> Set<String> {
            let survey = try Self.survey(String(pods))
            let allowed = [
                "pass": survey.rolloutMayPass(Self.id(2)),
                "stop": survey.obstacle(toStopping: Self.id(2)) == nil,
                "restart": (try? survey.checkRollout(of: survey.ids)) != nil,
                "delete copies": (try? survey.checkCopies(of: survey.ids)) != nil,
            ]
            return Set(allowed.filter(\.value).keys)
        }
        for hidden in 0..<2 {
            func with(_ letter: Character) -> [Character] {
                pods.enumerated().map { $0.offset == hidden ? letter : $0.element }
            }
            for truth: Character in ["s", "l", "x"] {
                let extra = try steps(with("?")).subtracting(steps(with(truth)))
                #expect(extra.isEmpty, "\(String(with(truth)))")
            }
        }
    }

    @Test(arguments: [
        ("sss", 3, true), ("lxx", 3, false), ("xxx", 3, false), ("s", 1, false), ("s", 3, true),
        ("eex", 3, false), ("x", 1, false), ("ee-", 3, true), ("---", 3, true), ("ssx", 3, true),
        ("?", 1, false), ("ee?", 3, false), ("s??", 3, false), ("ss?", 3, true),
    ])
    func `pods without volumes are replaced only if no data is lost`(
        pods: String, count: Int, isAllowed: Bool
    ) throws {
        let (survey, listed) = (try Self.survey(pods), try Self.list(count).ids)
        #expect(((try? survey.checkCopies(of: listed)) != nil) == isAllowed)
    }

    @Test func `the only voter waits for the new pods' votes`() throws {
        let survey = try Self.survey("tss", voters: 1)
        #expect(
            survey.obstacle(toStopping: Self.id(0)) == .needed(absent: [Self.id(1), Self.id(2)]))
        #expect(survey.ids.filter(survey.shouldReconcile) == [Self.id(1)])
    }

    @Test(arguments: [("t?", true), ("tx", false), ("t-", false)])
    func `the only voter waits for a new pod that may serve`(pods: String, waits: Bool) throws {
        let obstacle = try Self.survey(pods, voters: 1).obstacle(toStopping: Self.id(0))
        #expect(obstacle == (waits ? .needed(absent: [Self.id(1)]) : nil))
    }

    @Test func `a scaled-away pod that the quorum needs waits until its vote is removed`() throws {
        let lists = [3, 3, 3, 5, 5]
        #expect(
            try Self.survey("ssx-t", lists: lists).obstacle(toStopping: Self.id(4))
                == .needed(absent: [Self.id(2), Self.id(3)]))
        let removed = try Self.survey("ssx-t", voters: 3, lists: lists)
        #expect(removed.obstacle(toStopping: Self.id(4)) == nil)
    }

    @Test func `a pod waits until the others have the same password`() throws {
        let survey = try Self.survey("sst") { $1.passwords = $0 == 0 ? .replaced : .old }
        #expect(survey.obstacle(toStopping: Self.id(2)) == .needed(absent: [Self.id(1)]))
    }

    @Test func `a force flag on another pod lets a terminating pod stop`() throws {
        let survey = try Self.survey("xst") { $1.isForced = $0 == 1 }
        #expect(survey.obstacle(toStopping: Self.id(2)) == nil)
    }

    @Test(arguments: [("st-", [1, 3, 3], [2]), ("ssst---", [3, 7, 7, 7, 7, 7, 7], [4, 5, 6])])
    func `force does not release a voter that is scaled away`(
        pods: String, lists: [Int], absent: [Int]
    ) throws {
        let survey = try Self.survey(pods, lists: lists) { $1.isForced = $0 == 0 }
        #expect(
            survey.obstacle(toStopping: Self.id(lists[0])) == .needed(absent: absent.map(Self.id)))
    }

    @Test func `a pod's stop is blocked when only three of five voters serve`() throws {
        let states = (0..<5).reduce([""]) { all, _ in all.flatMap { a in "stlx".map { a + [$0] } } }
        for pods in states {
            let survey = try Self.survey(pods)
            for own in survey.ids where survey[own].isStopping && survey.servingVoters.count == 3 {
                let absent = survey.ids.filter { !survey[$0].isServing }
                #expect(survey.obstacle(toStopping: own) == .needed(absent: absent), "\(pods)")
            }
        }
    }

    @Test(
        arguments: [
            ("xxl", 2, true), ("xll", 1, true), ("lxx", 0, false), ("ssl", 2, false),
            ("xsl", 2, false), ("lll", 2, false), ("--l", 2, true), ("??l", 2, false),
            ("?xl", 2, false), ("x#l", 2, false),
        ])
    func `a pod lets a rollout continue without a quorum only if no pod serves`(
        pods: String, own: Int, passes: Bool
    )
        throws
    {
        #expect(try Self.survey(pods).rolloutMayPass(Self.id(own)) == passes)
    }

    @Test func `a rollout that waits for unknown pods names them, unless it is forced`() throws {
        #expect(try Self.survey("?xl").unknownHoldingUpRollout(at: Self.id(2)) == [Self.id(0)])
        let forced = try Self.survey("?xl") { $1.isForced = true }
        #expect(forced.unknownHoldingUpRollout(at: Self.id(2)).isEmpty)
        #expect(forced.rolloutMayPass(Self.id(2)))
    }

    @Test(arguments: [("xss", true), ("?ss", false), ("?xsss", true), ("??sss", false)])
    func `an upgrade relies on replacing only pods that are known to be broken`(
        pods: String, isAllowed: Bool
    ) throws {
        let survey = try Self.survey(pods) { $1.replacesBrokenPods = true }
        #expect(((try? survey.checkRollout(of: survey.ids)) != nil) == isAllowed)
    }

    @Test func `an outage after a finished rollout makes no pod ready`() throws {
        #expect(try !Self.survey("xxl") { $1.isInRollout = false }.rolloutMayPass(Self.id(2)))
    }

    @Test(
        arguments: [
            ("sss", 3, true), ("ssx", 3, true), ("sxs", 3, false), ("xss", 3, false),
            ("xxl", 3, true), ("xssss", 5, true), ("xxsss", 5, false), ("sssxx", 5, true),
            ("xssss", 3, false), ("s", 3, true), ("xs", 2, true),
            ("???", 3, false), ("###", 3, false), ("?ss", 3, false), ("xs?", 3, false),
            ("ss?", 3, true), ("?xx", 3, true), ("?ssss", 5, true), ("---", 3, true),
        ])
    func `an upgrade is refused if it would restart a pod that the quorum needs`(
        pods: String, count: Int, isAllowed: Bool
    ) throws {
        let (survey, listed) = (try Self.survey(pods), try Self.list(count).ids)
        #expect(((try? survey.checkRollout(of: listed)) != nil) == isAllowed)
    }

    @Test(
        arguments: [
            ("sssss", 3, [5, 5, 3, 5, 5], true), ("sssss", 3, [5, 3, 3, 5, 5], false),
            ("ssssx", 3, [5, 5, 5, 5, 5], false), ("sss--", 5, [3, 3, 3, 5, 5], true),
            ("sss--", 5, [3, 3, 5, 5, 5], false), ("stt", 3, [1, 3, 3], true),
            ("ssstttt", 7, [3, 7, 7, 7, 7, 7, 7], false), ("sss", 3, [3, 3, 3], false),
            ("ssstc", 5, [3, 3, 3, 5, 5], false), ("sssss", 5, [3, 3, 3, 3, 3], false),
            ("sss??", 5, [3, 3, 3, 3, 3], false), ("sss-?", 5, [3, 3, 3, 3, 3], true),
            ("ss?t?", 5, [3, 3, 3, 5, 5], true), ("ssss?", 3, [5, 5, 5, 5, 5], false),
        ])
    func `the voters change only when a quorum has the new member list`(
        pods: String, voters: Int, lists: [Int], changes: Bool
    ) throws {
        let survey = try Self.survey(pods, voters: voters, lists: lists)
        #expect(survey.ids.filter(survey.shouldReconcile) == (changes ? [Self.id(0)] : []))
    }

    @Test(
        arguments: [
            ("----", nil, true), ("sss-", nil, true), ("xxx-", nil, false), ("sxs-", nil, false),
            ("sssx", nil, false), ("xxx-", 3, true), ("xxxx", 5, false), ("ssss", 3, false),
            ("----", 0, false), ("????", nil, false), ("????", 3, false), ("sss?", 3, false),
            ("?ss-", 3, true), ("?ss-", nil, false), ("###-", nil, true),
        ] as [(String, Int?, Bool)])
    func `a takeover needs a matching size`(pods: String, stated: Int?, isAllowed: Bool) throws {
        let (survey, list) = (try Self.survey(pods), try Self.list(3))
        let statuses = survey.ids.map { survey[$0] }
        #expect(((try? list.checkTakeover(of: statuses, statedCount: stated)) != nil) == isAllowed)
    }

    @Test(
        arguments: [("xxx-", nil, true), ("sssx", nil, false), ("xxx-", 5, false)]
            as [(String, Int?, Bool)])
    func `a takeover is tried again only if absent pods keep it from being counted`(
        pods: String, stated: Int?, isRetried: Bool
    ) throws {
        let (survey, list) = (try Self.survey(pods), try Self.list(3))
        let error = #expect(throws: (any Error).self) {
            try list.checkTakeover(of: survey.ids.map { survey[$0] }, statedCount: stated)
        }
        #expect((error is EnsembleRefusal) == isRetried)
    }

    @Test(arguments: [
        ("sss", false), ("s", false), ("sst", false), ("xll", true), ("ss?", true), ("---", true),
    ])
    func `every pod that does not serve is an absence`(pods: String, isAbsent: Bool) throws {
        #expect(try (Self.survey(pods).absence != nil) == isAbsent)
    }

    @Test(arguments: [("3.9.5-aviary-1.1.0", true), ("3.9.5-1a2b3c4d", false)])
    func `only an Aviary server is expected to have a report`(version: String, isAbsent: Bool)
        throws
    {
        let status = PodStatus(srvr: "Zookeeper version: \(version), built on\nMode: leader\n")
        let survey = PodSurvey(pods: try Self.list(1), statuses: [Self.id(0): status])
        #expect((survey.absence != nil) == isAbsent)
    }

    @Test func `enabling or disabling quorum TLS takes three steps, with none skipped`() throws {
        let rounds = try [
            "", "portUnification=true", "portUnification=true\nsslQuorum=true", "sslQuorum=true",
        ].map { try MemberLinks(ContainerVariables(["AVIARY_CONFIG": $0])) }
        for (before, after) in zip(rounds, rounds.dropFirst()) {
            #expect(after.steps(from: before) == nil)
            #expect(before.steps(from: after) == nil)
        }
        #expect(rounds[2].steps(from: rounds[0]) != nil)
        #expect(rounds[1].steps(from: rounds[3]) != nil)
    }

    @Test func `passwords that do not match the pod's users are not loaded`() {
        func passwords(own: String, all: String) -> [String: String]? {
            MemberPasswords(
                ContainerVariables([
                    "ZOO_QUORUM_LEARNER_USER": "a", "ZOO_QUORUM_LEARNER_PASSWORD": own,
                    "ZOO_QUORUM_SERVER_USERS": "a,b", "ZOO_QUORUM_SERVER_PASSWORDS": all,
                ]))?.accepted
        }
        #expect(passwords(own: "x", all: "x,y") == ["a": "x", "b": "y"])
        #expect(passwords(own: "y", all: "x,y") == nil)
        #expect(passwords(own: "x", all: "x") == nil)
    }
}
