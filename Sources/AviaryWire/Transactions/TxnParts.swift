/// The positions of a multi's operations within its record.
package struct TxnParts: Sendable {
    package struct Part: Sendable {
        /// `.error` for the operation that failed and those after it.
        package let type: OpCode
        /// A range in the reader's bytes.
        package let record: Range<Int>
    }

    package private(set) var list: [Part] = []
    /// Whether any part is an error, in which case none is applied.
    package private(set) var haveFailed = false

    /// Consumes the record without decoding the parts.
    package init(from reader: inout JuteReader) throws(WireError) {
        let count = try reader.readCount(elementSize: 8) ?? 0
        list.reserveCapacity(count)
        for _ in 0..<count {
            let type = try reader.readInt()
            guard let code = OpCode(rawValue: type), code != .multi else {
                throw .unknownType(type)
            }
            if code == .error { haveFailed = true }
            list.append(Part(type: code, record: try reader.readPresentRange()))
        }
    }
}
