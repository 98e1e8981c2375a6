import AviaryWire

/// A reusable buffer for paths. Its array is never shortened, because changing an array's length
/// costs more than copying a path.
struct PathBuffer: Sendable {
    private var storage: [UInt8] = []
    private var count = 0

    var capacity: Int { storage.count }

    var path: RawSpan {
        @_lifetime(borrow self) get {
            unsafe _overrideLifetime(storage.raw.extracting(first: count), borrowing: self)
        }
    }

    /// Replaces everything after the first `start` bytes.
    @inline(__always)
    mutating func replace(from start: Int, with bytes: RawSpan) {
        count = start + bytes.byteCount
        if storage.count < count { grow() }
        unsafe storage.withUnsafeMutableBytes { all in
            let place = unsafe UnsafeMutableRawBufferPointer(rebasing: all[start...])
            unsafe bytes.withUnsafeBytes { unsafe place.copyMemory(from: $0) }
        }
    }

    private mutating func grow() { storage += repeatElement(0, count: count - storage.count) }
}
