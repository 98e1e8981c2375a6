import AviaryCore
import AviaryWire
import DequeModule
import NIOCore
import Zab

/// An event that is about to advance the protocol between members. The search aims its faults at
/// these.
struct ProtocolStep {
    enum Kind: Hashable {
        case vote
        /// A learner's connection reaches the quorum port.
        case connection
        case packet(QuorumPacket.Kind)
        /// The tree that follows `snap`.
        case snapshotData
        /// The disk is about to begin this operation.
        case diskOperation(DiskOperation)
        /// The disk has finished this operation, and the member does not know that yet.
        case diskCompletion(DiskOperation)

        /// Whether every write takes this step.
        var isRoutine: Bool {
            switch self {
            case .packet(let kind): [.proposal, .ack, .commit, .inform].contains(kind)
            case .diskOperation(let operation), .diskCompletion(let operation): operation == .append
            case .vote, .connection, .snapshotData: false
            }
        }
    }

    enum DiskOperation: Hashable {
        case append, epochs, lineage, members, marker, truncation, snapshot, logRead
    }

    let kind: Kind
    /// The member at which the event happens.
    let member: Int
    /// The member that has sent the message; nil for an event of the disk.
    var sender: Int?

    /// For the trace, such as "2 receives leaderInfo from 3".
    var words: String {
        let action =
            switch kind {
            case .vote: "receives a vote"
            case .connection: "gets a connection"
            case .packet(let packet): "receives \(packet)"
            case .snapshotData: "receives a snapshot's data"
            case .diskOperation(let operation): "begins the disk operation \(operation)"
            case .diskCompletion(let operation): "learns the end of the disk operation \(operation)"
            }
        let origin = sender.map { " from \(Knobs.id(of: $0))" } ?? ""
        return "\(Knobs.id(of: member)) \(action)\(origin)"
    }
}

extension Simulator {
    /// The step that an event is. Nil for the events of clients and timers, for heartbeats, and for an
    /// event that cannot happen now.
    func protocolStep(of event: SimulationEvent) -> ProtocolStep? {
        guard let index = event.node, index < members.count, let server = members[index].server,
            !members[index].isStopped(at: now)
        else { return nil }

        func message(_ kind: ProtocolStep.Kind?, from sender: Int) -> ProtocolStep? {
            if network.isCut(from: sender, to: index, at: now) { return nil }
            return kind.map { ProtocolStep(kind: $0, member: index, sender: sender) }
        }

        switch event {
        case .vote(let sender, _):
            let isUnderway = network[sender, index].lost == 0
            return isUnderway ? message(.vote, from: sender) : nil
        case .opened(let wire):
            guard case .quorum = wire.purpose else { return nil }
            return message(.connection, from: wire[.initiator].node)
        case .arrive(let wire, let side):
            return message(wire.nextStep(at: side), from: wire[side.other].node)
        case .disk(_, server.life):
            let operation = server.orders.lazy.compactMap(\.operation).first
            return operation.map { ProtocolStep(kind: .diskOperation($0), member: index) }
        case .diskReport(let report, _, server.life):
            return report.operation.map { ProtocolStep(kind: .diskCompletion($0), member: index) }
        default: return nil
        }
    }
}

extension Wire {
    /// The message that begins with the next bytes for one side of a quorum link.
    fileprivate func nextStep(at side: Side) -> ProtocolStep.Kind? {
        guard case .quorum = purpose, !self[side].isGone,
            case .bytes(let bytes)? = pipes[side.rawValue].segments.first?.segment
        else { return nil }
        if side == .initiator, snapshot != nil { return .snapshotData }

        guard self[side].input.readableBytes == 0,
            let type = bytes.getInteger(at: bytes.readerIndex, as: Int32.self),
            let kind = QuorumPacket.Kind(rawValue: type)
        else { return nil }
        switch kind {
        case .request, .ping, .revalidate, .sync, .catchingUp, .digestMismatch, .echo, .audited,
            .treeLimit, .extensions, .reclaim, .clock:
            return nil
        case .proposal, .ack, .commit, .inform, .commitAndActivate, .informAndActivate,
            .followerInfo, .observerInfo, .leaderInfo, .ackEpoch, .diff, .trunc, .snap, .newLeader,
            .upToDate, .succession:
            return .packet(kind)
        }
    }
}

extension StepEffects.Disk {
    fileprivate var operation: ProtocolStep.DiskOperation? {
        switch self {
        case .append: .append
        case .saveEpochs: .epochs
        case .saveSummary: .lineage
        case .saveMembership, .saveLeaderVoters: .members
        case .quarantine, .finishRecovery, .noteEnsembleExists: .marker
        case .truncate: .truncation
        case .installSnapshot, .reloadTree: .snapshot
        case .rollLog, .writeSnapshot, .noteCommitted, .release: nil
        }
    }
}

extension DiskReport {
    fileprivate var operation: ProtocolStep.DiskOperation? {
        switch self {
        case .persisted: .append
        case .epochsSaved: .epochs
        case .truncated: .truncation
        case .snapshotInstalled, .reloaded: .snapshot
        case .logRead, .drained: .logRead
        case .snapshotEnded, .stalled: nil
        }
    }
}
