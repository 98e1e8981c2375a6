import AviaryWire

extension DataTree {
    /// About how large the reply to a request would be now. This only decides when requests wait;
    /// nobody is charged for it.
    func expectedReplyBytes(_ frame: RawSpan, of session: SessionID) -> Int {
        var reader = JuteReader(frame)
        guard let header = try? RequestHeader(from: &reader),
            let code = OpCode(rawValue: header.type)
        else { return 0 }
        if code == .multiRead {
            let operations = (try? MultiRequest(from: &reader))?.operations ?? []
            return operations.reduce(0) { $0 + expectedBytes($1.opCode, at: $1.path.bytes.raw) }
        }
        if code == .getEphemerals {
            return (ephemerals[session]?.count ?? 0) * Self.smallReplyBytes
        }
        guard code == .getData || code == .getChildren || code == .getChildren2,
            let path = try? reader.readRange()
        else { return Self.smallReplyBytes }
        return expectedBytes(code, at: reader.span(path))
    }

    private func expectedBytes(_ code: OpCode, at path: RawSpan) -> Int {
        guard let id = find(path) else { return Self.smallReplyBytes }
        let (length, count, first) = nodes.read(id) {
            ($0.dataLength, Int($0.numChildren), $0.firstChild)
        }
        if code == .getData { return Self.smallReplyBytes + length }
        let nameBytes = first == .none ? 0 : 4 + nodes.read(first) { $0.nameLength }
        return Self.smallReplyBytes + count * nameBytes
    }

    /// The size allowed for a reply header and a Stat.
    private static let smallReplyBytes = 128
}
