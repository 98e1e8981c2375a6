import AviaryWire

/// The paths of the next few pipelined requests, whose nodes can be prefetched together.
///
/// In a large tree a look-up is a chain of cache misses: the index, the node, and its name. Taking
/// each step for all paths at once lets the processor overlap those misses.
struct LookupBatch {
    /// Smaller trees mostly stay in the processor's cache, and gain nothing.
    static let minimumNodes = 50_000
    /// A batch ends after this many bytes of requests, or before a frame that is longer.
    static let maximumBytes = 8192

    private(set) var hashes = InlineArray<64, UInt32>(repeating: 0)
    private(set) var count = 0
    /// The offset after the last frame that the batch covers.
    private(set) var end: Int

    fileprivate init() { end = 0 }

    /// Collects the paths of the complete frames from an offset on. Malformed requests and those
    /// without a path are skipped.
    init(_ bytes: RawSpan, from start: Int, hasher: ByteHasher) {
        end = start
        let frames = FrameDecoder(maximumLength: Self.maximumBytes)
        while count < hashes.count, end - start < Self.maximumBytes,
            let frame = try? frames.nextFrame(in: bytes, from: end)
        {
            try? add(JuteReader(bytes.extracting(frame)), hasher)
            end = frame.upperBound
        }
    }

    /// Collects the paths of a multi's next operations, as long as they set data. `end` is a
    /// position in the multi's reader.
    init(setsOf operations: MultiBody, hasher: ByteHasher) {
        var rest = copy operations
        end = rest.reader.position
        while count < hashes.count, (try? rest.next()) == .setData,
            (try? add(.setData, from: &rest.reader, hasher)) != nil
        {
            end = rest.reader.position
        }
    }

    private mutating func add(_ request: JuteReader, _ hasher: ByteHasher) throws(WireError) {
        var body = MultiBody(request)
        guard let code = OpCode(rawValue: try RequestHeader(from: &body.reader).type) else {
            return
        }
        guard code == .multi || code == .multiRead else {
            return try add(code, from: &body.reader, hasher)
        }
        while count < hashes.count, let operation = try body.next() {
            try add(operation, from: &body.reader, hasher)
        }
    }

    private mutating func add(
        _ code: OpCode, from reader: inout JuteReader, _ hasher: ByteHasher
    ) throws(WireError) {
        let operation = try OperationOutline(code, from: &reader)
        add(path: reader.span(operation.path), hasher)
    }

    /// Adds the paths of a log entry, as far as there is room.
    fileprivate mutating func add(entry: RawSpan, _ hasher: ByteHasher) throws(WireError) {
        var reader = JuteReader(entry)
        let type = try TxnHeader(from: &reader).type
        guard type == .multi else { return try add(record: reader, of: type, hasher) }

        for _ in 0..<max(0, try reader.readInt()) {
            guard count < hashes.count, let type = OpCode(rawValue: try reader.readInt()) else {
                return
            }
            let record = try reader.readPresentRange()
            try add(record: JuteReader(reader.span(record)), of: type, hasher)
        }
    }

    private mutating func add(record: JuteReader, of type: OpCode, _ hasher: ByteHasher)
        throws(WireError)
    {
        guard type.beginsWithPath else { return }
        var reader = record
        let path = try reader.readPresentRange()
        add(path: reader.span(path), hasher)
    }

    private mutating func add(path: RawSpan, _ hasher: ByteHasher) {
        hashes[count] = hasher.hash(path)
        count += 1
    }
}

extension DataTree {
    /// Loads the batch's nodes into the processor's cache. It has no other effect.
    func prefetch(_ batch: borrowing LookupBatch) {
        var sum: UInt64 = 0
        var ids = batch.hashes
        let places = 0..<batch.count
        for place in places { sum &+= index.homeSlot(of: batch.hashes[place]) }
        for place in places {
            ids[place] = index.find(hash: batch.hashes[place]) { _ in true } ?? NodeID.root.rawValue
        }
        for place in places {
            sum &+= nodes.read(NodeID(ids[place])) {
                UInt64($0.parent.rawValue) &+ UInt64(truncatingIfNeeded: $0.czxid.rawValue)
                    &+ UInt64($0.nameLength)
            }
        }
        for place in places {
            sum &+= nodes.read(NodeID(ids[place])) {
                UInt64($0.numChildren) &+ ($0.nameLength > 0 ? UInt64($0.name.byte(at: 0)) : 0)
            }
        }
        Self.use(sum)
    }

    /// Keeps the compiler from removing the loads that produced a value.
    @inline(never) @_optimize(none)
    private static func use(_ value: UInt64) {}
}

extension DataTree {
    /// - Returns: the offset after the requests whose nodes were prefetched.
    @inline(never)
    func prefetch(requests bytes: RawSpan, from offset: Int) -> Int {
        let batch = LookupBatch(bytes, from: offset, hasher: hasher)
        prefetch(batch)
        return batch.end
    }

    /// For the transactions that a learner is about to apply. A malformed one is left to the apply.
    @inline(never)
    func prefetch(transactions run: ProposalRun) {
        var batch = LookupBatch()
        run.forEachEntry { _, entry in
            try? batch.add(entry: entry, hasher)
            // The other half is room for the next multi.
            guard batch.count >= batch.hashes.count / 2 else { return }
            prefetch(batch)
            batch = LookupBatch()
        }
        prefetch(batch)
    }

    /// For a multi that is too long for a batch of requests. Its leading sets are prefetched as it
    /// is prepared.
    ///
    /// - Returns: the position at which to call this again.
    @inline(never)
    func prefetch(setsOf operations: MultiBody) -> Int {
        let batch = LookupBatch(setsOf: operations, hasher: hasher)
        prefetch(batch)
        return batch.count == 0 ? .max : batch.end
    }
}
