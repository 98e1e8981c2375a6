package import AviaryWire

/// A request that `RequestSampler` has selected.
package struct RequestSample: WeightedSample, Sendable {
    package var source = LoadSource()
    package var operation = OpCode.error
    /// Empty if the request has no path.
    package var path: [UInt8] = []
    package var counts = LoadCounts()
}

/// Samples requests in proportion to their work, in fixed memory. The intervals are random, so that
/// a periodic client cannot fall between them.
struct RequestSampler: ~Copyable, Sendable {
    static let capacity = 64

    /// The first `count` are in use. The others keep their paths' buffers.
    private var samples = [RequestSample](repeating: RequestSample(), count: capacity)
    private var count = 0
    /// The mean work between two samples. It grows whenever `samples` is full.
    private var interval = 1
    private var workUntilNext = 1
    var random: SeededRandom

    init(seed: UInt64) {
        random = SeededRandom(seed: seed)
        for index in samples.indices {
            samples[index].path.reserveCapacity(RequestLabel.maximumPathBytes)
        }
    }

    /// Whether the request that took this work must be passed to `add`.
    @inline(__always)
    mutating func selects(work: Int) -> Bool {
        workUntilNext &-= work
        return workUntilNext <= 0
    }

    mutating func add(
        _ counts: LoadCounts, _ operation: OpCode, at path: RawSpan, by source: LoadSource
    ) {
        let factor = advance(past: counts.work)
        if factor == 0 { return }
        samples[count].source = source
        samples[count].operation = operation
        RequestLabel.copy(path, to: &samples[count].path)
        samples[count].counts = LoadCounts()
        samples[count].counts.add(counts, times: factor)
        count += 1
        if count == Self.capacity {
            (count, interval) = samples.thin(to: Self.capacity * 3 / 4, using: &random)
            workUntilNext = 1 + random.below(interval)
        }
    }

    /// - Returns: how many requests the selected one stands for.
    private mutating func advance(past work: Int) -> Int {
        if work >= 2 * interval {
            workUntilNext += work
            return 1
        }
        var weight = 0
        while workUntilNext <= 0 {
            workUntilNext += 1 + random.below(2 * interval - 1)
            weight += interval
        }
        return (weight + random.below(work)) / work
    }

    /// Removes the samples. The caller gets copies of the paths, so that the buffers stay unshared.
    mutating func take() -> [RequestSample] {
        defer { (count, interval, workUntilNext) = (0, 1, 1) }
        return samples[..<count].map { sample in
            var taken = sample
            taken.path = [UInt8](copying: sample.path.raw)
            return taken
        }
    }
}
