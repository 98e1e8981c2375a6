package import AviaryWire
package import Zab

/// How many bytes are read or written below each node at the top of the tree.
///
/// Clients choose the names, so only so many are kept apart; the rest is one.
package struct NamespaceTraffic: Sendable {
    private static let maximumCount = 100
    /// A longer name counts with the rest.
    package static let maximumNameBytes = 128
    private static let rest: ByteString = "(other)"
    private static let slotCount = 256

    /// In the order in which they came.
    package private(set) var namespaces: [(name: ByteString, bytes: Distribution)] = []
    private var others = Distribution()
    /// For the hash of a name, where it or another with this hash is, from 1 on; 0: none is.
    private var slots = [UInt8](repeating: 0, count: slotCount)
    /// The namespace that was used last is often the next.
    private var last = 0
    /// Its name, where reading it retains nothing.
    private var lastName: [UInt8] = []

    package init() {}

    /// All of them by name, and then the rest.
    package var all: [(name: ByteString, bytes: Distribution)] {
        let sorted = namespaces.sorted { $0.name < $1.name }
        return others.summary.count == 0 ? sorted : sorted + [(name: Self.rest, bytes: others)]
    }

    /// - Parameter bytes: besides those of the path.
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

    /// Nil if there is no room for one more.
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
    /// The name of the node below the root that a path leads to or through; nil if it is the root.
    var topName: RawSpan? {
        @_lifetime(copy self) get {
            guard byteCount > 1 else { return nil }
            var end = 1
            while end < byteCount, byte(at: end) != UInt8(ascii: "/") { end += 1 }
            return extracting(1..<end)
        }
    }
}
