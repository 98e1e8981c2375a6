import AviaryClient

/// A path, and the expected size of the reply to a request for it. With that size, the client keeps
/// a recipe's reads from delaying the confirmation of a lock.
struct SizedPath {
    let path: Path
    /// Nil if it is unknown.
    var replyBytes: Int?

    func request<Reply>(_ make: (Path) -> Request<Reply>) -> Request<Reply> {
        var request = make(path)
        if let replyBytes { request.pacing = .expecting(replyBytes: replyBytes) }
        return request
    }
}

extension ZooKeeper {
    /// A batch may always have this many requests and reply bytes.
    private static let minimumBatch = (count: 256, bytes: 256 << 10)

    /// Takes the requests that a recipe submits before it waits; nil if none are left. Batches grow
    /// with the client's send window, so a fast link needs few round trips, and on a slow one the
    /// application's own requests do not wait long.
    func nextBatch(of targets: inout ArraySlice<SizedPath>) -> ArraySlice<SizedPath>? {
        guard !targets.isEmpty else { return nil }
        let capacity = self.capacity
        var bytes = max(Self.minimumBatch.bytes, capacity.replyBytes)
        let batch = targets.prefix(max(Self.minimumBatch.count, capacity.requests / 16)).prefix {
            target in
            defer {
                bytes -= target.replyBytes ?? Self.minimumBatch.bytes / Self.minimumBatch.count
            }
            return bytes > 0
        }
        targets = targets.dropFirst(batch.count)
        return batch
    }
}

extension Stat {
    /// The size allowed for a stat with a reply header, or with a child's name.
    static let replyBytes = 128

    /// The approximate size of the reply to a read of this node.
    var dataReplyBytes: Int { Self.replyBytes + Int(dataLength) }

    /// The approximate size of a listing of this node's children with their stats.
    var listingReplyBytes: Int { Self.replyBytes * (1 + Int(numChildren)) }
}
