import AviaryWire
import NIOCore

extension PacketBuffer {
    /// What has come once somebody sent it all at once.
    package init(of send: (inout ByteBuffer) -> Void) {
        var bytes = ByteBuffer()
        send(&bytes)
        self.init()
        append(bytes)
    }
}

/// Runs of one, for tests that follow single transactions.
extension LeaderMessage {
    package static func proposal(_ zxid: Zxid, _ entry: ByteBuffer) -> Self {
        .proposals(ProposalRun(Proposal(zxid: zxid, bytes: entry)))
    }

    package static func inform(_ zxid: Zxid, _ entry: ByteBuffer) -> Self {
        .informs(ProposalRun(Proposal(zxid: zxid, bytes: entry)))
    }

    /// The transactions of a `proposals` message; empty for any other.
    package var proposed: [Proposal] {
        if case .proposals(let run) = self { Array(run) } else { [] }
    }
}

extension LearnerMessage {
    package static func request(_ request: ForwardedRequest) -> Self {
        .requests(RequestRun(request))
    }

    /// The requests of a `requests` message; empty for any other.
    package var forwarded: [ForwardedRequest] {
        if case .requests(let run) = self { run.requests } else { [] }
    }
}
