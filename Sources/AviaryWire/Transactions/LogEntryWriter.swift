package import NIOCore

/// Builds a leader's log entries, one after the other, as the packets of a `ProposalRun`.
///
/// An entry is the header, one record or the parts of a multi, and the digest. It is a draft from
/// `begin` until `finish`. A draft that is never finished is overwritten by the next.
package struct LogEntryWriter: ~Copyable, Sendable {
    private static let countByteCount = 4
    /// The most by which a record can exceed its request in size: a sequence number and a flag.
    private static let spareByteCount = 16

    private var bytes = ByteBuffer()
    /// The number of finished entries.
    package private(set) var count = 0
    /// The size of the finished entries' packets.
    package private(set) var runByteCount = 0

    // The draft.
    private var header = TxnHeader(session: .none, cxid: 0, zxid: .none, time: 0, type: .error)
    private var partCount: Int32 = 0
    private var lastPartStart = 0
    private var firstZxid = Zxid.none

    package init() {}

    private var entryStart: Int { runByteCount + ProposalRun.prefixByteCount }

    // MARK: Drafting

    /// - Parameter bodyByteCount: the size of the request body, an estimate of the record's size.
    /// - Precondition: the zxid follows that of the last finished entry, if there is one.
    @inline(__always)
    package mutating func begin(_ header: TxnHeader, bodyByteCount: Int) {
        self.header = header
        beginPacket(entryByteCount: LogEntry.frameByteCount + bodyByteCount + Self.spareByteCount)
        guard header.type == .multi else { return }

        partCount = 0
        bytes.writeFields(byteCount: TxnHeader.byteCount + Self.countByteCount) { fields in
            header.write(to: &fields)
            fields.write(Int32(0))
        }
    }

    /// Begins a draft that is complete already.
    package mutating func begin(_ entry: LogEntry) {
        header = entry.header
        beginPacket(entryByteCount: entry.byteCount)
        entry.write(to: &bytes)
    }

    @inline(__always)
    private mutating func beginPacket(entryByteCount: Int) {
        if count == 0 { firstZxid = header.zxid }
        precondition(header.zxid.comes(count, after: firstZxid), "a run has consecutive zxids")

        // The packet's prefix has the entry's length, so `finish` writes it.
        let end = entryStart + entryByteCount + ProposalRun.suffixByteCount
        if bytes.capacity < end { bytes.reserveCapacity(end) }
        bytes.moveWriterIndex(to: entryStart)
    }

    /// The current size of a multi's entry, including the digest.
    package var byteCount: Int { bytes.writerIndex - entryStart + TxnDigest.byteCount }

    /// Writes the record, or the next part of a multi.
    @inline(__always)
    package mutating func write(
        _ type: OpCode, byteCount: Int, _ write: (inout JuteFields) -> Void
    ) {
        if header.type != .multi {
            let header = header
            bytes.writeFields(byteCount: TxnHeader.byteCount + byteCount) { fields in
                header.write(to: &fields)
                write(&fields)
            }
            return
        }
        lastPartStart = bytes.writerIndex
        partCount += 1
        bytes.writeFields(byteCount: Txn.Part.frameByteCount + byteCount) { fields in
            Txn.Part.writeFrame(type, byteCount: byteCount, to: &fields)
            write(&fields)
        }
    }

    /// Writes an error record.
    package mutating func writeError(_ code: Int32) {
        write(.error, byteCount: 4) { $0.write(code) }
    }

    /// The size of an error part in a multi.
    package static let errorByteCount = Txn.Part.frameByteCount + 4

    /// Discards all parts.
    package mutating func dropAll() {
        bytes.moveWriterIndex(to: entryStart + TxnHeader.byteCount + Self.countByteCount)
        partCount = 0
    }

    /// Discards the last part.
    package mutating func dropLast() {
        bytes.moveWriterIndex(to: lastPartStart)
        partCount -= 1
    }

    /// Ends the record with the digest.
    @inline(__always)
    package mutating func write(_ digest: TxnDigest) {
        digest.write(to: &bytes)
        if header.type == .multi {
            bytes.setInteger(partCount, at: entryStart + TxnHeader.byteCount)
        }
    }

    /// Lets `write` append bytes after the digest, where readers of ZooKeeper's format ignore them.
    package mutating func writeTrailer(_ write: (inout ByteBuffer) -> Void) { write(&bytes) }

    /// Adds the draft to the run.
    ///
    /// - Returns: the size of the entry.
    @inline(__always)
    package mutating func finish() -> Int {
        let length = bytes.writerIndex - entryStart
        let zxid = header.zxid
        bytes.setFields(at: runByteCount, byteCount: ProposalRun.prefixByteCount) { fields in
            fields.write(QuorumPacket.Kind.proposal.rawValue)
            fields.write(zxid.rawValue)
            fields.write(Int32(length))
        }
        bytes.writeFields(byteCount: ProposalRun.suffixByteCount) { $0.write(-1 as Int32) }

        runByteCount = bytes.writerIndex
        count += 1
        return length
    }

    // MARK: The run

    /// The finished entries; nil if there are none.
    package var run: ProposalRun? {
        guard count > 0 else { return nil }
        var packets = bytes
        packets.moveWriterIndex(to: runByteCount)
        return ProposalRun(first: firstZxid, count: count, packets: packets)
    }

    /// Removes the finished entries; nil if there are none.
    package mutating func takeRun() -> ProposalRun? {
        guard count > 0 else { return nil }
        bytes.moveWriterIndex(to: runByteCount)
        var packets = exchange(&bytes, with: ByteBuffer())

        // The history keeps a run for long. A buffer grows by doubling, so more spare room than that
        // was reserved for a large write that was then rejected.
        if packets.capacity > 2 * (runByteCount + Self.spareByteCount) {
            packets = ByteBuffer(copying: packets.readableBytesSpan)
        }

        runByteCount = 0
        return ProposalRun(first: firstZxid, count: exchange(&count, with: 0), packets: packets)
    }
}
