package import NIOCore

/// Bytes received on a quorum link that have not been parsed yet.
///
/// Packets are slices of this buffer, because copying each would cost more than parsing it. Each
/// socket read is therefore copied once into a buffer without spare capacity, so that a proposal
/// kept for lagging learners retains only the bytes that were received with it.
package struct PacketBuffer: Sendable {
    package var bytes = ByteBuffer()
    private var memo = IdentityMemo()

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

    /// Parses a leader's messages and coalesces commits. It stops at a `snap`, which a snapshot
    /// stream follows.
    ///
    /// - Throws: at the first packet that cannot be read; earlier packets are still consumed and
    ///   delivered.
    package mutating func takeMessages(
        _ decoder: QuorumPacketDecoder, into messages: inout [LeaderMessage]
    ) throws(WireError) {
        var run = CommitRun()
        defer { run.end { messages.append($0) } }
        try takePackets(decoder) { layout, buffer, memo throws(WireError) in
            let message = try LeaderMessage(layout, in: buffer, &memo)
            run.pass(message) { messages.append($0) }
            if case .snap = message { return false }
            return true
        }
    }

    /// Parses a learner's messages into lists, one for each step of the leader's state machine, and
    /// coalesces ACKs.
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
        try takePackets(decoder, atMost: limit) { layout, buffer, memo throws(WireError) in
            let message = try LearnerMessage(layout, in: buffer, &memo)
            let last = lists.count - 1
            guard last >= 0, let before = lists[last].last else {
                lists.append([message])
                return true
            }
            if let joined = before.joined(with: message) {
                lists[last][lists[last].count - 1] = joined
            } else if message.isAcknowledgement && !before.isAcknowledgement {
                lists.append([message])
            } else {
                lists[last].append(message)
            }
            return true
        }
    }

    /// Parses packets until no complete packet is left, or `take` returns false.
    @inline(__always)
    private mutating func takePackets(
        _ decoder: QuorumPacketDecoder, atMost limit: Int = .max,
        _ take: (PacketLayout, ByteBuffer, inout IdentityMemo) throws(WireError) -> Bool
    ) throws(WireError) {
        let buffer = bytes
        let span = buffer.readableBytesSpan
        var position = 0
        defer { bytes.moveReaderIndex(forwardBy: position) }
        var count = 0
        while count < limit, let layout = try decoder.nextPacket(in: span, from: position) {
            position = layout.end
            count += 1
            guard try take(layout, buffer, &memo) else { return }
        }
    }

    /// Frees the buffer if it is empty.
    package mutating func tidy() {
        if bytes.readableBytes == 0 { bytes = ByteBuffer() }
    }
}
