import AviaryWire

extension DataTree {
    /// An estimate of the size of a request's reply, based on the current tree. It is used only for
    /// throttling, and is not charged to any tenant.
    func expectedReplyBytes(_ frame: RawSpan, of session: SessionID) -> Int {
        var reader = JuteReader(frame)
        guard let header = try? RequestHeader(from: &reader),
            let code = OpCode(rawValue: header.type)
        else { return 0 }
        if code == .multiRead {
            var byteCount = 0
            var multi = MultiBody(reader)
            while let operation = try? OperationOutline.next(in: &multi) {
                byteCount += expectedBytes(operation.code, at: reader.span(operation.path))
            }
            return byteCount
        }
        if code == .getEphemerals {
            return (ephemerals[session]?.count ?? 0) * Self.smallReplyBytes
        }
        guard
            code == .getData || code == .getChildren || code == .getChildren2
                || code.kind == .keeperRead,
            let path = try? reader.readRange()
        else { return Self.smallReplyBytes }
        return expectedBytes(code, at: reader.span(path))
    }

    private func expectedBytes(_ code: OpCode, at path: RawSpan) -> Int {
        guard code != .exists, let id = find(path) else { return Self.smallReplyBytes }
        let (length, count, first) = nodes.read(id) {
            ($0.dataLength, Int($0.numChildren), $0.firstChild)
        }
        if code == .getData { return Self.smallReplyBytes + length }
        let details =
            code == .listWithStatAndData ? ListRequest.Details(stats: true, data: true) : nil
        let childBytes =
            first == .none
            ? 0 : listedByteCount(of: nodes[first].previousSibling, details)
        return Self.smallReplyBytes + count * childBytes
    }

    /// The size allowed for a reply header and a Stat.
    private static let smallReplyBytes = 128
}
