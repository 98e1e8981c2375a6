import AviaryClient
import AviaryCommandLine
import AviaryDoctor
import AviarySystem
import AviaryTLS
import AviaryText
import AviaryWire
import Zab

/// A checked plan, and its execution with rollback.
struct EnsembleRun: Sendable {
    private var client: EnsembleClient
    private let view: EnsembleView
    private let plan: EnsemblePlan
    private let journal: EnsembleJournal
    /// The position of the current members in the journal; above 0 when a change is resumed.
    private let start: Int
    private var notes: [String] = []

    /// How long a server may take to start listening, or to rejoin after an election.
    private static let startLimit = Duration.seconds(10)
    /// How long a server may fail to answer while it catches up.
    static let silenceLimit = startLimit * 2

    /// Plans a change, or its remaining steps if it was interrupted, and runs all preflight checks.
    init(
        _ change: EnsembleChange, _ client: EnsembleClient, triesHandOver: Bool = true,
        allowsSingleVoter: Bool = false
    ) async throws {
        self.client = client
        let (current, earlier, removed) = try await client.read()
        var survey = await EnsembleSurvey(client.probe, members: current)
        self.client.use(survey)
        let deadline = ContinuousClock.now + Self.startLimit / 2
        while survey.view?.mayBeElecting == true, ContinuousClock.now < deadline {
            try await Task.sleep(for: EnsembleClient.pollInterval)
            survey = await EnsembleSurvey(client.probe, members: current)
        }

        // Without `mntr` in the whitelist, only `wait` shows that a member cannot write.
        survey = await survey.addingWaitReasons(client.probe)
        view = survey.view(of: current)
        var assumptions = survey.facts.compactMap(\.assumption)

        let leader = survey.facts.map(\.now).first { $0.mode == .leader }
        var handsOver = triesHandOver && leader?.version?.isAviary == true
        if case .transfer(to: .some) = change {
            // A hand-over to a specific successor works only if all voters run Aviary, because
            // Apache servers do not favour the successor in the election.
            let followers = survey.facts.map(\.now).filter { $0.mode == .follower }
            handsOver = handsOver && followers.allSatisfy { $0.version?.isAviary == true }
        }

        let interrupted = earlier.flatMap { $0.progress(at: current) == nil ? nil : $0 }
        let resumed = interrupted?.command == change.command ? interrupted : nil
        do {
            plan = try EnsemblePlan(
                resumed?.history.last.map { .apply($0.members) } ?? change, view,
                leaderHandsOver: handsOver, allowsSingleVoter: allowsSingleVoter, removed: removed)
        } catch let refusal as EnsembleRefusal {
            throw refusal.stating(assumptions)
        }

        let done = resumed?.progress(at: current) ?? [current]
        journal = EnsembleJournal(command: change.command, history: done + plan.steps.map(\.after))
        start = done.count - 1

        notes = plan.completionNotes
        if let interrupted {
            let effect = resumed != nil ? "resumes" : plan.completion == nil ? "abandons" : "leaves"
            notes.append("this \(effect) the interrupted change: \(interrupted.command)")
        } else if plan.completion == nil, plan.steps.isEmpty {
            notes.append("the members are already as listed")
        }
        if plan.steps.isEmpty { return }

        try await self.client.checkPermission(current, toReconfigure: !plan.isHandOver)
        for newcomer in plan.newcomers { assumptions += try await check(newcomer) }
        notes += assumptions + view.uncheckedDisks
    }

    func announce(asJSON: Bool, isDryRun: Bool = false) throws {
        let output = Output()
        let notes = notes + plan.notes
        if asJSON {
            let isChanged = !isDryRun && !plan.steps.isEmpty
            output.json(["plan": plan.steps.map(\.words), "notes": notes, "changed": isChanged])
        } else {
            for (index, step) in plan.steps.enumerated() {
                output.line("\(index + 1). \(step.words)")
            }
            for note in notes { output.line("- \(note)") }
        }
        try output.finish()
    }

