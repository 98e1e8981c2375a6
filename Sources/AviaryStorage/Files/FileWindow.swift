import AviaryWire

/// The part of a file that is in memory; it moves as the file is read.
struct FileWindow: Sendable {
    let name: String
    /// Bytes in the file when reading began.
    let size: Int
    private(set) var bytes: [UInt8] = []
    /// The file offset of the first byte in the window.
    private(set) var start = 0

    /// How much is read at a time, unless one record is longer.
    private let readByteCount: Int

    static let usualByteCount = 1 << 20

    init(name: String, size: Int, readByteCount: Int = usualByteCount) {
        self.name = name
        self.readByteCount = readByteCount
        self.size = size
    }

    var end: Int { start + bytes.count }

    /// Ensures that the window holds `count` bytes from an offset.
    ///
    /// - Returns: false if the file is shorter. Never allocates more than the file's size.
    mutating func fill<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files, from offset: Int, count: Int
    ) throws(StorageError) -> Bool {
        if offset >= start && count <= end - offset { return true }
        guard count <= size - offset else { return false }
        let wanted = min(max(count, readByteCount), size - offset)
        bytes = try files.read(name, at: offset, count: wanted)
        start = offset
        return bytes.count >= count
    }

    /// The same for a file that may be compressed. Offsets and `size` then refer to its contents, and the
    /// window can only move forwards.
    mutating func fill<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files, from offset: Int, count: Int,
        through decompressor: inout SnapshotDecompressor?
    ) throws(StorageError) -> Bool {
        if decompressor == nil { return try fill(files, from: offset, count: count) }
        precondition(
            (start...end).contains(offset), "a stream is read without going back or skipping")
        guard count <= size - offset else { return false }

        bytes.removeFirst(offset - start)
        start = offset
        while bytes.count < count, let piece = try decompressor?.next(files) { bytes += piece }
        return bytes.count >= count
    }

    // MARK: Reading from the window
    // Passes a range of bytes, which must lie within the window, to `body`. A closure is needed
    // because a span of a `var` cannot be returned.

    func read<Result, Failure: Error>(
        _ offsets: Range<Int>, _ body: (RawSpan) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        try body(bytes.raw.extracting(offsets.lowerBound - start..<offsets.upperBound - start))
    }

    func byte(at offset: Int) -> UInt8 { bytes[offset - start] }

    func integer<Value: FixedWidthInteger & BitwiseCopyable>(
        at offset: Int, as type: Value.Type
    ) -> Value {
        let raw = bytes.raw
        return Value(
            bigEndian: unsafe raw.unsafeLoadUnaligned(fromByteOffset: offset - start, as: type))
    }

    func add(_ offsets: Range<Int>, to checksum: inout Adler32) {
        let raw = bytes.raw
        checksum.update(raw.extracting(offsets.lowerBound - start..<offsets.upperBound - start))
    }

    func checksum(of offsets: Range<Int>) -> Int64 {
        var checksum = Adler32()
        add(offsets, to: &checksum)
        return checksum.value
    }

    /// - Returns: the decoded value, and the number of bytes consumed.
    func decode<Value>(
        _ offsets: Range<Int>, _ body: (inout JuteReader) throws(WireError) -> Value
    ) throws(WireError) -> (value: Value, byteCount: Int) {
        let raw = bytes.raw
        var reader = JuteReader(
            raw.extracting(offsets.lowerBound - start..<offsets.upperBound - start))
        let value = try body(&reader)
        return (value, reader.position)
    }

    // MARK: Searching

    /// The offset just past the last non-zero byte at or after `offset`; nil if all are zero.
    mutating func endOfContent<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files, from offset: Int
    ) throws(StorageError) -> Int? {
        var found: Int?
        var next = offset
        while next < size {
            guard try fill(files, from: next, count: 1) else { break }
            if let last = read(next..<end, { $0.lastNonZero }) { found = next + last + 1 }
            next = end
        }
        return found
    }
}

extension RawSpan {
    /// The offset of the last byte that is not zero.
    var lastNonZero: Int? {
        var end = byteCount
        while end >= 8, unsafe unsafeLoadUnaligned(fromByteOffset: end - 8, as: UInt64.self) == 0 {
            end -= 8
        }
        while end > 0 {
            if unsafe unsafeLoad(fromByteOffset: end - 1, as: UInt8.self) != 0 { return end - 1 }
            end -= 1
        }
        return nil
    }
}
