import AviaryWire

/// The parts of a transaction that a reply needs besides its result.
struct CommittedRecord: ~Escapable {
    /// A reader positioned after the transaction header.
    let reader: JuteReader
    /// Set for a multi.
    var multi: (parts: TxnParts, results: [OperationResult])?
    /// The indices of the operations that were requested as create2.
    var create2s: Set<Int>?

    @_lifetime(copy reader)
    init(_ reader: JuteReader, _ create2s: Set<Int>?) {
        self.reader = reader
        self.create2s = create2s
    }

    /// The path, which is the first field of most records.
    var path: RawSpan {
        @_lifetime(copy self) get { Self.path(at: reader) }
    }

    /// The data of a setData or reconfig.
    var data: RawSpan {
        @_lifetime(copy self) get {
            var reader = reader
            guard let record = try? SetDataRecord(from: &reader), let data = record.data else {
                return self.reader.span(0..<0)
            }
            return data
        }
    }

    /// The opcode that the client used for an operation of a multi.
    func code(_ index: Int, of part: TxnParts.Part) -> OpCode {
        part.type == .create && create2s?.contains(index) == true ? .create2 : part.type
    }

    @_lifetime(copy self)
    func path(of part: TxnParts.Part) -> RawSpan {
        Self.path(at: JuteReader(reader.span(part.record)))
    }

    @_lifetime(copy source)
    private static func path(at source: JuteReader) -> RawSpan {
        var reader = source
        guard let range = try? reader.readRange() else { return source.span(0..<0) }
        return source.span(range)
    }

    /// The size of one result in the reply to a multi.
    func byteCount(
        of result: OperationResult, _ part: TxnParts.Part, _ index: Int
    ) -> Int {
        switch result {
        case .failed: MultiHeader.byteCount + 4
        case .created:
            MultiHeader.byteCount + JuteFields.byteCount(of: path(of: part))
                + (code(index, of: part) == .create ? 0 : Stat.byteCount)
        case .changed: MultiHeader.byteCount + Stat.byteCount
        case .done: MultiHeader.byteCount
        }
    }

    func write(
        _ result: OperationResult, _ part: TxnParts.Part, _ index: Int, to fields: inout JuteFields
    ) {
        switch result {
        case .failed(let error):
            MultiHeader(type: -1, done: false, error: error).write(to: &fields)
            fields.write(error)
        case .created(let stat):
            let form: OpCode = code(index, of: part) == .create ? .create : .create2
            MultiHeader(type: form.rawValue, done: false, error: 0).write(to: &fields)
            fields.write(path(of: part))
            if form == .create2 { stat.write(to: &fields) }
        case .changed(let stat):
            MultiHeader(type: part.type.rawValue, done: false, error: 0).write(to: &fields)
            stat.write(to: &fields)
        case .done:
            MultiHeader(type: part.type.rawValue, done: false, error: 0).write(to: &fields)
        }
    }
}