    /// - Throws: `EnsembleRefusal` if a step failed and the change was rolled back, or `HandOver.Unsupported`.
    func carryOut(catchUpLimit: Duration, asJSON: Bool) async throws {
        if plan.completion != nil { return }
        if plan.isHandOver {
            try await HandOver(successor: plan.successor, view: view, client: client).run(
                catchUpLimit: catchUpLimit)
        } else if !plan.steps.isEmpty,
            try await !client.withSession({ try await journal.write($0) })
        {
            writeToStandardError(
                "aviary: not allowed to create \(EnsembleJournal.path); if this command is "
                    + "interrupted, finish with `aviary ensemble apply`\n")
        }
        let leaving = view.configuration.ids.filter { journal.history.last?.member($0) == nil }
        if !leaving.isEmpty {
            try await client.withSession { try await RemovedMembers.add(leaving, $0) }
        }
        var current = view.configuration
        for (index, step) in plan.steps.enumerated() {
            do {
                if step.after.members != current.members {
                    current = try await client.change(
                        from: current, to: step.after, quorumLimit: catchUpLimit)
                }
                try await wait(for: step.awaited, in: current, limit: catchUpLimit)
            } catch is EnsembleClient.Overtaken where start + index == 0 {
                try await client.withSession { try await journal.withdraw($0) }
                throw EnsembleRefusal(
                    reason: "someone else has changed the members meanwhile, and this command has "
                        + "changed nothing; see `aviary ensemble status`")
            } catch {
                let reason =
                    "step \(index + 1) failed: \((error as? EnsembleRefusal)?.reason ?? "\(error)")"
                try await rollBack(from: start + index + 1, after: reason)
                let waiting = await waitReason(of: step.awaited, in: step.after)
                throw EnsembleRefusal(reason: "\(reason); the change was rolled back\(waiting)")
            }
            report(index, asJSON: asJSON)
        }
        try await client.withSession { try await EnsembleJournal.delete($0) }
    }

    /// A sentence to append to a failure; empty if the server gives no reason.
    private func waitReason(of id: ServerID?, in members: EnsembleConfiguration) async -> String {
        guard let id, let waiting = await client.viewWithWaitReasons(of: members)[id].waiting else {
            return ""
        }
        return ". Server \(id) reports: \(waiting)"
    }

    /// Prints a completed step. Write errors are ignored, so that a closed standard output does not
    /// abort the change halfway.
    private func report(_ index: Int, asJSON: Bool) {
        let output = Output()
        if asJSON {
            output.json(["done": index + 1])
        } else {
            output.line("done: \(plan.steps[index].words)")
        }
        output.flush()
    }

    /// Undoes the steps in reverse order. The leader refuses any step that would lose quorum.
    private func rollBack(from failed: Int, after reason: String) async throws {
        do {
            var current = try await client.withSession { try await EnsembleClient.committed($0) }
            // The failed step may or may not have been committed.
            let history = journal.history
            guard
                let reached = [failed - 1, failed].first(where: {
                    history[$0].hasSameVotes(as: current)
                })
            else { throw EnsembleClient.Failure(description: "the members are not as planned") }
            let isRestored = current.hasSameVotes(as: history[0])
            for earlier in history[..<(isRestored ? 0 : reached)].reversed()
            where !earlier.hasSameVotes(as: current) {
                current = try await client.change(from: current, to: earlier)
            }
            try await client.withSession { try await EnsembleJournal.delete($0) }
        } catch {
            throw EnsembleClient.Failure(
                description: "\(reason); the rollback failed too: \(error). Check `aviary ensemble "
                    + "status`, then run the command again")
        }
    }

    // MARK: Waiting for servers

