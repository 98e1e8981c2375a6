import AviaryCore

@testable import AviarySimulation

/// The simulator's disk on its own, with the test as its source of randomness.
extension SimulatedDisk {
    convenience init() { self.init(directory: "memory", seed: 0) }

    /// The size of each file, by name.
    var sizes: [String: Int] {
        Dictionary(uniqueKeysWithValues: cachedImage.files.map { ($0.name, $0.bytes.count) })
    }

    func crash(_ random: inout SeededRandom) {
        self.random = random
        crash()
        random = self.random
    }

    /// Until the next crash, fails one in `count` operations, and runs out of space at times.
    func injectFaults(oneIn count: Int, seed: UInt64) {
        random = SeededRandom(seed: seed)
        operationsPerFault = count
        fillsUp = true
    }
}
