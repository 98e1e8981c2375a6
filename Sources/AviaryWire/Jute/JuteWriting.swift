public import NIOCore

extension ByteBuffer {
    package mutating func writeBool(_ value: Bool) {
        writeInteger(value ? 1 : 0, as: UInt8.self)
    }

    /// A buffer or string; nil is written as null.
    package mutating func writeJute(_ bytes: [UInt8]?) {
        guard let bytes else {
            writeInteger(-1, as: Int32.self)
            return
        }
        writeInteger(Int32(bytes.count))
        writeBytes(bytes)
    }

    package mutating func writeJute(_ string: ByteString?) {
        writeJute(string?.bytes)
    }

    package mutating func writeJute(_ path: Path) {
        writeJute(path.bytes)
    }

    package mutating func writeJute(_ bytes: RawSpan) {
        writeInteger(Int32(bytes.byteCount))
        writeBytes(bytes)
    }

    package mutating func writeVector<Element>(
        _ elements: [Element], _ writeElement: (inout ByteBuffer, Element) -> Void
    ) {
        writeInteger(Int32(elements.count))
        for element in elements { writeElement(&self, element) }
    }

    /// Writes a placeholder for the frame's length, which `endFrame` fills in.
    package mutating func beginFrame() -> Int {
        let start = writerIndex
        writeInteger(0, as: Int32.self)
        return start
    }

    package mutating func endFrame(_ start: Int) {
        setInteger(Int32(clamping: writerIndex - start - frameLengthByteCount), at: start)
    }
}

/// The size of a frame's length prefix.
let frameLengthByteCount = 4

/// A preallocated region for a record of known size, written field by field.
///
/// Every `ByteBuffer` write checks capacity and uniqueness, which costs more than the write itself.
/// Here those checks run once per record.
@safe @usableFromInline package struct JuteFields: ~Copyable {
    @usableFromInline let bytes: UnsafeMutableRawBufferPointer
    @usableFromInline var count = 0

    @inlinable init(_ bytes: UnsafeMutableRawBufferPointer) {
        unsafe self.bytes = unsafe bytes
    }

    @inlinable var isFull: Bool { unsafe count == bytes.count }

    @inlinable @inline(__always)
    package mutating func write<Value: FixedWidthInteger>(_ value: Value) {
        let end = count + MemoryLayout<Value>.size
        unsafe precondition(end <= bytes.count, "the record does not exceed its declared size")
        unsafe bytes.storeBytes(of: value.bigEndian, toByteOffset: count, as: Value.self)
        count = end
    }

    /// The encoded size of a buffer or string.
    @inlinable package static func byteCount(of source: RawSpan) -> Int { 4 + source.byteCount }

    /// The encoded size of a nullable buffer.
    package static func byteCount(of source: [UInt8]?) -> Int { 4 + (source?.count ?? 0) }

    @inlinable package func hasCapacity(for source: RawSpan) -> Bool {
        unsafe Self.byteCount(of: source) <= bytes.count - count
    }

    @inlinable package mutating func write(_ value: Bool) { write(value ? 1 : 0 as UInt8) }

    /// A buffer or string.
    @inlinable @inline(__always) package mutating func write(_ source: RawSpan) {
        write(Int32(source.byteCount))
        writeBytes(source)
    }

    /// Writes raw bytes, without a length prefix.
    @inlinable @inline(__always) package mutating func writeBytes(_ source: RawSpan) {
        let end = count + source.byteCount
        unsafe precondition(end <= bytes.count, "the record does not exceed its declared size")
        let place = unsafe bytes.baseAddress?.advanced(by: count)
        unsafe source.withUnsafeBytes { source in
            guard let start = source.baseAddress else { return }
            unsafe place?.copyMemory(from: start, byteCount: source.count)
        }
        count = end
    }

    /// A buffer or string; nil is written as null.
    @inlinable @inline(__always) package mutating func write(_ source: RawSpan?) {
        if let source { write(source) } else { write(Int32(-1)) }
    }

    package mutating func write(_ source: [UInt8]?) {
        write(source?.raw)
    }
}

extension ByteBuffer {
    /// - Precondition: `write` writes exactly `byteCount` bytes.
    @inlinable @inline(__always)
    package mutating func writeFields(byteCount: Int, _ write: (inout JuteFields) -> Void) {
        // Open-codes `writeWithUnsafeMutableBytes`, which NIO does not inline.
        if writableBytes < byteCount { reserveCapacity(minimumWritableBytes: byteCount) }
        let start = writerIndex
        setFields(at: start, byteCount: byteCount, write)
        moveWriterIndex(to: start + byteCount)
    }

    /// Overwrites a region within the capacity, and leaves the writer index alone.
    ///
    /// - Precondition: `write` writes exactly `byteCount` bytes.
    @inlinable @inline(__always)
    mutating func setFields(at start: Int, byteCount: Int, _ write: (inout JuteFields) -> Void) {
        unsafe withVeryUnsafeMutableBytes { all in
            precondition(start >= 0 && byteCount <= all.count &- start, "the region exists")
            let place = unsafe UnsafeMutableRawBufferPointer(
                start: all.baseAddress?.advanced(by: start), count: byteCount)
            var fields = unsafe JuteFields(place)
            write(&fields)
            precondition(fields.isFull, "the record has its declared size")
        }
    }

    /// Gives `write` a region of at least `byteCount` bytes, which it need not fill.
    package mutating func writeFields(atLeast byteCount: Int, _ write: (inout JuteFields) -> Void) {
        _ = unsafe writeWithUnsafeMutableBytes(minimumWritableBytes: byteCount) { storage in
            var fields = unsafe JuteFields(storage)
            write(&fields)
            return fields.count
        }
    }
}
