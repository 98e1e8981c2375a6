import AviaryWire
import NIOCore
import Zab

/// Server 1 of an ensemble, with a disk that does everything at once.
private struct FuzzPeer: ~Copyable {
    private var peer: QuorumPeer
    private var now: Int64 = 0

    init(voters: [ServerID]) {
        let settings = QuorumSettings(
            server: ServerID(1), ensemble: EnsembleConfiguration(voters: voters))
        peer = QuorumPeer(settings, QuorumPeer.Recovered(lastZxid: .zero))
        step(.started)
    }

    mutating func step(_ event: QuorumPeer.Event, after milliseconds: Int64 = 0) {
        now += milliseconds
        var effects: [QuorumPeer.Effect] = []
        peer.step(event, at: Instant(milliseconds: now), into: &effects)
        for case .saveEpochs(let accepted, let current) in effects {
            must(0 <= current && current <= accepted, "only epochs that can be stored are saved")
            step(.epochsSaved)
        }
    }
}

/// An input is packets. They are read as a leader's and as a learner's, and a leader is given the latter.
func fuzzQuorumPackets(_ bytes: [UInt8]) {
    let decoder = QuorumPacketDecoder(maximumLength: 4096)
    func leaderMessages(_ input: ByteBuffer) -> [LeaderMessage] {
        var (buffer, messages) = (PacketBuffer(), [LeaderMessage]())
        buffer.append(input)
        // The packets before a malformed one are taken.
        try? buffer.takeMessages(decoder, into: &messages)
        return messages
    }
    for message in leaderMessages(ByteBuffer(bytes: bytes)) {
        if case .unknown = message { continue }
        var encoded = ByteBuffer()
        message.write(to: &encoded)
        must(leaderMessages(encoded) == [message], "a leader's packet is read as it was written")
    }
    var (buffer, lists) = (PacketBuffer(), [[LearnerMessage]]())
    buffer.append(ByteBuffer(bytes: bytes))
    try? buffer.takeMessages(decoder, into: &lists)
    var leader = FuzzPeer(voters: [ServerID(1)])
    leader.step(.learnerConnected(LinkID(1)))
    for message in lists.joined() {
        leader.step(.receivedFromLearner([message], LinkID(1)))
        leader.step(.deadlinePassed, after: 300)
    }
}

/// An input is frames, which two other voters send in turn.
func fuzzVotes(_ bytes: [UInt8]) {
    if let (_, end) = try? InitialMessage.first(in: bytes.raw) {
        must(end <= bytes.count, "an initial message ends within its input")
    }
    var voter = FuzzPeer(voters: [1, 2, 3].map { ServerID($0) })
    for (index, frame) in FrameList(bytes).frames.enumerated() {
        var reader = JuteReader(frame.raw)
        guard let vote = try? Notification(from: &reader) else { continue }
        voter.step(.vote(vote, from: ServerID(Int64(2 + index % 2))))
        voter.step(.deadlinePassed, after: index % 4 == 3 ? 60_000 : 150)
    }
}
