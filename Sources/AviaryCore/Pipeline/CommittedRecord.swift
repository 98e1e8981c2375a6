import AviaryWire

/// The parts of a transaction that a reply needs besides its result.
struct CommittedRecord: ~Escapable {
    /// A reader positioned after the transaction header.
    let reader: JuteReader
    /// Set for a multi.
    var multi: (parts: TxnParts, results: [OperationResult])?
    /// See `WriteBody.requestedCodes`.
    var requestedCodes: [Int: OpCode]?

    @_lifetime(copy reader)
    init(_ reader: JuteReader, _ requestedCodes: [Int: OpCode]?) {
        self.reader = reader
        self.requestedCodes = requestedCodes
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

    /// Copies the path for diagnostics; a multi has that of its first part.
    func copyPath(as type: OpCode, to bytes: inout [UInt8]) {
        if type.beginsWithPath {
            RequestLabel.copy(path, to: &bytes)
        } else if let part = multi?.parts.list.first, part.type.beginsWithPath {
            RequestLabel.copy(path(of: part), to: &bytes)
        }
    }

    /// The size of the results in the reply to a multi.
    var resultsByteCount: Int {
        var byteCount = MultiHeader.byteCount
        forEachResult { code, result, part in
            byteCount += MultiHeader.byteCount
            switch result {
            case .failed: byteCount += 4
            case .created:
                byteCount += JuteFields.byteCount(of: path(of: part))
                if code.returnsCreatedStat { byteCount += Stat.byteCount }
            case .changed: byteCount += Stat.byteCount
            case .done:
                if code == .createIfNotExists {
                    byteCount += JuteFields.byteCount(of: path(of: part))
                }
            }
        }
        return byteCount
    }

    func writeResults(to fields: inout JuteFields) {
        forEachResult { code, result, part in
            switch result {
            case .failed(let error):
                MultiHeader(type: -1, done: false, error: error).write(to: &fields)
                fields.write(error)
            case .created(let stat):
                let form = code.returnsCreatedStat ? OpCode.create2 : code
                MultiHeader(type: form.rawValue, done: false, error: 0).write(to: &fields)
                fields.write(path(of: part))
                if form == .create2 { stat.write(to: &fields) }
            case .changed(let stat):
                MultiHeader(type: code.rawValue, done: false, error: 0).write(to: &fields)
                stat.write(to: &fields)
            case .done:
                MultiHeader(type: code.rawValue, done: false, error: 0).write(to: &fields)
                if code == .createIfNotExists { fields.write(path(of: part)) }
            }
        }
        MultiHeader.end.write(to: &fields)
    }

    /// Visits each operation of the request, with the op code that the client used. A recursive
    /// removal is logged as deletes followed by a check; only the check is visited.
    @inline(__always)
    private func forEachResult(_ body: (OpCode, OperationResult, TxnParts.Part) -> Void) {
        guard let multi else { return }
        let (parts, results) = (multi.parts.list, multi.results)
        var operation = 0
        for index in parts.indices {
            let code = requestedCodes?[operation] ?? parts[index].type
            if code == .removeRecursive, parts[index].type == .delete { continue }
            body(code, results[index], parts[index])
            operation += 1
        }
    }
}

extension OpCode {
    /// For a create, whether its reply has the new node's stat.
    fileprivate var returnsCreatedStat: Bool { self != .create && self != .createIfNotExists }
}