    /// - Returns: what was assumed about the server.
    private func check(_ newcomer: EnsembleConfiguration.Member) async throws -> [String] {
        let id = newcomer.id
        // It joins as an observer, so the leader's count of voters says nothing about it.
        let members = view.configuration.with(newcomer.with(isObserver: true))
        let deadline = ContinuousClock.now + Self.startLimit
        var survey = await EnsembleSurvey(client.probe, members: members)
        while !survey.view(of: members)[id].isReached {
            guard ContinuousClock.now < deadline else {
                throw EnsembleRefusal(
                    reason: "server \(id) cannot be reached; start it with its own line and those "
                        + "of the members in its zoo.cfg. If its client port differs from the "
                        + "others', add its address to --server")
            }
            try await Task.sleep(for: EnsembleClient.pollInterval)
            survey = await EnsembleSurvey(client.probe, members: members)
        }

        let status = await survey.addingWaitReasons(client.probe).view(of: members)[id]
        let assumptions = survey.facts.filter { $0.listedAs == id }.compactMap(\.assumption)
        if let obstacle = status.obstacle(toJoiningAs: newcomer) {
            throw EnsembleRefusal(reason: "server \(id) \(obstacle)").stating(assumptions)
        }

        try await checkClientAddress(of: newcomer, in: members)
        try await checkSecureAddress(of: newcomer, in: members)
        let facts = await survey.addingSettings(client.probe).facts
        return assumptions + (try checkIsolation(of: id, among: facts))
    }

    /// Compares a new member's `sessionSecret.*`, `acl.inherit` and `enforceQuota` with those of the members.
    /// Its files may come from a folder that has missed later changes.
    ///
    /// - Returns: what was assumed about the server.
    private func checkIsolation(of id: ServerID, among servers: [MemberFacts]) throws -> [String] {
        let known = servers.filter { $0.now.serverID != nil }
        let ids = view.configuration.members.map(\.id)
        let leaving = ids.filter { journal.history.last?.member($0) == nil }
        let members = (ids.filter { !leaving.contains($0) } + leaving).compactMap { member in
            known.first { $0.id == member }
        }

        guard let newcomer = known.first(where: { $0.id == id }), !members.isEmpty else {
            return [
                "server \(id) is assumed to have the members' sessionSecret, acl.inherit and enforceQuota keys, because "
                    + "conf could not be read; run `aviary doctor` afterwards"
            ]
        }
        if let difference = newcomer.isolationDifference(from: members) {
            throw EnsembleRefusal(reason: "server \(id) \(difference), and restart it")
                .stating(([newcomer] + members).compactMap(\.assumption))
        }

        var assumptions: [String] = []
        if newcomer.ignoresSettings(of: members) {
            assumptions.append(
                "server \(id) ignores the ensemble's settings, and is assumed to have them in its "
                    + "zoo.cfg; `aviary config show` prints the lines")
        }
        if newcomer.hasUncomparedQuotas(with: members) {
            assumptions.append(
                "server \(id) is assumed to have the members' enforceQuota, which Apache and Aviary 1.1 "
                    + "do not show; compare their zoo.cfg")
        }
        return assumptions
    }

    /// Checks the client address in a new member's `server.N` line. That address overrides
    /// `clientPort` and `clientPortAddress`, so a wrong one would expose a plaintext port, or
    /// collide with the TLS port.
    private func checkClientAddress(
        of newcomer: EnsembleConfiguration.Member, in members: EnsembleConfiguration
    ) async throws {
        let locator = MemberLocator(
            configuration: members, source: client.probe.hosts[0], isEncrypted: false)
        guard let address = locator.listedAddress(of: newcomer),
            !view.configuration.members.contains(where: {
                $0.clientAddress == newcomer.clientAddress
            }),
            await client.probe.status(of: .init(host: address, isEncrypted: false)).reach
                != .answers
        else { return }
        throw EnsembleRefusal(
            reason:
                "the line of server \(newcomer.id) would open the plaintext port \(address), which "
                + "it does not serve now; write it as \(newcomer.id)=\(newcomer.peersText)")
    }

    /// Checks the secure address in a new member's `server.N` line. That address overrides
    /// `secureClientPort`, so a wrong one would move the TLS port to where clients do not expect
    /// it.
    private func checkSecureAddress(
        of newcomer: EnsembleConfiguration.Member, in members: EnsembleConfiguration
    ) async throws {
        let locator = MemberLocator(
            configuration: members, source: client.probe.hosts[0], isEncrypted: true)
        guard let address = locator.listedAddress(of: newcomer, isEncrypted: true),
            await PortProbe(host: address, client: TLSSettings()).certificateDaysLeft() == nil
        else { return }
        throw EnsembleRefusal(
            reason:
                "the line of server \(newcomer.id) has the secure port \(address), where it does "
                + "not serve TLS now; correct the port, or leave it out")
    }

