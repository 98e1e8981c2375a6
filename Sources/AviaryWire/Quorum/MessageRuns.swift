import NIOCore

/// Adjacent packets of one socket read that become one message: consecutive proposals, commits or
/// acknowledgements, or any requests. Every other packet is a run of one.
struct PacketRun {
    let first: PacketLayout
    private let start: Int
    private(set) var end: Int
    private(set) var count = 1
    /// Whether the first packet is one that others may join.
    private let isOpen: Bool

    /// Extends the run from its first packet as far as the bytes allow. A malformed packet ends the
    /// run, and is reported when the next run begins with it.
    @inline(__always)
    init(
        from first: PacketLayout, at start: Int, in bytes: RawSpan, _ decoder: QuorumPacketDecoder,
        atMost limit: Int
    ) {
        self.first = first
        self.start = start
        end = first.end
        let kind = first.kind
        isOpen = Self.mayJoin(first, as: kind, in: bytes)

        while isOpen, count < limit, let next = try? decoder.nextPacket(in: bytes, from: end) {
            let isConsecutive = kind == .request || next.zxid.comes(count, after: first.zxid)
            guard next.type == first.type, isConsecutive, Self.mayJoin(next, as: kind, in: bytes)
            else { return }
            end = next.end
            count += 1
        }
    }

    /// For PROPOSAL and INFORM packets.
    func proposals(in buffer: ByteBuffer) throws(WireError) -> ProposalRun {
        guard isOpen else {
            return ProposalRun(
                Proposal(zxid: first.zxid, bytes: try first.requiredData(in: buffer)))
        }
        return ProposalRun(first: first.zxid, count: count, packets: packets(in: buffer))
    }

    /// For REQUEST packets.
    func requests(in buffer: ByteBuffer) throws(WireError) -> RequestRun {
        guard isOpen else { throw first.data == nil ? .unexpectedNull : .truncated }
        return RequestRun(count: count, packets: packets(in: buffer))
    }

    private func packets(in buffer: ByteBuffer) -> ByteBuffer {
        guard let slice = buffer.getSlice(at: buffer.readerIndex + start, length: end - start)
        else { preconditionFailure("the packets were found in this buffer") }
        return slice
    }

    @inline(__always)
    private static func mayJoin(
        _ packet: PacketLayout, as kind: QuorumPacket.Kind?, in bytes: RawSpan
    ) -> Bool {
        switch kind {
        case .commit: return true
        // An ACK with a counter of zero does not acknowledge a proposal.
        case .ack: return !packet.zxid.beginsEpoch
        case .request: return packet.data?.count ?? 0 >= RequestRun.Header.byteCount
        case .proposal, .inform:
            guard let entry = packet.data, packet.hasNullIdentities(in: bytes) else { return false }
            return !TxnHeader.hasType(.reconfig, entry: bytes.extracting(entry))
        default: return false
        }
    }
}

/// Coalesces the commits in one socket read, so that the learner handles them as one message.
///
/// The commits are delivered after the proposals that arrived between and after them. That is safe,
/// because a commit refers only to earlier proposals.
package struct CommitRun: Sendable {
    private var first = Zxid.none
    private var count = 0

    package init() {}

    /// Delivers a message, or holds it back if it is a commit. Any message other than a proposal or
    /// a consecutive commit first flushes the commits held so far.
    package mutating func pass(_ message: LeaderMessage, _ deliver: (LeaderMessage) -> Void) {
        switch message {
        case .commit(let zxid, let more):
            if count > 0, zxid.comes(count, after: first) {
                count += more
            } else {
                end(deliver)
                first = zxid
                count = more
            }
        case .proposals: deliver(message)
        default:
            end(deliver)
            deliver(message)
        }
    }

    /// Delivers the commits that were held back. Call this at the end of each socket read.
    package mutating func end(_ deliver: (LeaderMessage) -> Void) {
        guard count > 0 else { return }
        deliver(.commit(first, count: count))
        count = 0
    }
}
