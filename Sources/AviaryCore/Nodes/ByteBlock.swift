/// A fixed number of bytes in one allocation. Unlike an array, it tells whether a snapshot shares it,
/// and has a header of 16 bytes instead of 32.
struct ByteBlock: Sendable {
    /// Mutated only while uniquely referenced, like an array's storage.
    nonisolated(unsafe) private var storage: ManagedBuffer<Void, UInt8>
    private let size: UInt32

    static let empty = ByteBlock(count: 0)
    /// The object's header, with the allocator's header and average padding.
    static let overheadBytes = 32

    /// The bytes are undefined until they are written.
    init(count: Int) {
        size = UInt32(count)
        unsafe storage = .create(minimumCapacity: count) { _ in }
    }

    var count: Int { Int(size) }

    @inline(__always)
    mutating func isShared() -> Bool { unsafe !isKnownUniquelyReferenced(&storage) }

    /// - Parameter owner: keeps this block alive and unchanged for as long as it is borrowed.
    @inline(__always) @_lifetime(borrow owner)
    func bytes(at offset: Int, count: Int, of owner: borrowing Znode) -> RawSpan {
        let span = unsafe RawSpan(_unsafeBytes: UnsafeRawBufferPointer(memory(offset, count)))
        return unsafe _overrideLifetime(span, borrowing: owner)
    }

    @inline(__always)
    mutating func write(_ bytes: RawSpan, at offset: Int) {
        precondition(!isShared(), "a snapshot's bytes never change")
        let target = unsafe memory(offset, bytes.byteCount)
        unsafe bytes.withUnsafeBytes { unsafe target.copyMemory(from: $0) }
    }

    @inline(__always)
    private func memory(_ offset: Int, _ length: Int) -> UnsafeMutableRawBufferPointer {
        precondition(offset >= 0 && length >= 0 && offset + length <= count, "within the block")
        return unsafe storage.withUnsafeMutablePointerToElements {
            unsafe UnsafeMutableRawBufferPointer(start: $0 + offset, count: length)
        }
    }
}
