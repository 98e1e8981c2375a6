/// A snapshot's compression, which its file suffix indicates.
///
/// Source: SnapStream, ZooKeeper 3.9.5 (`snapshot.compression.method`).
package enum SnapshotCompression: String, Hashable, Sendable, CaseIterable {
    case none = ""
    case gz
    case snappy

    /// Detects the compression from a file's magic bytes.
    package init(startingWith bytes: some Sequence<UInt8>) {
        if bytes.starts(with: SnappyStream.magic) {
            self = .snappy
        } else {
            self = bytes.starts(with: [0x1f, 0x8b]) ? .gz : .none
        }
    }

    /// The suffix after the zxid in the file's name.
    package var suffix: String { self == .none ? "" : ".\(rawValue)" }
}

/// Compresses a snapshot's chunks as they are written.
struct SnapshotCompressor {
    private enum Method {
        case gz(Gzip)
        case snappy
    }

    private let method: Method
    /// Buffered input that does not fill a block yet.
    private var rest: [UInt8] = []

    /// Returns nil for an uncompressed snapshot.
    init?(_ compression: SnapshotCompression) {
        switch compression {
        case .none: return nil
        case .gz: method = .gz(Gzip())
        case .snappy: method = .snappy
        }
    }

    /// The stream header, written before the first chunk.
    var head: [UInt8] {
        if case .snappy = method { return SnappyStream.head }
        return []
    }

    /// - Returns: the compressed output, which may be empty.
    mutating func add(_ bytes: [UInt8], isLast: Bool) -> [UInt8] {
        switch method {
        case .gz(let stream): return stream.add(bytes, isLast: isLast)
        case .snappy:
            rest += bytes
            var output: [UInt8] = []
            var start = 0
            while rest.count - start >= SnappyStream.blockByteCount
                || (isLast && start < rest.count)
            {
                let end = min(rest.count, start + SnappyStream.blockByteCount)
                let block = Snappy.compress(rest[start..<end])
                output += SnappyStream.length(block.count) + block
                start = end
            }
            rest.removeFirst(start)
            return output
        }
    }
}

/// The framing of snappy-java: a header, and then length-prefixed blocks.
enum SnappyStream {
    static let magic: [UInt8] = [0x82, 0x53, 0x4e, 0x41, 0x50, 0x50, 0x59, 0]
    /// The magic, a version, and the minimum compatible version.
    static let head = magic + length(1) + length(1)
    /// The size of a block before compression.
    static let blockByteCount = 32 << 10
    /// The largest block accepted when reading.
    static let maximumBlockByteCount = 1 << 20

    static func length(_ count: Int) -> [UInt8] {
        [24, 16, 8, 0].map { UInt8(count >> $0 & 0xff) }
    }
}
