import AviaryText
import AviaryWire
import Zab

/// Checks of member availability, leadership, and agreement on the membership.
extension DoctorCheck {
    static let membership = [
        unreachable, leaderless, splitBrain, noRedundancy, wrongNumber, names, differentSettings,
        clocks,
        elections, unfinishedChange, lostWrites, keeperExtensions, distantLeader,
    ]

    private static let unreachable = DoctorCheck("unreachable", comparesMembers: true) { facts in
        var found: [(Finding.Severity, problem: String, advice: String)] = []
        for member in facts.members {
            if facts.isOutsider(member) {
                found.append(
                    (
                        .note, "\(member.name) is not a member.",
                        "If it was removed, stop it, and take its address out of --server, servers.txt and the "
                            + "clients' connect strings."
                    ))
                continue
            }
            guard let problem = member.reach.problem else { continue }
            let advice =
                switch member.reach {
                case .silent: "Check that machine for swapping, a hung disk or a stopped process."
                case .closed:
                    "Look for a client on this machine that holds too many connections."
                        + (facts.isAuthenticated ? "" : " A TLS port needs --ca and --cert.")
                case .unreadable: "Correct the address; a TLS port needs --ca and --cert."
                case .refused, .unreachable, .answers: "Start its server, or correct the address."
                }
            found.append((.serious, "\(member.name) \(problem).", advice))
        }

        // The leader may be unknown, or still count a member that has only just become unreachable.
        let isMissedByLeader = facts.leader?.now.syncedVotingFollowers.map {
            $0 + 1 < facts.voterCount
        }
        for id in facts.missingMembers {
            let outOfSync = "is not in sync with the leader"
            let unreachable = "cannot be reached on its election port"
            // A guessed port may be closed on a healthy member too, so the election port says more.
            let problem =
                if !facts.down.contains(id) {
                    outOfSync + (facts.failedGuesses[id].map { ", and \($0)" } ?? "")
                } else if isMissedByLeader == true {
                    "\(outOfSync), and \(unreachable)"
                } else {
                    unreachable
                }
            found.append((.serious, "Server \(id) \(problem).", "Start it, or see its log."))
        }
        return .all(found)
    }

    private static let leaderless = DoctorCheck("no-leader") { facts in
        // A member that has left the quorum because of its disk is reported by `stalled-writes`
        // instead.
        let members = facts.members
            .filter { $0.now.isLeaderless && $0.before.isLeaderless && $0.now.isLogWritable }
        if members.isEmpty { return .nothing }
        let names = members.map(\.name)
        let (list, verb) = (names.joined(separator: ", "), names.count == 1 ? "runs" : "run")
        return .all([
            (
                .serious,
                "\(list) \(verb), but \(names.count == 1 ? "has" : "have") no quorum.",
                members.contains { $0.now.value("tls_certificate_days_left") ?? 0 < 0 }
                    ? "Renew the expired certificates first: members refuse them, and reconnect once they are replaced."
                    : explanations(of: members) ?? adviceWithoutExplanation
            )
        ])
    }

    /// The distinct wait reasons that the members report; nil if no member reports a reason.
    private static func explanations(of members: [MemberFacts]) -> String? {
        let texts = members.compactMap(\.now.waiting)
        let sentences = texts.indices.filter { texts.firstIndex(of: texts[$0]) == $0 }.map {
            index in
            let names = members.filter { $0.now.waiting == texts[index] }.map(\.name)
            return "\(names.joined(separator: ", ")): \(texts[index])."
        }
        return sentences.isEmpty ? nil : sentences.joined(separator: " ")
    }

    private static let adviceWithoutExplanation =
        "A quorum of voters must run and reach each other on the election port. Check their logs, "
        + "myid files and host names: aviary config check finds a member that listens only on loopback. "
        + "Aviary's /readyz says whether its disk or data is the cause. "
        + "After a restore or a lost disk, see \"A member that does not join\" in operate.md. "
        + "If a majority is lost for good, see aviary data recover-quorum --help."

    private static let splitBrain = DoctorCheck("split-brain", comparesMembers: true) { facts in
        let alone = facts.serving.filter { $0.now.mode == .standalone }.map(\.name)
        let leaders = facts.members.distinctLeaders.map(\.name)
        let advice = EnsembleView.splitRemedy
        let isSplit = !alone.isEmpty && facts.serving.count > 1 || leaders.count > 1
        guard isSplit else {
            // Require the split in both samples: during an election, a single sample may show
            // followers of both the old leader and the new one.
            guard let split = facts.view?.split, facts.earlier.view?.split == split else {
                return .nothing
            }
            return .all([
                (
                    .serious, "The ensemble is split, as \(split): clients see different trees.",
                    advice
                )
            ])
        }
        let names = (alone + (leaders.count > 1 || !alone.isEmpty ? leaders : []))
            .joined(separator: " and ")
        return .all([(.serious, "\(names) each serve alone: clients see different trees.", advice)])
    }

