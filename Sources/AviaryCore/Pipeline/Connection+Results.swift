import AviaryWire
import NIOCore

/// Encodes the replies to committed writes.
extension Connection {
    mutating func writeResult(
        _ caller: InFlight.Caller, _ zxid: Zxid, _ result: OperationResult,
        of record: borrowing CommittedRecord,
        to reply: inout ByteBuffer, _ context: inout StepContext
    ) {
        switch result {
        case .done where record.multi != nil:
            if case .failed? = record.multi?.results.first { load.errors += 1 }
            writeResults(caller, zxid, of: record, to: &reply, &context)
        case .done:
            writeReply(caller.xid, zxid, to: &reply, &context, arrivedAt: caller.arrivedAt)
        case .failed(let code):
            writeReply(
                caller.xid, zxid, error: ZooKeeperError(rawValue: code) ?? .runtimeInconsistency,
                to: &reply, &context, arrivedAt: caller.arrivedAt)
        case .created(let stat):
            let hasStat = caller.request != .create
            let path = record.path
            writeReply(
                caller.xid, zxid, to: &reply, &context, arrivedAt: caller.arrivedAt,
                byteCount: JuteFields.byteCount(of: path) + (hasStat ? Stat.byteCount : 0)
            ) { fields in
                fields.write(path)
                if hasStat { stat.write(to: &fields) }
            }
        case .changed(let stat) where caller.request == .reconfig:
            let data = record.data
            writeReply(
                caller.xid, zxid, to: &reply, &context, arrivedAt: caller.arrivedAt,
                byteCount: JuteFields.byteCount(of: data) + Stat.byteCount
            ) { fields in
                fields.write(data)
                stat.write(to: &fields)
            }
        case .changed(let stat):
            writeReply(
                caller.xid, zxid, to: &reply, &context, arrivedAt: caller.arrivedAt,
                byteCount: Stat.byteCount
            ) { stat.write(to: &$0) }
        }
    }

    /// Answers a multi, or one of Keeper's writes, which is logged as a multi.
    private mutating func writeResults(
        _ caller: InFlight.Caller, _ zxid: Zxid, of record: borrowing CommittedRecord,
        to reply: inout ByteBuffer, _ context: inout StepContext
    ) {
        if caller.request == .multi {
            writeReply(
                caller.xid, zxid, to: &reply, &context, arrivedAt: caller.arrivedAt,
                byteCount: record.resultsByteCount
            ) { record.writeResults(to: &$0) }
        } else if caller.request == .createIfNotExists, let part = record.multi?.parts.list.first {
            let path = record.path(of: part)
            writeReply(
                caller.xid, zxid, to: &reply, &context, arrivedAt: caller.arrivedAt,
                byteCount: JuteFields.byteCount(of: path)
            ) { $0.write(path) }
        } else {
            writeReply(caller.xid, zxid, to: &reply, &context, arrivedAt: caller.arrivedAt)
        }
    }
}
