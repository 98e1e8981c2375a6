import NIOCore

/// Consecutive proposals of one epoch, in one buffer that the history, the log and the links share.
///
/// The buffer holds the proposals as packets. A leader therefore sends a run as it is, and a learner's
/// run is a slice of its socket read. A reconfiguration is always a run of its own, because the
/// quorum changes with it.
package struct ProposalRun: Sendable {
    /// The bytes of a packet before its entry: the type, the zxid and the entry's length.
    static let prefixByteCount = 16
    /// The bytes of a packet after its entry: the null that stands for no identities.
    static let suffixByteCount = 4

    package private(set) var first: Zxid
    package private(set) var count: Int
    /// PROPOSAL packets, or INFORM packets.
    private(set) var packets: ByteBuffer

    /// - Precondition: `packets` are `count` packets of one type, each with data and no identities.
    init(first: Zxid, count: Int, packets: ByteBuffer) {
        self.first = first
        self.count = count
        self.packets = packets
    }

    /// A run of one, with a copy of the proposal's bytes.
    package init(_ proposal: Proposal) {
        var packet = ByteBuffer()
        QuorumPacket.write(
            .proposal, proposal.zxid, data: proposal.bytes.readableBytesSpan, to: &packet)
        self.init(first: proposal.zxid, count: 1, packets: packet)
    }

    package var isEmpty: Bool { count == 0 }

    /// - Precondition: the run is not empty.
    package var last: Zxid { first.last(of: count) }

    /// The size of the entries, without their packets' framing. Limits count this.
    package var byteCount: Int {
        packets.readableBytes - count * QuorumPacket.emptyByteCount
    }

    /// How many of the proposals come at or before a zxid.
    package func count(upTo zxid: Zxid) -> Int {
        if isEmpty || zxid < first { return 0 }
        return zxid >= last ? count : Int(zxid.rawValue - first.rawValue) + 1
    }

    // MARK: Reading

    /// Visits each entry in place.
    @inline(__always)
    package func forEachEntry(_ body: (Zxid, RawSpan) -> Void) {
        let bytes = packets.readableBytesSpan
        var (zxid, offset) = (first, 0)
        while offset < bytes.byteCount {
            let entry = Self.entry(in: bytes, ofPacketAt: offset)
            body(zxid, bytes.extracting(entry))
            zxid = zxid.next
            offset = entry.upperBound + Self.suffixByteCount
        }
    }

    /// The proposal, if this run is a reconfiguration.
    package var reconfiguration: Proposal? {
        guard count == 1 else { return nil }
        var isReconfiguration = false
        forEachEntry { isReconfiguration = TxnHeader.hasType(.reconfig, entry: $1) }
        var rest = self
        return isReconfiguration ? rest.next() : nil
    }

    /// The operations of all multis, and one for each other transaction.
    package var operationCount: Int {
        var sum = 0
        forEachEntry { _, entry in
            var reader = JuteReader(entry)
            guard TxnHeader.hasType(.multi, entry: entry),
                (try? reader.skip(TxnHeader.byteCount)) != nil, let parts = try? reader.readInt()
            else {
                sum += 1
                return
            }
            sum += Swift.max(1, Int(parts))
        }
        return sum
    }

    // MARK: Cutting

    /// Splits off the first proposals, in O(`number`). Both parts retain the whole buffer.
    @discardableResult
    package mutating func removeFirst(_ number: Int) -> ProposalRun {
        precondition(0 <= number && number <= count, "a run is cut within its proposals")
        let length = number == count ? packets.readableBytes : offset(ofPacket: number)
        guard let head = packets.readSlice(length: length) else {
            preconditionFailure("a run has all its packets")
        }
        let removed = ProposalRun(first: first, count: number, packets: head)

        first = Zxid(first.rawValue &+ Int64(number))
        count -= number
        return removed
    }

    /// The proposals after `start`, up to and including `end`; may be empty.
    package func part(after start: Zxid, upTo end: Zxid) -> ProposalRun {
        var rest = self
        rest.removeFirst(count(upTo: start))
        return rest.removeFirst(rest.count(upTo: end))
    }

    // MARK: Packets

    /// - Parameter kind: `proposal` or `inform`. An observer is informed of the same bytes that a
    ///   follower is proposed.
    func write(as kind: QuorumPacket.Kind, to buffer: inout ByteBuffer) {
        let start = buffer.writerIndex
        buffer.writeImmutableBuffer(packets)
        if packets.getInteger(at: packets.readerIndex) == kind.rawValue { return }

        var offset = start
        forEachEntry { _, entry in
            buffer.setInteger(kind.rawValue, at: offset)
            offset += QuorumPacket.emptyByteCount + entry.byteCount
        }
    }

    private func offset(ofPacket number: Int) -> Int {
        let bytes = packets.readableBytesSpan
        var offset = 0
        for _ in 0..<number {
            offset = Self.entry(in: bytes, ofPacketAt: offset).upperBound + Self.suffixByteCount
        }
        return offset
    }

    @inline(__always)
    private static func entry(in bytes: RawSpan, ofPacketAt offset: Int) -> Range<Int> {
        let start = offset + prefixByteCount
        let length = unsafe bytes.unsafeLoadUnaligned(fromByteOffset: start - 4, as: Int32.self)
        return start..<start + Int(Int32(bigEndian: length))
    }
}

extension ProposalRun: Sequence, IteratorProtocol {
    /// Removes the first proposal, whose bytes are a slice of the run's.
    @inline(__always)
    package mutating func next() -> Proposal? {
        if isEmpty { return nil }
        let entry = Self.entry(in: packets.readableBytesSpan, ofPacketAt: 0)
        guard
            let bytes = packets.getSlice(
                at: packets.readerIndex + entry.lowerBound, length: entry.count)
        else { preconditionFailure("a run has all its packets") }
        let proposal = Proposal(zxid: first, bytes: bytes)

        packets.moveReaderIndex(forwardBy: entry.upperBound + Self.suffixByteCount)
        first = first.next
        count -= 1
        return proposal
    }
}

/// Runs are equal if their proposals are, whichever type their packets have.
extension ProposalRun: Hashable {
    package static func == (one: Self, other: Self) -> Bool { one.elementsEqual(other) }

    package func hash(into hasher: inout Hasher) {
        for proposal in self { hasher.combine(proposal) }
    }
}
