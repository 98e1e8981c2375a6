import AviaryWire

/// Decompresses a snapshot from its start, one piece of bounded size at a time.
struct SnapshotDecompressor {
    private enum Method {
        case gz(Gunzip)
        case snappy
    }

    private let method: Method
    private var compressed: FileWindow
    /// The next byte of the file to decompress.
    private var offset = 0

    private static let readByteCount = 64 << 10

    /// Returns nil for an uncompressed snapshot.
    init?(_ file: SnapshotFile) {
        switch file.compression {
        case .none: return nil
        case .gz: method = .gz(Gunzip())
        case .snappy: method = .snappy
        }
        compressed = FileWindow(name: file.name, size: file.size, readByteCount: Self.readByteCount)
    }

    /// A window on a snapshot's contents, to be filled by `FileWindow.fill(_:from:count:through:)`.
    ///
    /// A reader identifies the sections after the tree by the number of bytes that remain, so a
    /// compressed file is read once just to count them.
    ///
    /// - Throws: `corrupt` if the file cannot be decompressed to its end.
    static func window<Files: FileSystem & ~Copyable>(
        on file: SnapshotFile, _ files: borrowing Files, maximumBytes: Int = .max
    ) throws(StorageError) -> FileWindow {
        if file.size > maximumBytes { throw .treeTooLarge }
        guard var counter = SnapshotDecompressor(file) else {
            return FileWindow(name: file.name, size: file.size)
        }

        var size = 0
        while let piece = try counter.next(files) {
            size += piece.count
            if size > maximumBytes { throw .treeTooLarge }
        }
        return FileWindow(name: file.name, size: size)
    }

    /// The next piece, which may be empty; nil at the end.
    mutating func next<Files: FileSystem & ~Copyable>(_ files: borrowing Files) throws(StorageError)
        -> [UInt8]?
    {
        switch method {
        case .gz(let stream): try next(of: stream, files)
        case .snappy: try nextSnappyBlock(files)
        }
    }

    private mutating func next<Files: FileSystem & ~Copyable>(
        of stream: Gunzip, _ files: borrowing Files
    ) throws(StorageError) -> [UInt8]? {
        if stream.isAtEnd { return nil }
        guard try compressed.fill(files, from: offset, count: 1),
            let step = compressed.read(offset..<compressed.end, { stream.decompress($0) })
        else { throw damage(files) }
        offset += step.consumed
        return step.piece
    }

    private mutating func nextSnappyBlock<Files: FileSystem & ~Copyable>(_ files: borrowing Files)
        throws(StorageError) -> [UInt8]?
    {
        if offset == 0 {
            guard try compressed.fill(files, from: 0, count: SnappyStream.head.count),
                compressed.bytes.starts(with: SnappyStream.magic)
            else { throw damage(files) }
            offset = SnappyStream.head.count
        }
        if offset == compressed.size { return nil }

        guard try compressed.fill(files, from: offset, count: 4) else { throw damage(files) }
        let length = Int(compressed.integer(at: offset, as: UInt32.self))
        let block = offset + 4..<offset + 4 + length
        guard length <= SnappyStream.maximumBlockByteCount,
            try compressed.fill(files, from: block.lowerBound, count: length),
            let piece = compressed.read(
                block, { try? Snappy.decompress($0, limit: SnappyStream.maximumBlockByteCount) })
        else { throw damage(files) }
        offset = block.upperBound
        return piece
    }

    private func damage<Files: FileSystem & ~Copyable>(_ files: borrowing Files) -> StorageError {
        StorageError(
            .corrupt,
            "\(files.directory)/\(compressed.name) cannot be decompressed from offset \(offset) on",
            file: compressed.name, offset: offset)
    }
}
