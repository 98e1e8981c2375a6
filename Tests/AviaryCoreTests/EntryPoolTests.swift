import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore

@Suite(.unit)
struct EntryPoolTests {
    @Test(arguments: [1, 127, 128, 129, 1000])
    func `an entry that is still held does not change`(heldCount: Int) {
        var pool = EntryPool()
        var held: [(entry: ByteBuffer, bytes: [UInt8])] = []
        for number in 0..<3000 {
            let entry = pool.entry(number, byteCount: number * 37 % 5000)
            held.append((entry, Array(buffer: entry)))
            // Not always the oldest: the order must not matter.
            guard held.count > heldCount else { continue }
            let released = held.remove(at: number % 7 == 0 ? heldCount / 2 : 0)
            #expect(Array(buffer: released.entry) == released.bytes)
        }
        #expect(held.allSatisfy { Array(buffer: $0.entry) == $0.bytes })
    }

    @Test func `a reused buffer has nothing of its previous entry`() {
        var used = EntryPool()
        var new = EntryPool()
        _ = used.entry(1, byteCount: 150)
        let (one, other) = (used.entry(2, byteCount: 10), new.entry(2, byteCount: 10))
        #expect(one == other)
    }

    @Test func `the pool grows to the entries in use, and no further`() {
        var pool = EntryPool()
        var sizes: [Int] = []
        for _ in 0..<6 {
            let burst = (0..<1000).map { pool.entry($0, byteCount: 100) }
            sizes.append(pool.byteCount / burst[0].capacity)
        }
        #expect((1000..<1200).contains(sizes[2]))
        #expect(sizes[5] == sizes[2])
    }

    @Test(arguments: [100, 3000, 100_000])
    func `the pool's memory is limited`(byteCount: Int) {
        var pool = EntryPool()
        let count = 2 * EntryPool.maximumByteCount / byteCount
        let burst = (0..<count).map { pool.entry($0, byteCount: byteCount) }
        let kept = pool.byteCount
        #expect(burst.count == count && kept <= EntryPool.maximumByteCount)
    }
}

extension EntryPool {
    fileprivate mutating func entry(_ number: Int, byteCount: Int) -> ByteBuffer {
        let header = TxnHeader(
            session: SessionID(1), cxid: 1, zxid: Zxid(Int64(number)), time: 0, type: .setData)
        var writer = draft(header, bodyByteCount: byteCount)
        writer.write(.setData, byteCount: byteCount / 4 * 4) { fields in
            for _ in 0..<byteCount / 4 { fields.write(Int32(number)) }
        }
        let entry = writer.finish(TxnDigest(treeDigest: 0))
        keep(entry)
        return entry
    }
}
