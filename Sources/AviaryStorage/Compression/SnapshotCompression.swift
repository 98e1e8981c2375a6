import AviaryWire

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

/// The decompressed contents of a snapshot.
///
/// The contents are held in memory, because the reader needs the total size: it identifies the
/// sections after the tree by the number of bytes remaining.
struct DecompressedSnapshot: Sendable {
    private var pieces: [[UInt8]] = []
    /// The offset at which each piece begins.
    private var starts: [Int] = []
    private(set) var count = 0
    private let maximumBytes: Int

    private static let readByteCount = 1 << 20

    /// Returns nil for an uncompressed snapshot.
    init?<Files: FileSystem & ~Copyable>(
        _ file: SnapshotFile, _ files: borrowing Files, maximumBytes: Int = .max
    ) throws(StorageError) {
        self.maximumBytes = maximumBytes
        switch file.compression {
        case .none: return nil
        case .gz: try readGzip(file, files)
        case .snappy: try readSnappy(file, files)
        }
        if count > maximumBytes { throw .treeTooLarge }
    }

    /// Returns fewer bytes than requested only at the end.
    func read(at offset: Int, count: Int) -> [UInt8] {
        var result: [UInt8] = []
        result.reserveCapacity(min(count, max(0, self.count - offset)))
        var index = (starts.partitioningIndex { $0 > offset }) - 1
        var offset = offset
        while result.count < count, pieces.indices.contains(index) {
            let inside = offset - starts[index]
            let part = pieces[index].dropFirst(inside).prefix(count - result.count)
            result += part
            offset += part.count
            index += 1
        }
        return result
    }

    private mutating func add(_ piece: [UInt8]) {
        if piece.isEmpty || count > maximumBytes { return }
        starts.append(count)
        pieces.append(piece)
        count += piece.count
    }

    private mutating func readGzip<Files: FileSystem & ~Copyable>(
        _ file: SnapshotFile, _ files: borrowing Files
    ) throws(StorageError) {
        let stream = Gunzip()
        var offset = 0
        while offset < file.size && !stream.isAtEnd {
            let bytes = try files.read(file.name, at: offset, count: Self.readByteCount)
            offset += bytes.count
            if bytes.isEmpty || !stream.add(bytes, { add($0) }) { break }
        }
        if !stream.isAtEnd { throw damage(file, files, offset) }
    }

    private mutating func readSnappy<Files: FileSystem & ~Copyable>(
        _ file: SnapshotFile, _ files: borrowing Files
    ) throws(StorageError) {
        var window = FileWindow(name: file.name, size: file.size)
        let headCount = SnappyStream.head.count
        guard try window.fill(files, from: 0, count: headCount),
            window.read(0..<SnappyStream.magic.count, { [UInt8](copying: $0) })
                == SnappyStream.magic
        else { throw damage(file, files, 0) }
        var offset = headCount
        while offset < file.size {
            guard try window.fill(files, from: offset, count: 4) else {
                throw damage(file, files, offset)
            }
            let length = Int(window.integer(at: offset, as: UInt32.self))
            guard length <= SnappyStream.maximumBlockByteCount,
                try window.fill(files, from: offset + 4, count: length)
            else { throw damage(file, files, offset) }
            do throws(Snappy.Damage) {
                add(
                    try window.read(offset + 4..<offset + 4 + length) {
                        bytes throws(Snappy.Damage) in
                        try Snappy.decompress(bytes, limit: SnappyStream.maximumBlockByteCount)
                    })
            } catch {
                throw damage(file, files, offset)
            }
            offset += 4 + length
        }
    }

    private func damage<Files: FileSystem & ~Copyable>(
        _ file: SnapshotFile, _ files: borrowing Files, _ offset: Int
    ) -> StorageError {
        StorageError(
            .corrupt,
            "\(files.directory)/\(file.name) cannot be decompressed from offset \(offset) on",
            file: file.name, offset: offset)
    }
}

extension [Int] {
    /// Binary search for the first index that satisfies the predicate. The array must be
    /// partitioned by it.
    fileprivate func partitioningIndex(_ isSo: (Int) -> Bool) -> Int {
        var (low, high) = (0, count)
        while low < high {
            let middle = (low + high) / 2
            if isSo(self[middle]) { high = middle } else { low = middle + 1 }
        }
        return low
    }
}
