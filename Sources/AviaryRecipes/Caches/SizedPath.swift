import AviaryClient

/// A path, and the expected size of the reply to a request for it. With that size, the client keeps
/// a recipe's reads from delaying the confirmation of a lock.
struct SizedPath {
    /// The most requests, and the most reply bytes, that a recipe submits before it waits.
    static let batchLimit = (count: 256, bytes: 1 << 20)

    let path: Path
    /// Nil if it is unknown.
    var replyBytes: Int?

    func request<Reply>(_ make: (Path) -> Request<Reply>) -> Request<Reply> {
        var request = make(path)
        if let replyBytes { request.pacing = .expecting(replyBytes: replyBytes) }
        return request
    }
}

extension [SizedPath] {
    /// Consecutive runs within `batchLimit`. A larger reply is a batch by itself.
    var batches: [ArraySlice<SizedPath>] {
        var batches: [ArraySlice<SizedPath>] = []
        var (start, bytes) = (0, 0)
        for index in indices {
            let size = self[index].replyBytes ?? 0
            if index - start == SizedPath.batchLimit.count
                || index > start && bytes + size > SizedPath.batchLimit.bytes
            {
                batches.append(self[start..<index])
                (start, bytes) = (index, 0)
            }
            bytes += size
        }
        return isEmpty ? [] : batches + [self[start...]]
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
