/// An array that grows and shrinks one small chunk at a time, and so never needs a copy of itself.
struct ChunkedArray<Element: Sendable>: Sendable {
    private static var chunkSize: Int { 256 }

    private var chunks: ContiguousArray<ContiguousArray<Element>> = []
    private(set) var count = 0

    subscript(index: Int) -> Element {
        @inline(__always) _read { yield chunks[index / Self.chunkSize][index % Self.chunkSize] }
        @inline(__always) _modify { yield &chunks[index / Self.chunkSize][index % Self.chunkSize] }
    }

    mutating func append(_ element: Element) {
        let chunk = count / Self.chunkSize
        if chunk == chunks.count {
            chunks.append([])
            chunks[chunk].reserveCapacity(Self.chunkSize)
        }
        chunks[chunk].append(element)
        count += 1
    }

    /// Removes trailing vacant elements. The chunk for the next element stays, or adding and removing
    /// one element could allocate a chunk each time.
    mutating func cutEnd(while isVacant: (Element) -> Bool) {
        while count > 0, isVacant(self[count - 1]) {
            count -= 1
            chunks[count / Self.chunkSize].removeLast()
        }
        chunks.cut(to: count / Self.chunkSize + 1)
    }
}
