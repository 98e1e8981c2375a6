import CZlib

/// A streaming gzip decompressor. Its buffer pointers are valid only during a call.
@safe final class Gunzip {
    private var stream = unsafe z_stream()
    private let isReady: Bool
    private(set) var isAtEnd = false

    private static let windowBits: Int32 = 15
    /// Added to the window bits to select the gzip header and checksum.
    private static let gzip: Int32 = 16
    private static let pieceByteCount = 64 << 10

    init() {
        let size = unsafe Int32(MemoryLayout<z_stream>.size)
        isReady =
            unsafe inflateInit2_(&stream, Self.windowBits + Self.gzip, ZLIB_VERSION, size) == Z_OK
    }

    deinit { _ = unsafe inflateEnd(&stream) }

    /// Decompresses as much of the bytes as fits into one piece.
    ///
    /// - Returns: nil if the bytes are not valid gzip.
    func decompress(_ bytes: RawSpan) -> (piece: [UInt8], consumed: Int)? {
        guard isReady else { return nil }
        var result = Z_OK
        let piece = unsafe bytes.withUnsafeBytes { input in
            // zlib does not write to its input, although the type of the pointer allows it.
            unsafe stream.next_in = UnsafeMutablePointer(
                mutating: input.baseAddress?.assumingMemoryBound(to: UInt8.self))
            unsafe stream.avail_in = UInt32(input.count)
            return unsafe [UInt8](unsafeUninitializedCapacity: Self.pieceByteCount) {
                output, count in
                unsafe stream.next_out = output.baseAddress
                unsafe stream.avail_out = UInt32(Self.pieceByteCount)
                result = unsafe inflate(&stream, Z_NO_FLUSH)
                count = unsafe Self.pieceByteCount - Int(stream.avail_out)
            }
        }

        guard result == Z_OK || result == Z_STREAM_END else { return nil }
        isAtEnd = result == Z_STREAM_END
        return unsafe (piece, bytes.byteCount - Int(stream.avail_in))
    }
}

/// A streaming gzip compressor. Its buffer pointers are valid only during a call.
@safe final class Gzip {
    private var stream = unsafe z_stream()
    private let isReady: Bool

    private static let windowBits: Int32 = 15
    private static let gzip: Int32 = 16
    private static let memoryLevel: Int32 = 8
    private static let pieceByteCount = 64 << 10

    init() {
        let size = unsafe Int32(MemoryLayout<z_stream>.size)
        isReady =
            unsafe deflateInit2_(
                &stream, Z_DEFAULT_COMPRESSION, Z_DEFLATED, Self.windowBits + Self.gzip,
                Self.memoryLevel, Z_DEFAULT_STRATEGY, ZLIB_VERSION, size) == Z_OK
    }

    deinit { _ = unsafe deflateEnd(&stream) }

    /// - Parameter isLast: these bytes end the stream.
    /// - Returns: the compressed output, which may be empty.
    func add(_ bytes: [UInt8], isLast: Bool) -> [UInt8] {
        precondition(isReady, "zlib can allocate its state")
        var output: [UInt8] = []
        var input = bytes
        unsafe input.withUnsafeMutableBufferPointer { input in
            unsafe stream.next_in = input.baseAddress
            unsafe stream.avail_in = UInt32(input.count)
            repeat {
                output += unsafe [UInt8](unsafeUninitializedCapacity: Self.pieceByteCount) {
                    piece, count in
                    unsafe stream.next_out = piece.baseAddress
                    unsafe stream.avail_out = UInt32(Self.pieceByteCount)
                    _ = unsafe deflate(&stream, isLast ? Z_FINISH : Z_NO_FLUSH)
                    count = unsafe Self.pieceByteCount - Int(stream.avail_out)
                }
            } while unsafe stream.avail_out == 0
        }
        return output
    }
}
