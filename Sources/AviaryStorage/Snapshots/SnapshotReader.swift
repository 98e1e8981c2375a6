import AviaryCore
import AviaryWire

/// Reads a snapshot into a tree, a window at a time.
///
/// Source: FileSnap.deserialize and SerializeUtils, ZooKeeper 3.9.5. Which parts follow the tree is
/// inferred from the bytes remaining, not from settings.
struct SnapshotReader {
    private var window: FileWindow
    private var decompressor: SnapshotDecompressor?
    /// The next byte to read.
    private var offset = 0
    private var checksum = Adler32()
    /// The offset up to which the checksum is computed; the window never moves past it.
    private var summed = 0

    private static let windowByteCount = 1 << 20

    /// A snapshot's metadata.
    struct Trailer: Sendable {
        /// The transaction that the digest belongs to; until it is replayed the tree may be fuzzy.
        /// Nil if there is no digest.
        var digestZxid: Zxid?
        var digest: UInt64 = 0
        /// The highest zxid anywhere in the snapshot, including node stats. Transactions after the
        /// zxid in the file's name may or may not be in the tree.
        var reach = Zxid.zero
        /// Nodes that name an access control list which the snapshot does not hold.
        var nodesWithoutList = 0
    }

    init<Files: FileSystem & ~Copyable>(
        _ file: SnapshotFile, in files: borrowing Files, maximumBytes: Int = .max
    ) throws(StorageError) {
        window = try SnapshotDecompressor.window(on: file, files, maximumBytes: maximumBytes)
        decompressor = SnapshotDecompressor(file)
    }

    /// - Throws: `corrupt` if the file is not an intact snapshot. The tree is then unusable.
    mutating func read<Files: FileSystem & ~Copyable>(
        into tree: inout DataTree, from files: borrowing Files
    ) throws(StorageError) -> Trailer {
        var loader = SnapshotLoader(refusesDuplicates: false)
        try walkTables(files) { loader.load($0, into: &tree) }
        var trailer = try walkNodes(files) { loader.load($0, from: $1, into: &tree) }
        if let wrong = loader.finish(&tree) { throw damage(files, wrong) }
        trailer.nodesWithoutList = loader.nodesWithoutList
        return trailer
    }

