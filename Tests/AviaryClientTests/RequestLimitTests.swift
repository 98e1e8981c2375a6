import AviaryClient
import AviaryWire
import NIOCore
import TestSupport
import Testing

/// How a session infers the servers' `jute.maxbuffer`.
@Suite(.sessions)
struct RequestLimitTests {
    @Test func `a request size is refused after it has broken five connections`() throws {
        var bench = try SessionBench()
        bench.connect()
        for _ in 0..<5 { bench.lose(5000) }
        #expect(bench.sends([4999, 5000, 9000]) == [true, false, false])
    }

    @Test func `a reply resets the count of connections lost to a request size`() throws {
        var bench = try SessionBench()
        bench.connect()
        for _ in 0..<4 { bench.lose(5000) }
        #expect(bench.sends([5000]) == [true])
        _ = bench.reply(5)
        for _ in 0..<4 { bench.lose(5000) }
        #expect(bench.sends([5000]) == [true])
    }

    @Test func `an unrelated loss does not lower the limit`() throws {
        var bench = try SessionBench()
        bench.connect()
        for byteCount in [2000, 5000, 5000, 5000, 2000] { bench.lose(byteCount) }
        #expect(bench.sends([2000, 5000]) == [true, false])
    }

    @Test(arguments: [(500, ConnectionFailure.closed), (5000, .silent)])
    func `losses with short requests or silent servers do not lower the limit`(
        byteCount: Int, failure: ConnectionFailure
    ) throws {
        var bench = try SessionBench()
        bench.connect()
        for _ in 0..<10 { bench.lose(byteCount, because: failure) }
        #expect(bench.sends([byteCount]) == [true])
    }

    @Test func `watches are restored in shorter requests if servers keep closing`() throws {
        var bench = try SessionBench()
        bench.connect()
        for number in 1...10 {
            let path = Path("/\(number)" + String(repeating: "x", count: 500))
            let watch = NewWatch(id: WatchID(UInt64(number)), watcher: number, registration: .data)
            _ = bench.submit(.getData(path, watch: true), number, watch: watch)
            _ = bench.reply(Int32(number))
        }
        _ = bench.sentFrames()
        var counts: [Int] = []
        for _ in 0..<6 {
            bench.reconnect(after: .closed)
            counts.append(bench.sentFrames().count)
        }
        #expect(counts == [1, 1, 1, 1, 1, 2])
    }

    @Test func `a refused size is retried one session timeout after the first refusal`() throws {
        var bench = try SessionBench()
        bench.connect()
        for _ in 0..<5 { bench.lose(5000) }
        bench.now = bench.now + .hours(1)
        #expect(bench.sends([5000]) == [false])
        bench.now = bench.now + bench.session.negotiatedTimeout
        bench.lose(5000)
        #expect(bench.sends([5000]) == [false])
    }
}

extension SessionBench {
    /// Submits a write with each of these lengths of data, and returns whether it was sent.
    fileprivate mutating func sends(_ byteCounts: [Int]) -> [Bool] {
        byteCounts.map { byteCount in
            let data = [UInt8](repeating: 0, count: byteCount)
            _ = submit(.setData(SetDataRequest(path: "/a", data: data, version: -1)), 1)
            return !sentFrames().isEmpty
        }
    }

    /// Sends a write, loses the connection before the reply, and reconnects.
    fileprivate mutating func lose(_ byteCount: Int, because failure: ConnectionFailure = .closed) {
        let wasSent = sends([byteCount])
        #expect(wasSent == [true])
        reconnect(after: failure)
    }

    fileprivate mutating func reconnect(after failure: ConnectionFailure) {
        session.connectionLost(attempt, because: failure, at: now)
        _ = meetServer()
        _ = answerHandshake()
    }
}
