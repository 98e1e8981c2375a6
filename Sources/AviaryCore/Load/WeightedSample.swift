/// A sample whose counts also stand for the similar requests that were not sampled.
package protocol WeightedSample {
    var counts: LoadCounts { get set }
}

extension Array where Element: WeightedSample {
    /// Selects at most `limit` samples, and moves them to the front. A light sample is either dropped
    /// or doubled, with equal probability, so every sum keeps its expected value.
    ///
    /// - Returns: the number selected, and a lower bound of their work.
    package mutating func thin(to limit: Int, using random: inout SeededRandom) -> (
        count: Int, work: Int
    ) {
        var end = count
        var threshold = Swift.max(1, lazy.map { $0.counts.work }.min() ?? 1)
        while end > limit {
            threshold *= 2
            for index in (0..<end).reversed() where self[index].counts.work < threshold {
                if random.below(2) == 0 {
                    let counts = self[index].counts
                    self[index].counts.add(counts)
                } else {
                    end -= 1
                    swapAt(index, end)
                }
            }
        }
        return (end, threshold)
    }
}
