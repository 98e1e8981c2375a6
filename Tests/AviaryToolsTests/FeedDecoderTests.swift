import AviaryCore
import AviaryStorage
import NIOCore
import TestSupport
import Testing

@testable import AviaryBulkTools

@Suite(.unit)
struct FeedDecoderTests {
    private static let cursor = "c1" + String(repeating: "0123456789", count: 4)
    private static let stream = Array(
        """
        {"type":"reset","zxid":"0x1"}
        {"type":"node","path":"/a"}
        {"type":"snapshot","bytes":3}
        a
        b{"type":"ofALaterRelease"}
        {"type":"progress","current":false}
        {"cursor":"\(cursor)","type":"delete"}
        {"type":"entries","cursor":"\(cursor)","bytes":1}
        x{"type":"error","error":"expired","message":"gone"}

        """.utf8)

    private func decode(_ bytes: [UInt8], pieceByteCount: Int) throws -> [String] {
        var decoder = FeedDecoder()
        var messages: [String] = []
        for start in stride(from: 0, to: bytes.count, by: pieceByteCount) {
            decoder.append(ByteBuffer(bytes: bytes.dropFirst(start).prefix(pieceByteCount)))
            while let message = try decoder.next() {
                switch message {
                case .reset: messages.append("reset")
                case .change(_, let cursor): messages.append(cursor?.description ?? "node")
                case .progress: messages.append("progress")
                case .snapshot(let piece), .entries(let piece, _):
                    messages.append(String(buffer: piece))
                case .error(let error): messages.append(error.kind.rawValue)
                }
            }
        }
        return messages
    }

    @Test(arguments: [1, 2, 7, 50, 1000])
    func `the messages do not depend on how the bytes arrive`(pieceByteCount: Int) throws {
        #expect(
            try decode(Self.stream, pieceByteCount: pieceByteCount)
                == ["reset", "node", "a\nb", "progress", Self.cursor, "x", "expired"])
    }

    @Test(arguments: [
        "this port speaks TLS", "{\"cursor\":\"c1\"}\n", "{\"type\":\"snapshot\",\"bytes\":-1}\n",
        "{\"type\":\"entries\",\"bytes\":0}\n", "{]\n",
    ])
    func `bytes that are not a stream are refused`(text: String) {
        #expect(throws: FeedDecoder.Unreadable.self) {
            try decode(Array(text.utf8), pieceByteCount: 100)
        }
    }

    @Test func `a mutated stream gives the same result however it arrives`() {
        var random = SeededRandom(seed: 9)
        for _ in 0..<300 {
            var bytes = Self.stream
            bytes[random.below(bytes.count)] = Array("\n{}\"09-x".utf8)[random.below(8)]
            let whole = try? decode(bytes, pieceByteCount: bytes.count)
            #expect((try? decode(bytes, pieceByteCount: 1 + random.below(40))) == whole)
        }
    }
}
