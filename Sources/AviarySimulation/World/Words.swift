import AviaryWire
import Zab

extension LearnerMessage {
    var words: String {
        switch self {
        case .requests(let run):
            run.requests.map(\.header).map { "request \($0.type) of \($0.session) cxid \($0.cxid)" }
                .joined(separator: ", ")
        default: "\(self)"
        }
    }
}

extension LeaderMessage {
    var words: String {
        switch self {
        case .proposals(let run): "proposal \(run.words)"
        case .informs(let run): "inform \(run.words)"
        case .newLeader(let zxid, _): "newLeader \(zxid)"
        default: "\(self)"
        }
    }
}

extension ProposalRun {
    fileprivate var words: String { count == 1 ? "\(first)" : "\(first) to \(last)" }
}
