package import NIOCore

/// Bytes received on a quorum link that have not been parsed yet.
///
/// Packets are slices of this buffer, because copying each would cost more than parsing it. Each
/// socket read is therefore copied once into a buffer without spare capacity, so that a proposal
/// kept for lagging learners retains only the bytes that were received with it.
package struct PacketBuffer: Sendable {
    package var bytes = ByteBuffer()

    package init() {}

    package mutating func append(_ more: ByteBuffer) {
        // A long packet grows in place; copying it at each read would take quadratic time.
        if bytes.readableBytes > more.readableBytes, bytes.readerIndex == 0 {
            bytes.writeImmutableBuffer(more)
            return
        }
        var next = ByteBuffer()
        next.reserveCapacity(bytes.readableBytes + more.readableBytes)
        next.writeImmutableBuffer(bytes)
        next.writeImmutableBuffer(more)
        bytes = next
    }

    /// Parses a leader's messages, and coalesces proposals and commits. It stops at a `snap`, which a snapshot
    /// stream follows.
    ///
    /// - Throws: at the first packet that cannot be read; earlier packets are still consumed and
    ///   delivered.
    package mutating func takeMessages(
        _ decoder: QuorumPacketDecoder, into messages: inout [LeaderMessage]
    ) throws(WireError) {
        var commits = CommitRun()
        defer { commits.end { messages.append($0) } }
        try takePackets(decoder) { run, buffer throws(WireError) in
            let message = try LeaderMessage(run, in: buffer)
            commits.pass(message) { messages.append($0) }
            if case .snap = message { return false }
            return true
        }
    }

    /// Parses a learner's messages into lists, one for each step of the leader's state machine, and
    /// coalesces ACKs and requests.
    ///
    /// An ACK that follows any other kind of message starts a new list. A leader handles ACKs
    /// during a step but requests only afterwards, so within one list an ACK would overtake an
    /// earlier sync.
    ///
    /// - Throws: at the first packet that cannot be read; earlier packets are still consumed and
    ///   delivered.
    package mutating func takeMessages(
        _ decoder: QuorumPacketDecoder, atMost limit: Int = .max,
        into lists: inout [[LearnerMessage]]
    ) throws(WireError) {
        try takePackets(decoder, atMost: limit) { run, buffer throws(WireError) in
            let message = try LearnerMessage(run, in: buffer)
            let wouldOvertake =
                message.isAcknowledgement && lists.last?.last?.isAcknowledgement == false
            if lists.isEmpty || wouldOvertake {
                lists.append([message])
            } else {
                lists[lists.count - 1].append(message)
            }
            return true
        }
    }

    /// Parses packets until no complete packet is left, or `take` returns false.
    @inline(__always)
    private mutating func takePackets(
        _ decoder: QuorumPacketDecoder, atMost limit: Int = .max,
        _ take: (PacketRun, ByteBuffer) throws(WireError) -> Bool
    ) throws(WireError) {
        let buffer = bytes
        let span = buffer.readableBytesSpan
        var position = 0
        defer { bytes.moveReaderIndex(forwardBy: position) }
        var count = 0
        while count < limit, let layout = try decoder.nextPacket(in: span, from: position) {
            let run = PacketRun(
                from: layout, at: position, in: span, decoder, atMost: limit - count)
            position = run.end
            count += run.count
            guard try take(run, buffer) else { return }
        }
    }

    /// Frees the buffer if it is empty.
    package mutating func tidy() {
        if bytes.readableBytes == 0 { bytes = ByteBuffer() }
    }
}
