import AviaryWire

/// The full paths of parents with many children. A look-up compares a path with one of these
/// instead of visiting every ancestor, at two cache misses each.
struct ParentPaths: Sendable {
    /// Shorter paths are not stored: they have few ancestors, which are likely to be in the
    /// processor's cache.
    static let minimumLength = 32
    /// Enough for about 40,000 parents. Look-ups below parents that do not fit visit each ancestor
    /// instead.
    static let maximumBytes = 4 << 20

    private struct Header: BitwiseCopyable {
        let id: UInt32
        let length: UInt32

        static var byteCount: Int { MemoryLayout<Header>.size }
    }

    /// A header and a path for each parent, in one allocation so that they share pages.
    private var records: [UInt8] = []
    /// Maps a parent to the offset of its record.
    private var index = HashIndex()
    /// The size of the records that were removed from the index.
    private var unusedBytes = 0

    var count: Int { index.count }

    var byteCount: Int { records.count + index.count * HashIndex.bytesPerEntry }

    /// Whether a node has this path; nil if its path is not stored.
    @inline(__always)
    func confirms(_ path: RawSpan, of id: NodeID) -> Bool? {
        guard let offset = offset(of: id) else { return nil }
        let all = records.raw
        let start = offset + Header.byteCount
        return all.extracting(start..<start + Int(header(at: offset).length)).isEqual(to: path)
    }

    /// Stores a parent's path if that costs about a byte per child, or less.
    @inline(__always)
    mutating func offer(_ path: RawSpan, of id: NodeID, numChildren: Int32) {
        if path.byteCount < Self.minimumLength || path.byteCount > numChildren { return }
        if byteCount + path.byteCount <= Self.maximumBytes, offset(of: id) == nil {
            append(path, of: id)
        }
    }

    /// Removes a node's stored path. Call when the node loses its last child, which is always
    /// before its id can be reused.
    mutating func remove(_ id: NodeID) {
        guard let offset = offset(of: id) else { return }
        index.remove(hash: id.uniqueHash, UInt32(offset))
        unusedBytes += Header.byteCount + Int(header(at: offset).length)
        if unusedBytes > records.count / 2 { self = compacted() }
    }

    private func compacted() -> ParentPaths {
        var result = ParentPaths()
        let all = records.raw
        var offset = 0
        while offset < all.byteCount {
            let header = header(at: offset)
            let end = offset + Header.byteCount + Int(header.length)
            if self.offset(of: NodeID(header.id)) == offset {
                result.append(
                    all.extracting(offset + Header.byteCount..<end), of: NodeID(header.id))
            }
            offset = end
        }
        return result
    }

    private mutating func append(_ path: RawSpan, of id: NodeID) {
        index.insert(hash: id.uniqueHash, UInt32(records.count))
        let header = Header(id: id.rawValue, length: UInt32(path.byteCount))
        unsafe withUnsafeBytes(of: header) { unsafe records.append(contentsOf: $0) }
        records.append(path)
    }

    @inline(__always)
    private func offset(of id: NodeID) -> Int? {
        index.find(hash: id.uniqueHash) { _ in true }.map { Int($0) }
    }

    @inline(__always)
    private func header(at offset: Int) -> Header {
        let all = records.raw
        return unsafe all.unsafeLoadUnaligned(fromByteOffset: offset, as: Header.self)
    }
}