    private static let lostWrites = ofValues("lost-writes") { member, _ in
        guard let last = member.now.values?["possible_data_loss_after_zxid"].flatMap({ Int64($0) })
        else { return nil }
        return (
            .serious,
            "\(member.name) was elected while a quorum of the voters had missing or incomplete data: any "
                + "acknowledged writes after \(Zxid(last)) are lost.",
            "Its log names those voters. If their old data still exists, or a later backup does, see \"A report of "
                + "possible data loss\" in operate.md. To clear this finding, restart this server, or call its /commands/stat_reset as an administrator."
        )
    }

    private static let keeperExtensions = DoctorCheck("keeper-extensions") { facts in
        let own = facts.serving.filter {
            $0.now.version?.isAviary == true && $0.now.mode != .standalone
        }
        if own.isEmpty { return .nothing }
        if own.allSatisfy({ $0.now.values == nil }) { return .lacking("mntr") }
        // A member with the key off names itself. If all do, the operator has chosen that.
        let waiting = own.filter { $0.now.extensionBlocker != nil }
        if waiting.allSatisfy({ $0.now.extensionBlocker == $0.id }) { return .nothing }
        let foreign = facts.serving.filter { $0.now.version?.isAviary == false }.compactMap(\.id)
        let ids = Set(waiting.compactMap(\.now.extensionBlocker) + foreign).sorted()
        let names = ids.map { "server \($0)" }.joined(separator: " and ")
        return .all([
            (
                .info, "ClickHouse Keeper's extensions are off because of \(names).",
                "To get them, run Aviary on every member, without keeperExtensions=false, "
                    + "and let each connect once."
            )
        ])
    }

    private static let noRedundancy = DoctorCheck("no-redundancy") { facts in
        let voters = facts.voterCount
        if facts.configuration?.voters.count == 1, facts.leader != nil {
            return .all([
                (
                    .note, "The ensemble has one voter, and tolerates no failure.",
                    "Add two with aviary ensemble add."
                )
            ])
        }
        guard let leader = facts.leader, voters > 1 else {
            let isHidden = facts.serving.contains { $0.now.mode == .follower }
            return isHidden ? .missing("add the leader to --server") : .nothing
        }
        if let view = facts.view, !view.configuration.groups.isEmpty {
            return noRedundancy(withGroups: view)
        }
        let seen = facts.view.flatMap { view -> Int? in
            let states = view.configuration.voters.map { view[$0].state }
            return states.contains(.unknown) ? nil : states.count { $0 == .inSync }
        }
        let counted = leader.now.syncedVotingFollowers.map { $0 + 1 }
        guard let inSync = [seen, counted].compactMap(\.self).min() else { return .lacking("mntr") }
        if inSync <= voters / 2 + 1 && voters > 2 {
            return .all([
                (
                    .serious,
                    "\(inSync) of \(voters) voters are in sync: the next failure loses quorum.",
                    "Bring the missing ones back before any other work."
                )
            ])
        }
        guard voters.isMultiple(of: 2) else { return .nothing }
        return .all([
            (
                .note, "\(voters) voters tolerate no more failures than \(voters - 1).",
                "Add a voter, or make one an observer."
            )
        ])
    }

    private static func noRedundancy(withGroups view: EnsembleView) -> Result {
        if view.spareVoters > 0 { return .nothing }
        let states = view.configuration.voters.map { view[$0].state }
        if states.contains(.unknown) { return .missing("add the other members to --server") }
        let ids = view.indispensableVoters.map(\.description).joined(separator: " or ")
        let problem =
            view.spareVoters < 0
            ? "With these groups and weights, the voters in sync are not a quorum."
            : "With these groups and weights, the failure of server \(ids) loses quorum."
        if states.allSatisfy({ $0 == .inSync }) {
            return .all([
                (.soon, problem, "Change the weights or add voters, so that any one may fail.")
            ])
        }
        return .all([(.serious, problem, "Bring the missing voters back before any other work.")])
    }

    private static let unfinishedChange = DoctorCheck("unfinished-change") { facts in
        guard let command = facts.unfinishedChange else { return .nothing }
        return .all([
            (
                .soon, "A membership change has not finished: \(command).",
                "Unless that command of aviary ensemble is still running, run it again."
            )
        ])
    }

    private static let wrongNumber = DoctorCheck("wrong-myid") { facts in
        let known = facts.members.compactMap { member in
            // Two servers with the same id may keep displacing each other, so that only one serves
            // at a time.
            (member.now.setting("serverId") ?? member.before.setting("serverId"))
                .map { (member, $0) }
        }
        if known.isEmpty { return .lacking("conf") }
        if facts.configuration == nil, known.allSatisfy({ $0.0.now.memberList == nil }) {
            return .nothing
        }
        let advice = "Correct the file myid in its dataDir, and restart it."
        var found: [(Finding.Severity, problem: String, advice: String)] = []
        var named: Set<Int> = []
        for (member, id) in known {
            let others = known.filter { $0.0.name != member.name && $0.1 == id }.map(\.0.name)
            if let listed = member.listedAs, listed.rawValue != Int64(id) {
                let same = others.isEmpty ? "" : ", as \(others.joined(separator: " and ")) does"
                found.append(
                    (
                        .serious,
                        "\(member.name) is server.\(listed) in the list, and says it is \(id)\(same).",
                        advice
                    ))
            } else if member.listedAs == nil, let other = others.first, named.insert(id).inserted {
                found.append(
                    (
                        .serious, "\(member.name) says it is server \(id), and so does \(other).",
                        advice
                    ))
            }
        }
        return .all(found)
    }

