import TestSupport
import Testing

@testable import AviaryCore

@Suite(.unit)
struct ChunkedArrayTests {
    @Test(arguments: 1...3 as ClosedRange<UInt64>)
    func `it has the elements of a plain array as it grows and shrinks`(seed: UInt64) {
        var (random, chunked, plain) = (SeededRandom(seed: seed), ChunkedArray<Int>(), [Int]())
        for round in 1...40 {
            for _ in 0..<random.below(700) {
                chunked.append(round)
                plain.append(round)
            }
            let end = random.below(plain.count + 1) / 128 * 128
            for index in end..<plain.count { chunked[index] = 0 }
            chunked.cutEnd { $0 == 0 }
            plain.removeLast(plain.count - end)
            #expect((0..<chunked.count).map { chunked[$0] } == plain)
        }
    }
}
