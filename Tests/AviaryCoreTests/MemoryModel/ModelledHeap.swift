@testable import AviaryCore

/// An allocator that keeps freed memory until it is trimmed, and some of it forever.
///
/// Watches are many small objects among others. So only watches can reuse their memory, and it leaves
/// holes that no trim returns.
struct ModelledHeap {
    /// The program, and all else that the core does not estimate.
    let programBytes: Int
    /// What watches and buffers really take, in percent of the core's estimates.
    var watchPercent = 100
    var bufferPercent = 100
    /// The part of the freed watches that becomes holes, and the most that holes add up to.
    var holePercent = 0
    var maximumHoleBytes = 0
    /// The part of new watches that fits into holes.
    var fittingPercent = 100

    private(set) var watchBytes = 0
    /// Everything else that is allocated.
    private var otherBytes = 0
    private var freePageBytes = 0
    private var freeWatchBytes = 0
    private(set) var holeBytes = 0

    init(programBytes: Int) { self.programBytes = programBytes }

    init(programBytes: Int, limitBytes: Int, _ random: inout SeededRandom) {
        self.programBytes = programBytes
        watchPercent = random.within(100...125)
        bufferPercent = random.within(100...110)
        holePercent = random.below(50)
        maximumHoleBytes = limitBytes / 100 * random.below(20)
        fittingPercent = random.below(101)
    }

    var residentBytes: Int { programBytes + watchBytes + otherBytes + holeBytes + trimmableBytes }
    var trimmableBytes: Int { freePageBytes + freeWatchBytes }

    /// Allocates and frees, so that these amounts are in use.
    mutating func hold(watchBytes watches: Int, otherBytes others: Int) {
        freePageBytes = max(0, freePageBytes + otherBytes - others)
        otherBytes = others

        if watches < watchBytes {
            let freed = watchBytes - watches
            let holes = min(freed * holePercent / 100, maximumHoleBytes - holeBytes)
            holeBytes += holes
            freeWatchBytes += freed - holes
        } else if watches > watchBytes {
            var needed = watches - watchBytes
            needed -= Self.take(needed * fittingPercent / 100, from: &holeBytes)
            needed -= Self.take(needed, from: &freeWatchBytes)
            needed -= Self.take(needed, from: &freePageBytes)
        }
        watchBytes = watches
    }

    mutating func trim() {
        freePageBytes = 0
        freeWatchBytes = 0
    }

    private static func take(_ bytes: Int, from pool: inout Int) -> Int {
        let taken = min(bytes, pool)
        pool -= taken
        return taken
    }
}
