import AviaryCore
import AviaryWire
import Zab

/// A simulator event. Members and clients are numbered from 0; `life` identifies one run of a
/// member's process.
enum SimulationEvent {
    case start(Int)
    case resume(Int)
    case drain(Int, life: Int)
    /// `due` is the time for which the timer was set, by the member's clock.
    case timer(Int, life: Int, due: Int64)
    /// The driver passes on the writes that the core has collected.
    case endRun(Int, life: Int)
    // The disk.
    case disk(Int, life: Int)
    case snapshots(Int, life: Int)
    case diskReport(DiskReport, Int, life: Int)
    // Links.
    case listen(Int, life: Int)
    case dialed(Int, Int)
    case vote(from: Int, to: Int)
    case voterLost(Int, at: Int, life: Int)
    case opened(Wire)
    case announce(Wire)
    case unpark(Wire)
    case arrive(Wire, Wire.Side)
    // Clients.
    case outbox(ConnectionID, Int, life: Int)
    case arriveMore(Wire)
    case writable(Wire)
    case client(Int)
    // Events that the simulator itself triggers.
    case injectFault
    /// A member loses power; nil for all members.
    case crash(Int?)
    /// The scenario's fault with this index.
    case scripted(Int)
    case inspect
    case probe

    /// A number that identifies the event's kind in the trace.
    var code: Int64 {
        switch self {
        case .start: 1
        case .resume: 2
        case .timer: 3
        case .disk: 4
        case .snapshots: 5
        case .diskReport: 6
        case .dialed: 7
        case .vote: 8
        case .voterLost: 9
        case .opened: 10
        case .announce: 11
        case .unpark: 12
        case .arrive: 13
        case .outbox: 14
        case .client: 15
        case .injectFault: 16
        case .inspect: 18
        case .scripted: 20
        case .arriveMore: 19
        case .listen: 21
        case .probe: 22
        case .writable: 23
        case .crash: 24
        case .drain: 25
        case .endRun: 26
        }
    }

    /// The node that the event is delivered to, if any.
    var node: Int? {
        switch self {
        case .start(let member), .timer(let member, _, _), .disk(let member, _),
            .snapshots(let member, _), .diskReport(_, let member, _), .outbox(_, let member, _),
            .listen(let member, _), .drain(let member, _), .endRun(let member, _):
            member
        case .vote(_, let to): to
        case .voterLost(_, let member, _): member
        case .opened(let wire), .announce(let wire), .unpark(let wire), .arriveMore(let wire),
            .writable(let wire):
            wire[.acceptor].node
        case .arrive(let wire, let side): wire[side].node
        case .resume, .dialed, .client, .injectFault, .crash, .scripted, .inspect, .probe: nil
        }
    }
}

/// A disk completion to be delivered to the core.
enum DiskReport {
    case persisted(Zxid)
    case epochsSaved
    case truncated(after: Zxid, SimulatedTreeBox?)
    case reloaded(SimulatedTreeBox)
    case snapshotInstalled
    case snapshotEnded
    case stalled(Bool)
    case logRead([Proposal]?, LinkID)
    /// Not a disk event, but delivered the same way.
    case drained(LinkID)
}
