import AviaryWire

/// A position in a setWatches request, so that a long one can be applied in slices. Each slice is a
/// valid request by itself, like the batches of ZooKeeper's Java client.
struct SetWatchesCursor: Sendable {
    /// The size of the Java client's batches: a few milliseconds' work.
    static let sliceBytes = 128 << 10

    /// When processing of the request began, in monotonic milliseconds.
    let begunAt: Int64
    private let listCount: Int
    /// The offset of the next path or list, after the request's zxid.
    private var offset = 0
    private var list = 0
    /// The paths left in the current list; nil if its count has not been read.
    private var pathsLeft: Int?

    init(_ code: OpCode, at now: Now) {
        (begunAt, listCount) = (now.monotonicMilliseconds, code == .setWatches ? 3 : 5)
    }

    var isAtEnd: Bool { list == listCount }

    /// Whether at most one slice is left of a body of this size.
    func isAtLastSlice(of byteCount: Int) -> Bool {
        isAtEnd || byteCount - offset <= Self.sliceBytes
    }

    /// - Parameter body: a reader at the start of the request's body.
    mutating func nextSlice(of body: JuteReader) throws(WireError) -> SetWatchesRequest {
        var reader = body
        let seen = Zxid(try reader.readLong())
        let start = reader.position
        try reader.skip(offset)
        var lists = [[Path]](repeating: [], count: 5)
        var next = self
        while next.list < listCount, next.offset - offset < Self.sliceBytes {
            if let left = next.pathsLeft {
                lists[next.list].append(try reader.readPath())
                next.pathsLeft = left - 1
            } else {
                guard let count = try reader.readCount(elementSize: 4) else {
                    throw .unexpectedNull
                }
                next.pathsLeft = count
            }
            if next.pathsLeft == 0 { (next.list, next.pathsLeft) = (next.list + 1, nil) }
            next.offset = reader.position - start
        }
        self = next
        return SetWatchesRequest(
            relativeZxid: seen, data: lists[0], exist: lists[1], child: lists[2],
            persistent: SetWatchesRequest.Persistent(plain: lists[3], recursive: lists[4]))
    }
}
