import AviaryClient
import AviaryCommandLine
import AviarySystem
import AviaryText
import AviaryWire
import Zab

/// Carries out a plan, step by step, and says how far it is.
struct EnsembleRun: Sendable {
    let zk: ZooKeeper
    let plan: EnsemblePlan
    let isJSON: Bool
    let limit: SecondsArgument

    func announce() throws {
        let output = Output()
        if isJSON {
            output.json { json in
                json.beginObject()
                json.beginArray("plan")
                for step in plan.steps { json.add(nil, step.words) }
                json.endArray()
                json.beginArray("remarks")
                for remark in plan.remarks { json.add(nil, remark) }
                json.endArray()
                json.endObject()
            }
        } else {
            for (index, step) in plan.steps.enumerated() {
                output.line("\(index + 1). \(step.words)")
            }
            for remark in plan.remarks { output.line("- \(remark)") }
        }
        try output.finish()
    }

    func carryOut() async throws {
        for (index, step) in plan.steps.enumerated() {
            try await change(to: step.after)
            if let awaited = step.awaited { try await wait(for: awaited, in: step.after) }
            let output = Output()
            if isJSON {
                output.json { json in
                    json.beginObject()
                    json.add("done", index + 1)
                    json.endObject()
                }
            } else {
                output.line("done: \(step.words)")
            }
            try output.finish()
        }
    }

    /// Only if nobody else has changed the members meanwhile. A change of the leader breaks the
    /// connection, at times before the answer.
    private func change(to next: EnsembleConfiguration) async throws {
        let before = try await current()
        let expected = next.versioned(before.version)
        let lines = next.members.map { "server.\($0.id)=\($0.text)" }
        let deadline = ContinuousClock.now + .seconds(30)
        while true {
            do throws(ClientError) {
                try await zk.reconfig(members: lines, version: before.version.rawValue)
                return
            } catch {
                let isPassing =
                    error.outcome == .unknown || error.code == .connectionLost
                    || [.newConfigNoQuorum, .reconfigInProgress].contains(error.refusal)
                let now = try await current()
                if now.version > before.version, now.hasSameVotes(as: expected) { return }
                if error.refusal == .badVersion || now.version > before.version {
                    throw EnsembleRefusal(
                        reason: "the members were changed by someone else meanwhile; check "
                            + "`aviary ensemble status` and try again")
                }
                guard isPassing, ContinuousClock.now < deadline else { throw error }
                try? await Task.sleep(for: .milliseconds(200))
            }
        }
    }

    private func current() async throws -> EnsembleConfiguration {
        let deadline = ContinuousClock.now + .seconds(30)
        while true {
            do {
                return try EnsembleConfiguration(
                    received: ByteString(try await zk.getConfig().data))
            } catch let error as ClientError
                where error.code == .connectionLost && ContinuousClock.now < deadline
            {}
        }
    }

    /// Until a server has what the leader had when it was first seen there.
    private func wait(for id: ServerID, in configuration: EnsembleConfiguration) async throws {
        guard let member = configuration.member(id) else { return }
        let others = configuration.members.filter { $0.id != id }
        let deadline = ContinuousClock.now + .nanoseconds(limit.nanoseconds)
        var goal: Zxid?
        var isTold = false
        while ContinuousClock.now < deadline {
            let state = await EnsembleView.state(of: member)
            if goal == nil {
                for other in others {
                    guard let zxid = await EnsembleView.state(of: other)?.zxid else { continue }
                    goal = max(goal ?? .zero, zxid)
                }
            }
            if let goal, state?.mode != nil, let zxid = state?.zxid, zxid >= goal { return }
            if !isTold {
                writeToStandardError("waiting for server \(id) to catch up\n")
                isTold = true
            }
            try await Task.sleep(for: .milliseconds(200))
        }
        throw EnsembleRefusal(
            reason:
                "server \(id) did not catch up in time, and stays an observer. Check its log, and "
                + "promote it later with `aviary ensemble promote \(id)`")
    }
}