    /// Waits until `awaited` has its new role and has applied the step's zxid. It also waits
    /// briefly for the other members, so that the next step or command does not start during an
    /// election.
    private func wait(
        for awaited: ServerID?, in members: EnsembleConfiguration, limit: Duration
    ) async throws {
        let began = ContinuousClock.now
        var (lastSeen, lastBehind, isAnnounced) = (began, began, false)
        let others = members.ids.filter { view[$0].countsTowardsQuorum }
        // A member without a known client address shows only in the leader's follower count, so it
        // cannot be awaited individually.
        let awaited = awaited.flatMap {
            view[$0].state == .inSync && view[$0].server == nil ? nil : $0
        }
        while true {
            let now = await client.view(of: members)
            let waited = ContinuousClock.now - began
            if let awaited, !now.hasCaughtUp(awaited) {
                if now[awaited].isReached { lastSeen = .now }
                if waited > limit || ContinuousClock.now - lastSeen > Self.silenceLimit {
                    let problem = waited > limit ? "did not catch up in time" : "stopped answering"
                    throw EnsembleRefusal(reason: "server \(awaited) \(problem), see its log")
                }
                if !isAnnounced {
                    writeToStandardError("waiting for server \(awaited) to catch up\n")
                }
                isAnnounced = true
                lastBehind = .now
            } else if others.allSatisfy(now.hasCaughtUp) {
                return
            } else if ContinuousClock.now - lastBehind > Self.startLimit {
                let absent = others.filter { !now.hasCaughtUp($0) }
                return writeToStandardError(
                    "aviary: server \(absent.listed) was in sync before this step, and is not known to be "
                        + "now; check `aviary ensemble status`\n")
            }
            try await Task.sleep(for: EnsembleClient.pollInterval)
        }
    }
}

extension EnsemblePlan {
    fileprivate var completionNotes: [String] { completion.map { ["nothing to do: \($0)"] } ?? [] }
}

extension EnsembleRefusal {
    /// This refusal, followed by the assumptions that may have caused it.
    fileprivate func stating(_ assumptions: [String]) -> EnsembleRefusal {
        if assumptions.isEmpty { return self }
        return EnsembleRefusal(reason: "\(reason) (\(assumptions.joined(separator: "; ")))")
    }
}

extension EnsembleView.Status {
    /// Whether the member has answered, directly or through another member.
    var isReached: Bool { server != nil && state != .down }

    /// Why a server cannot be added, as a phrase to follow its name; nil if it can.
    fileprivate func obstacle(toJoiningAs member: EnsembleConfiguration.Member) -> String? {
        if hasConflict, let waiting { return "cannot join: \(waiting)" }
        if mode == .standalone || mode == .leader {
            return "serves a tree of its own; stop it, run `aviary data set-aside` on it, and "
                + "start it with the lines of the members in its zoo.cfg"
        }
        if let diskProblem, !member.isObserver { return "\(diskProblem); repair its disk first" }
        return nil
    }
}

extension EnsembleView {
    /// A note for each voter that is in sync only according to the leader's count.
    fileprivate var uncheckedDisks: [String] {
        configuration.voters.filter { self[$0].state == .inSync && self[$0].server == nil }.map {
            "server \($0) is assumed to be able to write; to check that, add its client address to --server"
        }
    }

    fileprivate var mayBeElecting: Bool { !members(.looking).isEmpty || split != nil }

    /// Whether a member serves in its configured role, and has applied the configuration.
    fileprivate func hasCaughtUp(_ id: ServerID) -> Bool {
        let status = self[id]
        return status.state == .inSync
            && status.zxid ?? configuration.version >= configuration.version
            && (status.mode == .observer) == configuration.member(id)?.isObserver
    }
}
