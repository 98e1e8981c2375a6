import AviaryCore
import AviaryWire
import NIOCore

/// The constants of a snapshot file.
enum SnapshotFormat {
    /// "ZKSN".
    static let magic: Int32 = 0x5a4b_534e
    static let version: Int32 = 2
    static let databaseID: Int64 = -1
    static let headerByteCount = 16
    /// The marker that ends the nodes and each seal: the string `/`.
    static let end: [UInt8] = [0, 0, 0, 1, UInt8(ascii: "/")]
    /// The size of a checksum followed by `end`.
    static let sealByteCount = 13
    static let digestByteCount = 20
    static let zxidByteCount = 8
}

/// Writes a tree to a file, in pieces.
struct SnapshotWriter<Files: FileSystem & ~Copyable>: ~Copyable {
    private let file: String
    /// Whether the tree was received from a leader, in which case no digest is written.
    private let isReceived: Bool
    private var compressor: SnapshotCompressor?
    /// The number of bytes written so far.
    private(set) var byteCount = 0

    /// The bytes written and synced at a time: one large sync would stall the log's syncs.
    private static var pieceByteCount: Int { 64 << 10 }
    /// The bytes preallocated at a time. With delayed allocation, as in ext4, a log sync would
    /// otherwise wait for the snapshot's block allocation.
    private static var reserveByteCount: Int { 8 << 20 }
    private var reserved = 0
    /// The number of bytes synced at a time for a snapshot received from a leader. Nothing is
    /// logged until that snapshot is complete, so the syncs serve only to keep progress reports
    /// regular.
    private static var receivedSyncByteCount: Int { 4 << 20 }
    private var synced = 0

    init(file: String, _ compression: SnapshotCompression, isReceived: Bool = false) {
        self.file = file
        self.isReceived = isReceived
        compressor = SnapshotCompressor(compression)
    }

    mutating func write(
        _ snapshot: TreeSnapshot, to files: inout Files,
        didWrite: (Int) throws(StorageError) -> Void = { _ in }
    ) throws(StorageError) {
        try files.create(file)
        if let head = compressor?.head { try write(head.raw, to: &files) }
        var content = SnapshotContent(snapshot, isReceived: isReceived)
        var piece = ByteBuffer()
        piece.reserveCapacity(Self.pieceByteCount + 4096)
        while content.writeNext(to: &piece, atLeast: Self.pieceByteCount) {
            let before = byteCount
            if byteCount + piece.readableBytes > reserved {
                reserved = byteCount + piece.readableBytes + Self.reserveByteCount
                try files.extend(file, to: reserved)
            }
            try write(piece, to: &files, isLast: false)
            if !isReceived || byteCount - synced >= Self.receivedSyncByteCount {
                try files.sync(file)
                synced = byteCount
            }
            try didWrite(byteCount - before)
            piece.clear()
        }
        try write(piece, to: &files, isLast: true)
        if reserved > byteCount { try files.truncate(file, to: byteCount) }
        try files.sync(file)
        try files.close(file)
    }

    private mutating func write(
        _ piece: ByteBuffer, to files: inout Files, isLast: Bool
    ) throws(StorageError) {
        if let packed = compressor?.add([UInt8](piece.readableBytesView), isLast: isLast) {
            try write(packed.raw, to: &files)
        } else {
            try write(piece.readableBytesSpan, to: &files)
        }
    }

    private mutating func write(_ bytes: RawSpan, to files: inout Files) throws(StorageError) {
        if bytes.isEmpty { return }
        try files.write(bytes, to: file, at: byteCount)
        byteCount += bytes.byteCount
    }
}