    /// Reads the whole snapshot for its metadata, without building a tree.
    ///
    /// - Throws: `corrupt` if the file is not an intact snapshot.
    mutating func survey<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files
    ) throws(StorageError) -> Trailer {
        try walkTables(files) { _ in }
        return try walkNodes(files) { _, _ in nil }
    }

    /// Reads everything before the nodes.
    private mutating func walkTables<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files, _ body: (SnapshotRecord) -> Void
    ) throws(StorageError) {
        let magic = try record(files) { reader throws(WireError) in
            let magic = try reader.readInt()
            try reader.skip(SnapshotFormat.headerByteCount - 4)
            return magic
        }
        guard magic == SnapshotFormat.magic else {
            throw damage(files, "has no valid snapshot header")
        }
        try walkTable(files, SnapshotRecord.session(from:), body)
        try walkTable(files, SnapshotRecord.list(from:), body)
    }

    /// Reads the nodes and everything after them.
    ///
    /// - Parameter body: receives each node, and returns an error description or nil.
    private mutating func walkNodes<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files, _ body: (SnapshotNode, borrowing JuteReader) -> String?
    ) throws(StorageError) -> Trailer {
        var trailer = Trailer()
        var wrong: String?
        while true {
            do throws(WireError) {
                wrong = try walkWindow(&trailer.reach, body)
                break
            } catch {
                try widen(files, after: error)
            }
        }
        if let wrong { throw damage(files, wrong) }
        try checkSeal(files)
        try readDigest(files, into: &trailer)
        return trailer
    }

    /// Reads nodes directly from the window, until the last node or until `body` returns an error.
    ///
    /// - Throws: at the first node that is corrupt, or does not end in the window.
    private mutating func walkWindow(
        _ reach: inout Zxid, _ body: (SnapshotNode, borrowing JuteReader) -> String?
    ) throws(WireError) -> String? {
        let (bytes, start) = (window.bytes, offset)
        var reader = JuteReader(bytes.raw.extracting(droppingFirst: start - window.start))
        while true {
            let next = try SnapshotNode(from: &reader)
            offset = start + reader.position
            guard let node = next else { return nil }
            reach = max(reach, node.newestZxid)
            if let wrong = body(node, reader) { return wrong }
        }
    }

    /// Reads a count followed by that many records.
    private mutating func walkTable<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files, _ decode: (inout JuteReader) throws(WireError) -> SnapshotRecord,
        _ body: (SnapshotRecord) -> Void
    ) throws(StorageError) {
        let count = try record(files) { reader throws(WireError) in try reader.readInt() }
        for _ in 0..<max(0, count) { body(try record(files, decode)) }
    }

    /// Reads the digest section if the file is long enough to have one, and then the last zxid if
    /// present.
    private mutating func readDigest<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files, into trailer: inout Trailer
    ) throws(StorageError) {
        let zxidSectionByteCount = 8 + SnapshotFormat.sealByteCount
        if window.size - offset > zxidSectionByteCount {
            let (zxid, version, digest) = try record(files) { reader throws(WireError) in
                (Zxid(try reader.readLong()), try reader.readInt(), try reader.readLong())
            }
            try checkSeal(files)
            trailer.reach = max(trailer.reach, zxid)
            // A server that has not applied any transaction yet writes zero for both fields.
            let isEmpty = zxid == .zero && digest == 0
            if !isEmpty && version == TxnDigest.currentVersion {
                trailer.digestZxid = zxid
                trailer.digest = UInt64(bitPattern: digest)
            }
        }
        if window.size - offset == zxidSectionByteCount {
            let last = try record(files) { reader throws(WireError) in try reader.readLong() }
            trailer.reach = max(trailer.reach, Zxid(last))
        }
    }

    private mutating func checkSeal<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files
    ) throws(StorageError) {
        sum()
        let expected = checksum.value
        let (found, end) = try record(files) { reader throws(WireError) in
            (try reader.readLong(), try reader.readBuffer())
        }
        guard found == expected, end == Path.root.bytes else {
            throw damage(files, "does not match its checksum")
        }
    }

    // MARK: Records

    /// Decodes a record, widening the window as needed.
    private mutating func record<Files: FileSystem & ~Copyable, Value>(
        _ files: borrowing Files, _ decode: (inout JuteReader) throws(WireError) -> Value
    ) throws(StorageError) -> Value {
        while true {
            do throws(WireError) {
                let (value, byteCount) = try window.decode(offset..<window.end, decode)
                offset += byteCount
                return value
            } catch {
                try widen(files, after: error)
            }
        }
    }

    /// Refills the window with more of the file, starting at the record that did not fit.
    private mutating func widen<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files, after error: WireError
    ) throws(StorageError) {
        let inWindow = window.end - offset
        let rest = window.size - offset
        let isHopeless =
            switch error {
            case .truncated: false
            case .lengthOutOfBounds(let length): length < 0 || Int(length) > rest
            case .unexpectedNull, .unknownType, .outdatedMember: true
            }
        guard !isHopeless, inWindow < rest else {
            throw damage(files, "is corrupt", cause: "\(error)")
        }
        sum()
        let wanted = min(max(Self.windowByteCount, 2 * inWindow), rest)
        guard try window.fill(files, from: offset, count: wanted, through: &decompressor) else {
            throw damage(files, "was truncated while it was read")
        }
    }

    /// Adds the bytes read since the last call to the checksum.
    private mutating func sum() {
        window.add(summed..<offset, to: &checksum)
        summed = offset
    }

    private func damage<Files: FileSystem & ~Copyable>(
        _ files: borrowing Files, _ what: String, cause: String? = nil
    ) -> StorageError {
        let reason = cause.map { " (\($0))" } ?? ""
        return StorageError(
            .corrupt, "\(files.directory)/\(window.name) \(what)\(reason), at offset \(offset)",
            file: window.name, offset: offset, cause: cause)
    }
}
