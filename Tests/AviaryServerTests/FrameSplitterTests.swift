import NIOCore
import TestSupport
import Testing

@testable import AviaryServer

@Suite(.unit)
struct FrameSplitterTests {
    @Test func `output is split at the end of each frame, also if a frame spans outboxes`() {
        let outboxes: [[UInt8]] = [
            [0, 0, 0, 1, 7, 0, 0, 0, 0, 0, 0, 0, 6, 1], [2, 3, 4, 5], [], [6, 0, 0, 0, 1, 9],
        ]
        var splitter = FrameSplitter()
        var parts: [[UInt8]] = []
        for outbox in outboxes {
            var bytes = ByteBuffer(bytes: outbox)
            let expectedCount = parts.count + splitter.partCount(in: bytes)
            while let part = splitter.next(from: &bytes) { parts.append(Array(buffer: part)) }
            #expect(parts.count == expectedCount)
        }
        #expect(
            parts == [
                [0, 0, 0, 1, 7], [0, 0, 0, 0], [0, 0, 0, 6, 1], [2, 3, 4, 5], [6], [0, 0, 0, 1, 9],
            ])
    }
}
