import AviaryWire
import NIOCore

/// The names of a node's children, encoded as in a reply: oldest first, each with a length prefix.
struct Listing: Sendable {
    /// The names are in `start..<end`, with room for new ones behind them.
    private var storage: [UInt8]
    private var start = 0
    private var end: Int
    /// The bytes that deletes have searched and moved since the listing was last used.
    private var searchedBytes = 0

    /// Searching a listing this many times costs about as much as building it again.
    private static let maximumSearches = 8

    /// - Parameter headroom: the free bytes that are needed now.
    init(_ names: RawSpan, headroom: Int = 0) {
        let capacity = headroom + Self.byteCount(for: names)
        end = names.byteCount
        storage = []
        storage.reserveCapacity(capacity)
        storage.append(names)
        storage.append(contentsOf: repeatElement(0, count: capacity - end))
    }

    /// The size of a new listing of these names.
    static func byteCount(for names: RawSpan) -> Int { names.byteCount + names.byteCount / 16 }

    var byteCount: Int { storage.count }

    /// False once the listing is mostly empty, or has cost more to patch than its next use saves.
    var isWorthKeeping: Bool {
        end - start >= storage.count / 2 && searchedBytes <= Self.maximumSearches * storage.count
    }

    func write(to reply: inout ByteBuffer) {
        let all = storage.raw
        reply.writeBytes(all.extracting(start..<end))
    }

    mutating func noteUse() { searchedBytes = 0 }

    mutating func append(_ name: RawSpan) {
        let size = JuteFields.byteCount(of: name)
        if end + size > storage.count {
            let old = storage
            self = Listing(old.raw.extracting(start..<end), headroom: size)
        }
        let offset = end
        end += size
        unsafe storage.withUnsafeMutableBytes { all in
            unsafe all.storeBytes(
                of: Int32(name.byteCount).bigEndian, toByteOffset: offset, as: Int32.self)
            let place = unsafe UnsafeMutableRawBufferPointer(rebasing: all[(offset + 4)...])
            unsafe name.withUnsafeBytes { unsafe place.copyMemory(from: $0) }
        }
    }

    /// Removes a name. O(1) for the newest, and otherwise O(names added before it).
    ///
    /// - Precondition: the name is listed.
    mutating func remove(_ name: RawSpan, isNewest: Bool) {
        if isNewest {
            end -= JuteFields.byteCount(of: name)
            return
        }
        let older = start..<offset(of: name)
        start += JuteFields.byteCount(of: name)
        searchedBytes += older.count
        let offset = start
        unsafe storage.withUnsafeMutableBytes { all in
            let place = unsafe UnsafeMutableRawBufferPointer(rebasing: all[offset...])
            unsafe place.copyMemory(from: UnsafeRawBufferPointer(rebasing: all[older]))
        }
    }

    private func offset(of name: RawSpan) -> Int {
        let all = storage.raw
        var offset = start
        while true {
            let length = unsafe all.unsafeLoadUnaligned(fromByteOffset: offset, as: Int32.self)
            let end = offset + 4 + Int(length.bigEndian)
            if all.extracting(offset + 4..<end).isEqual(to: name) { return offset }
            offset = end
        }
    }
}