    private static let names = DoctorCheck("names") { facts in
        guard let wrongNames = facts.wrongNames else {
            return .missing("run aviary doctor, which resolves names")
        }
        return .all(
            wrongNames.map { wrong in
                (
                    .soon,
                    "server.\(wrong.member) is called \(wrong.host), which \(wrong.problem).",
                    "Correct DNS or /etc/hosts on all members."
                )
            })
    }

    private static let differentSettings = DoctorCheck("settings-differ", comparesMembers: true) {
        facts in
        let known = facts.serving.filter { $0.now.settings != nil }
        guard known.count > 1 else {
            return known.isEmpty ? .lacking("conf") : .nothing
        }
        var found: [(Finding.Severity, problem: String, advice: String)] = []
        for key in ["tickTime", "initLimit", "syncLimit", "maxSessionTimeout"] {
            let values = known.compactMap { member in
                member.now.settings?[key].map { (member.name, $0) }
            }
            guard Set(values.map(\.1)).count > 1 else { continue }
            let list = values.map { "\($0.1) on \($0.0)" }.joined(separator: ", ")
            found.append(
                (
                    .soon, "\(key) differs: \(list).",
                    "Write the same in each zoo.cfg, and restart in turn."
                ))
        }
        if let (names, reference) = otherLists(known) {
            found.append(
                (
                    .serious,
                    "\(names) \(names.contains(",") ? "have" : "has") another list of members than "
                        + "\(reference).",
                    facts.members.distinctLeaders.count > 1
                        ? "They have different leaders, so first choose the tree to keep: see split-brain."
                        : "Copy the list of the majority to the others, and restart them."
                ))
        }
        return .all(found)
    }

    /// The members whose member list differs from the most common list, and a member that has the
    /// most common list. Host names are not compared: a member often lists itself as 0.0.0.0.
    private static func otherLists(_ members: [MemberFacts]) -> (names: String, reference: String)?
    {
        let lists = members.compactMap { member in
            member.now.memberList.map { (name: member.name, list: $0) }
        }
        let alike = lists.map { one in
            lists.filter {
                $0.list.version == one.list.version && $0.list.hasSameVotes(as: one.list)
            }.map { $0.name }
        }
        guard let majority = alike.max(by: { $0.count < $1.count }), majority.count < lists.count
        else {
            return nil
        }
        let others = lists.map { $0.name }.filter { !majority.contains($0) }
        return (others.joined(separator: ", "), majority[0])
    }

    private static let maximumClockOffset: Int64 = 500

    private static let clocks = DoctorCheck("clocks") { facts in
        let known = facts.members.compactMap { member in
            member.clockOffset.map { (member.name, $0) }
        }
        if known.isEmpty { return .lacking("cons") }
        return .all(
            known.filter { abs($0.1) > maximumClockOffset }.map { name, offset in
                (
                    .soon,
                    "\(name)'s clock is \(abs(offset)) ms \(offset < 0 ? "behind" : "ahead").",
                    "Run chrony. Nodes with a time to live, and times in Stat, follow the leader's clock."
                )
            })
    }

    private static let elections = DoctorCheck("elections") { facts in
        let advice =
            "Check the last leaders for slow fsyncs, pauses and packet loss. Raise leaderTimeout "
            + "(Apache: syncLimit) only after that."
        let newest = { (looks: [MemberSample]) in looks.compactMap { $0.zxid?.epoch }.max() }
        if let new = newest(facts.members.map(\.now)),
            let old = newest(facts.members.map(\.before)),
            new > old, facts.serving.contains(where: { $0.growth("leader_losses") ?? 1 > 0 })
        {
            return .all([
                (.soon, "The ensemble elected a leader during this examination.", advice)
            ])
        }
        let known = facts.serving.filter { $0.now.value("looking_count") != nil }
        if known.isEmpty { return .lacking("mntr") }
        // A rolling restart can cause one election for each member.
        let expected = Double(max(3, facts.voterCount))
        // `looking_count` also grows while a server waits to be added, so check the epoch too,
        // which only elections raise.
        if let epoch = newest(facts.members.map(\.now)), Double(epoch) <= expected {
            return .nothing
        }
        let tenure = facts.leader?.now.value("leader_uptime") ?? 0
        let often = known.compactMap { member -> (count: Double, minutes: Double)? in
            guard let count = member.now.unplannedElections, count > expected,
                let uptime = member.now.value("uptime"), uptime > tenure
            else { return nil }
            let minutes = uptime / 60_000
            return minutes / count < 60 ? (count, minutes) : nil
        }.max { $0.count < $1.count }
        guard let often, tenure < 3_600_000 else {
            return .nothing
        }
        return .all([
            (
                .soon,
                "There have been \(often.count.whole) elections within "
                    + "\(max(2, often.minutes).whole) minutes.", advice
            )
        ])
    }
}
