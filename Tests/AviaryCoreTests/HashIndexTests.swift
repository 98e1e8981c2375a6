import TestSupport
import Testing

@testable import AviaryCore

@Suite(.unit)
struct HashIndexTests {
    @Test(arguments: [UInt32(1), 3, 97])
    func `the index matches a set under random inserts and removals`(spread: UInt32) {
        var random = SeededRandom(seed: UInt64(spread))
        var index = HashIndex()
        var model: Set<UInt32> = []
        // Few hashes for many numbers, so that runs are long and wrap around.
        func hash(_ number: UInt32) -> UInt32 { number % (spread * 5) &* 0x0123_4567 }
        for _ in 0..<3000 {
            let number = UInt32(random.below(200))
            if model.contains(number) {
                index.remove(hash: hash(number), number)
                model.remove(number)
            } else {
                index.insert(hash: hash(number), number)
                model.insert(number)
            }
            #expect(index.count == model.count)
            let probe = UInt32(random.below(200))
            let found = index.find(hash: hash(probe)) { $0 == probe }
            #expect((found != nil) == model.contains(probe))
        }
    }

    @Test(arguments: [0, 100, 8192, 8193])
    func `a bulk-built index finds every id and accepts updates`(count: Int) throws {
        var random = SeededRandom(seed: 7)
        // Every second hash is repeated.
        var hashes: [UInt32] = []
        for number in 0..<count + 100 {
            let fresh = UInt32(truncatingIfNeeded: random.next())
            hashes.append(number % 2 == 0 ? fresh : hashes[number - 1])
        }
        let first = Array(hashes[..<count])
        let built = HashIndex(hashes: first, firstID: 0) { _, _ in false }
        var index = try #require(built)
        for number in count..<hashes.count { index.insert(hash: hashes[number], UInt32(number)) }
        index.remove(hash: hashes[0], 0)
        let missing = hashes.indices.filter { number in
            index.find(hash: hashes[number]) { $0 == number } == nil
        }
        #expect(missing == [0])
        let withDuplicate = HashIndex(hashes: hashes, firstID: 1) { $0 == 5 && $1 == 6 }
        #expect(withDuplicate == nil)
    }

    @Test func `a large index finds every id and shrinks after removals`() {
        var random = SeededRandom(seed: 5)
        var index = HashIndex()
        var hashes: [UInt32] = []
        for number in 0..<UInt32(50_000) {
            let hash = UInt32(truncatingIfNeeded: random.next())
            index.insert(hash: hash, number)
            hashes.append(hash)
        }
        func isIn(_ number: Int) -> Bool {
            index.find(hash: hashes[number]) { $0 == number } == UInt32(number)
        }
        #expect(index.count == hashes.count)
        #expect(hashes.indices.allSatisfy(isIn))
        // At most three quarters are used, and at least half of that after growing.
        #expect(index.slotCount > hashes.count * 4 / 3 && index.slotCount < hashes.count * 3)
        for number in hashes.indices where number % 100 != 0 {
            index.remove(hash: hashes[number], UInt32(number))
        }
        #expect(index.count == 500)
        #expect(hashes.indices.allSatisfy { isIn($0) == ($0 % 100 == 0) })
        #expect(index.slotCount * MemoryLayout<UInt64>.stride <= 2 * Capacity.bytesKept)
    }
}
