package import AviaryWire
package import NIOCore

/// A proposed transaction, encoded once and shared by the log and all learner links.
package struct Proposal: Hashable, Sendable {
    package let zxid: Zxid
    /// Header, record and digest, as encoded in the log and on the wire.
    package let bytes: ByteBuffer

    package init(zxid: Zxid, bytes: ByteBuffer) {
        self.zxid = zxid
        self.bytes = bytes
    }
}

extension Proposal {
    /// The number of operations in a multi; 1 for any other transaction.
    package var operationCount: Int {
        let type = bytes.readerIndex + TxnHeader.typeOffset
        guard bytes.getInteger(at: type, as: Int32.self) == OpCode.multi.rawValue else { return 1 }
        return max(
            1, Int(bytes.getInteger(at: type + MemoryLayout<Int32>.size, as: Int32.self) ?? 1))
    }
    /// The new configuration of a reconfig; nil for any other transaction.
    var configuration: EnsembleConfiguration? {
        let type: Int32? = bytes.getInteger(at: bytes.readerIndex + TxnHeader.typeOffset)
        guard type == OpCode.reconfig.rawValue else { return nil }
        var reader = JuteReader(bytes.readableBytesSpan)
        guard (try? TxnHeader(from: &reader)) != nil,
            case .setData(_, let data?, _)? = try? Txn(type: .reconfig, from: &reader)
        else { return nil }
        return try? EnsembleConfiguration(received: ByteString(data))
    }
}

extension Sequence<Proposal> {
    /// The zxid at which the proposals' cumulative size reaches `byteCount`; nil if their total is
    /// smaller.
    func endOfBatch(byteCount: Int) -> Zxid? {
        var left = byteCount
        for proposal in self {
            left -= proposal.bytes.readableBytes
            if left <= 0 { return proposal.zxid }
        }
        return nil
    }
}
