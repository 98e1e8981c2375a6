// Two functions of swift-algorithms, under its names. That package would add to every first build.

extension RandomAccessCollection where Index == Int {
    /// The first index at which the predicate holds, by binary search. It must hold for all later elements too.
    package func partitioningIndex(where holds: (Element) -> Bool) -> Int {
        var low = startIndex
        var high = endIndex
        while low < high {
            let middle = (low + high) / 2
            if holds(self[middle]) { high = middle } else { low = middle + 1 }
        }
        return low
    }
}

extension Array {
    /// The first element with each key, in their order.
    package func uniqued<Key: Hashable>(on key: (Element) -> Key) -> [Element] {
        if count < 2 { return self }
        var seen: Set<Key> = []
        return filter { seen.insert(key($0)).inserted }
    }

    package func uniqued() -> [Element] where Element: Hashable { uniqued { $0 } }
}
