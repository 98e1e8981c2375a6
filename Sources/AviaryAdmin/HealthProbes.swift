import AviaryCore
import AviaryServer
import AviarySystem
import AviaryText
import AviaryWire
import NIOHTTP1
import Zab

/// `/livez` and `/readyz`.
struct HealthProbes: Sendable {
    let monitor: Monitor
    let heartbeat: Heartbeat
    private let pod = PodReadiness.source.get()

    var live: AdminResponse {
        heartbeat.isAlive
            ? .text("alive\n")
            : .text(
                "the server's event loops have been stalled for 10 s\n", status: .serviceUnavailable
            )
    }

    /// - Parameter forPod: whether to include the pod agent's state, if this server runs in a pod
    ///   of the Helm chart.
    func ready(forPod: Bool) -> AdminResponse {
        guard heartbeat.isAlive else { return live }
        let (mode, servesClients, zxid, reason, isEmpty) = monitor.read { core in
            (
                core.mode, core.servesClients, core.tree.lastProcessedZxid, core.reasonNotToServe,
                core.isEmptyMember
            )
        }
        var members: [(key: String, value: AdminJSON)] = [
            ("role", .string(mode.rawValue)), ("zxid", .string("\(zxid)")),
        ]
        if isEmpty { members.append(("empty", .bool(true))) }
        let readiness = forPod ? pod?() : nil
        if let readiness {
            members.append(("agent", .encoded(readiness.agent)))
            members.append(("membership", monitor.read { $0.ensemble }.map(Self.json) ?? .null))
        }
        let isDraining = monitor.read { $0.isDraining }
        if isDraining {
            members.append(("reason", .string("the server is stopping")))
        } else if let cause = monitor.diskFaults.log {
            members.append(
                ("reason", .string("the log cannot be written: \(cause)")))
        } else if !servesClients {
            members.append(("reason", .string(reason)))
        } else {
            return .json(.object(members), status: .ok)
        }
        let isReady = readiness?.unblocksRollout == true && !isDraining
        return .json(.object(members), status: isReady ? .ok : .serviceUnavailable)
    }

    private static func json(_ ensemble: EnsembleConfiguration) -> AdminJSON {
        let withClientPort = ensemble.members.filter { $0.clientAddress != nil }
        return .object([
            ("version", .number(ensemble.version.rawValue)),
            ("members", .array(ensemble.members.map { .number($0.id.rawValue) })),
            ("voters", .array(ensemble.voters.map { .number($0.rawValue) })),
            ("withClientPort", .array(withClientPort.map { .number($0.id.rawValue) })),
        ])
    }
}

extension ServerCore {
    /// Whether this member is looking for a leader and has never had any data. False for a member
    /// that is empty because it lost its data.
    fileprivate var isEmptyMember: Bool {
        role == .looking && dataCondition.standing != .damaged && tree.lastProcessedZxid <= .zero
    }

    fileprivate var reasonNotToServe: String {
        if isEndingSessions { return "the leader is ending all sessions after a possible loss" }
        if role != .looking { return "the leader serves no clients (leaderServes=no)" }
        if isWaitingForDisk { return "this member's disk has not caught up" }
        if isExcluded { return "this member's data conflicts with the leader's; see its log" }
        let explanation = waiting?.explanation(
            at: Instant(milliseconds: Clock.now.monotonicMilliseconds))
        if dataCondition == .suspect || dataCondition.standing == .damaged {
            return "this member's data is corrupt; "
                + (explanation ?? "waiting for a leader to repair it")
        }
        if let explanation { return explanation }
        return "no quorum: a majority of the voters must run and reach each other"
    }
}
