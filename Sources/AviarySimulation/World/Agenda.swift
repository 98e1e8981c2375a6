/// A priority queue of events, ordered by time and then by insertion.
package struct Agenda<Item> {
    private struct Slot {
        let time: Int64
        let number: Int
        /// The index in `items`.
        let place: Int

        func isBefore(_ other: Slot) -> Bool {
            time != other.time ? time < other.time : number < other.number
        }
    }

    private var heap: [Slot] = []
    /// The items stay outside the heap, since moving one is costly.
    private var items: [Item?] = []
    private var freePlaces: [Int] = []
    private var count = 0

    package init() {}

    var firstTime: Int64? { heap.first?.time }

    package mutating func add(_ item: Item, at time: Int64) {
        count += 1
        let place = freePlaces.popLast() ?? items.count
        if place == items.count { items.append(item) } else { items[place] = item }
        heap.append(Slot(time: time, number: count, place: place))
        var child = heap.count - 1
        while child > 0 {
            let parent = (child - 1) / 2
            guard heap[child].isBefore(heap[parent]) else { break }
            heap.swapAt(child, parent)
            child = parent
        }
    }

    package mutating func next() -> (time: Int64, item: Item)? {
        guard let first = heap.first, let item = items[first.place].take() else { return nil }
        freePlaces.append(first.place)
        let last = heap.removeLast()
        if !heap.isEmpty {
            heap[0] = last
            sink()
        }
        return (first.time, item)
    }

    private mutating func sink() {
        var parent = 0
        while true {
            var least = parent
            for child in 2 * parent + 1...2 * parent + 2 where child < heap.count {
                if heap[child].isBefore(heap[least]) { least = child }
            }
            if least == parent { return }
            heap.swapAt(parent, least)
            parent = least
        }
    }
}
