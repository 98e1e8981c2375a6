import AviaryCore
import NIOCore
import TestSupport
import Testing

@testable import AviaryServer

@Suite(.unit)
struct RecordSplitterTests {
    @Test(arguments: 1...50)
    func `no part completes more than a full record's worth, however the input arrives`(seed: Int) {
        var random = SeededRandom(seed: UInt64(seed))
        var (stream, records) = (ByteBuffer(), [(end: Int, length: Int)]())
        for _ in 0..<60 {
            let length = [0, 20, 20, 3000, 9000, 16_401][random.below(6)]
            stream.writeBytes([23, 3, 3])
            stream.writeInteger(UInt16(length))
            stream.writeRepeatingByte(0xff, count: length)
            if length > 0 { records.append((stream.writerIndex, length)) }
        }
        var (splitter, unread, joined) = (RecordSplitter(), stream, ByteBuffer())
        while unread.readableBytes > 0 {
            let count = min(unread.readableBytes, 1 + random.below([7, 65_536][random.below(2)]))
            var bytes = unread.readSlice(length: count) ?? ByteBuffer()
            while let part = splitter.next(from: &bytes) {
                let range = joined.writerIndex + 1...joined.writerIndex + part.readableBytes
                let completed = records.filter { range.contains($0.end) }.map(\.length)
                #expect(
                    completed.count == 1
                        || completed.reduce(0, +) <= RecordSplitter.maximumPlaintextBytes)
                joined.writeImmutableBuffer(part)
            }
        }
        #expect(joined == stream)
    }
}
