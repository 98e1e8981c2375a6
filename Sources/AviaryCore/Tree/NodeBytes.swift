import AviaryWire

/// A node's name and data in one allocation. The overhead is 20 bytes, or 28 if the name or the
/// data is very long; an array's overhead is 32 bytes.
struct NodeBytes: Sendable {
    /// The first four bytes: 8 bits for the name's length, 22 bits for the data's length, and two
    /// flags. If either length does not fit, both lengths follow the tag as 32-bit integers.
    ///
    /// Not stored in the buffer's own header, because Swift checks every access to that for
    /// exclusivity.
    private struct Tag: BitwiseCopyable {
        private(set) var bits: UInt32

        static let maximumDataBytes = (1 << 22) - 1
        /// The name length that means that both lengths follow the tag.
        static let long: UInt32 = 0xff
        private static let uncountedMark: UInt32 = 1 << 30
        private static let nullDataMark: UInt32 = 1 << 31

        init(name: Int, data: Int, dataIsNull: Bool, isCounted: Bool) {
            let isShort = name < Int(Self.long) && data <= Self.maximumDataBytes
            bits = isShort ? UInt32(name) | UInt32(data) << 8 : Self.long
            if dataIsNull { bits |= Self.nullDataMark }
            if !isCounted { bits |= Self.uncountedMark }
        }

        var isLong: Bool { bits & Self.long == Self.long }
        /// This and `dataLength` are valid only if `isLong` is false.
        var nameLength: Int { Int(bits & Self.long) }
        var dataLength: Int { Int(bits >> 8) & Self.maximumDataBytes }
        var isCounted: Bool { bits & Self.uncountedMark == 0 }
        var dataIsNull: Bool { bits & Self.nullDataMark != 0 }
        /// The size of the tag and any long lengths, which is the offset of the name.
        var byteCount: Int { isLong ? 12 : 4 }

        mutating func noteData() { bits &= ~Self.nullDataMark }
    }

    /// Mutated only while uniquely referenced, like an array's storage.
    nonisolated(unsafe) private var storage: ManagedBuffer<Void, UInt8>

    init(name: RawSpan, data: RawSpan?, isCounted: Bool) {
        precondition(name.byteCount <= Int(Int32.max), "a name fits in a frame")
        let dataCount = data?.byteCount ?? 0
        let tag = Tag(
            name: name.byteCount, data: dataCount, dataIsNull: data == nil, isCounted: isCounted)
        let count = name.byteCount + dataCount
        unsafe storage = .create(minimumCapacity: tag.byteCount + count) { _ in }
        self.tag = tag
        if tag.isLong {
            unsafe start.storeBytes(of: UInt32(name.byteCount), toByteOffset: 4, as: UInt32.self)
            unsafe start.storeBytes(of: UInt32(dataCount), toByteOffset: 8, as: UInt32.self)
        }
        let raw = unsafe memory
        unsafe name.withUnsafeBytes { unsafe raw.copyMemory(from: $0) }
        if let data { unsafe Self.copy(data, to: raw, at: name.byteCount) }
    }

    /// The value in a vacant slot.
    static let none = NodeBytes(name: RawSpan(), data: nil, isCounted: false)

    private var start: UnsafeMutableRawPointer {
        unsafe storage.withUnsafeMutablePointerToElements { UnsafeMutableRawPointer($0) }
    }
    private var tag: Tag {
        get { unsafe start.load(as: Tag.self) }
        set { unsafe start.storeBytes(of: newValue, as: Tag.self) }
    }
    var nameLength: Int {
        let tag = tag
        return tag.isLong
            ? Int(unsafe start.load(fromByteOffset: 4, as: UInt32.self)) : tag.nameLength
    }
    var dataLength: Int {
        let tag = tag
        return tag.isLong
            ? Int(unsafe start.load(fromByteOffset: 8, as: UInt32.self)) : tag.dataLength
    }
    var dataIsNull: Bool { tag.dataIsNull }
    /// Whether the tree's digest covers the node. Nodes below `/zookeeper` are excluded.
    var isCounted: Bool { tag.isCounted }

    var name: RawSpan {
        @_lifetime(borrow self) get { all.extracting(first: nameLength) }
    }
    var data: RawSpan {
        @_lifetime(borrow self) get { all.extracting(droppingFirst: nameLength) }
    }

    private var all: RawSpan {
        @_lifetime(borrow self) get {
            let span = unsafe RawSpan(_unsafeBytes: UnsafeRawBufferPointer(memory))
            return unsafe _overrideLifetime(span, borrowing: self)
        }
    }

    /// Name and data; valid only while this value is alive.
    private var memory: UnsafeMutableRawBufferPointer {
        unsafe UnsafeMutableRawBufferPointer(
            start: start + tag.byteCount, count: nameLength + dataLength)
    }

    /// Writes the data as a jute buffer, preserving null.
    @inline(__always)
    func writeData(to fields: inout JuteFields) {
        if dataIsNull { fields.write(Int32(-1)) } else { fields.write(data) }
    }

    /// The size of the allocation if a snapshot shares it, and otherwise 0.
    mutating func sharedByteCount() -> Int {
        unsafe isKnownUniquelyReferenced(&storage)
            ? 0 : Self.overheadBytes + nameLength + dataLength
    }

    /// The object's header and the tag, with the allocator's header and average padding.
    private static let overheadBytes = 36

    mutating func setData(_ data: RawSpan?) {
        // Most new values are as long as the old one, so overwriting in place saves an allocation.
        if let data, data.byteCount == dataLength, unsafe isKnownUniquelyReferenced(&storage) {
            tag.noteData()
            unsafe Self.copy(data, to: memory, at: nameLength)
        } else {
            let changed = NodeBytes(name: name, data: data, isCounted: isCounted)
            self = changed
        }
    }

    private static func copy(
        _ data: RawSpan, to raw: UnsafeMutableRawBufferPointer, at offset: Int
    ) {
        let rest = unsafe UnsafeMutableRawBufferPointer(rebasing: raw[offset...])
        unsafe data.withUnsafeBytes { unsafe rest.copyMemory(from: $0) }
    }
}
