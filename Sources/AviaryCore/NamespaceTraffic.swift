package import AviaryWire
package import Zab

/// Bytes read or written under each top-level node.
///
/// Clients choose the names, so only a limited number are tracked; the rest share one bucket.
package struct NamespaceTraffic: Sendable {
    private static let maximumCount = 100
    /// A longer name is counted in the shared bucket.
    package static let maximumNameBytes = 128
    private static let rest: ByteString = "(other)"
    private static let slotCount = 256

    /// In order of first use.
    package private(set) var namespaces: [(name: ByteString, bytes: Distribution)] = []
    private var others = Distribution()
    /// A hash table of 1-based indices into `namespaces`; 0 marks an empty slot.
    private var slots = [UInt8](repeating: 0, count: slotCount)
    /// The most recently used namespace, which is likely to be used next.
    private var last = 0
    /// A copy of the name of namespace `last`, which can be read without a retain.
    private var lastName: [UInt8] = []

    package init() {}

    /// All namespaces sorted by name, followed by the shared bucket.
    package var all: [(name: ByteString, bytes: Distribution)] {
        let sorted = namespaces.sorted { $0.name < $1.name }
        return others.summary.count == 0 ? sorted : sorted + [(name: Self.rest, bytes: others)]
    }

    /// - Parameter bytes: the byte count, excluding the path.
    mutating func add(_ path: RawSpan, bytes: Int) {
        let total = Int64(path.byteCount + bytes)
        if isInLast(path) { return namespaces[last].bytes.add(total) }
        guard let name = path.topName else { return }
        if let index = place(of: name) {
            (last, lastName) = (index, namespaces[index].name.bytes)
            namespaces[index].bytes.add(total)
        } else {
            others.add(total)
        }
    }

    @inline(__always)
    private func isInLast(_ path: RawSpan) -> Bool {
        let end = 1 + lastName.count
        guard end > 1,
            path.byteCount == end || path.byteCount > end && path.byte(at: end) == UInt8(ascii: "/")
        else { return false }
        return path.extracting(1..<end).isEqual(to: lastName.raw)
    }

    /// The index of a namespace; nil if the name cannot be tracked separately.
    private mutating func place(of name: RawSpan) -> Int? {
        guard name.byteCount <= Self.maximumNameBytes else { return nil }
        var slot = Self.hash(name)
        while slots[slot] != 0 {
            let index = Int(slots[slot]) - 1
            if isName(name, of: index) { return index }
            slot = (slot + 1) % Self.slotCount
        }
        guard namespaces.count < Self.maximumCount else { return nil }
        let name = ByteString([UInt8](copying: name))
        guard name != Self.rest else { return nil }
        namespaces.append((name: name, bytes: Distribution()))
        slots[slot] = UInt8(namespaces.count)
        return namespaces.count - 1
    }

    private func isName(_ name: RawSpan, of index: Int) -> Bool {
        let known = namespaces[index].name.bytes
        return name.isEqual(to: known.raw)
    }

    private static func hash(_ name: RawSpan) -> Int {
        var hash: UInt32 = 0
        for offset in 0..<name.byteCount { hash = hash &* 31 &+ UInt32(name.byte(at: offset)) }
        return Int((hash ^ hash >> 8) % UInt32(slotCount))
    }
}

extension RawSpan {
    /// The first component of a path; nil for the root.
    var topName: RawSpan? {
        @_lifetime(copy self) get {
            guard byteCount > 1 else { return nil }
            var end = 1
            while end < byteCount, byte(at: end) != UInt8(ascii: "/") { end += 1 }
            return extracting(1..<end)
        }
    }
}
