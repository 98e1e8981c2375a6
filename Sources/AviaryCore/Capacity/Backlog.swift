import DequeModule

/// A FIFO queue that moves elements in and out, where a `Deque` would copy them.
struct Backlog<Element: Sendable>: ~Copyable, Sendable {
    private var elements = UniqueDeque<Element>()

    var count: Int { elements.count }
    var isEmpty: Bool { elements.isEmpty }
    var first: Element? { isEmpty ? nil : elements[0] }
    var last: Element? { isEmpty ? nil : elements[count - 1] }

    mutating func append(_ element: consuming Element) { elements.append(consume element) }

    mutating func prepend(_ element: consuming Element) { elements.prepend(consume element) }

    /// Removes and returns the first element if it satisfies the predicate.
    @discardableResult @inline(__always)
    mutating func popFirst(if isWanted: (borrowing Element) -> Bool = { _ in true }) -> Element? {
        // Remove the element first: inspecting it in place would copy it.
        guard let first = elements.popFirst() else { return nil }
        guard isWanted(first) else {
            elements.prepend(consume first)
            return nil
        }
        if elements.isEmpty { releaseSpareCapacity() }
        return consume first
    }

    func contains(where isWanted: (borrowing Element) -> Bool) -> Bool {
        for index in elements.indices where isWanted(elements[index]) { return true }
        return false
    }

    mutating func removeLast() {
        _ = elements.removeLast()
        if elements.isEmpty { releaseSpareCapacity() }
    }

    mutating func removeAll(where isUnwanted: (Element) -> Bool = { _ in true }) {
        for _ in 0..<count {
            let element = elements.removeFirst()
            if !isUnwanted(element) { elements.append(element) }
        }
        if elements.isEmpty { releaseSpareCapacity() }
    }

    /// Releases excess capacity, since a deque never shrinks by itself.
    private mutating func releaseSpareCapacity() {
        if elements.capacity * MemoryLayout<Element>.stride > Capacity.bytesKept {
            elements = UniqueDeque()
        }
    }
}
