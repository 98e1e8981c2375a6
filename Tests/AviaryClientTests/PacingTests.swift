import AviaryClient
import AviaryWire
import NIOCore
import TestSupport
import Testing

/// A session's own traffic, and the confirmation of its locks. The session timeout is 9 s.
@Suite(.unit)
struct PacingTests {
    private static let read = Operation.getData("/a", watch: false)
    private static let upload = Request.setData("/a", [UInt8](repeating: 0, count: 800_000))
        .operation
    private var bench: SessionBench

    init() throws {
        bench = try SessionBench()
        bench.connect()
        bench.session.isHolding = true
    }

    @discardableResult
    private mutating func submit(
        _ operation: Operation, _ pacing: Pacing = .ordinary, times: Int = 1,
        timeout: TimeAmount? = nil
    ) -> [UInt64] {
        (0..<times).map {
            bench.session.submit(
                operation, ticket: $0, timeout: timeout, pacing: pacing, at: bench.now)
        }
    }

    private mutating func sent() -> [OpCode] {
        bench.sentHeaders().compactMap { OpCode(rawValue: $0.type) }.filter { $0 != .ping }
    }

    /// Answers everything in flight after each delay, and returns how many requests that were.
    private mutating func rounds(_ milliseconds: Int64...) -> [Int] {
        milliseconds.map { delay in
            let headers = bench.sentHeaders()
            bench.now = bench.now + .milliseconds(delay)
            for header in headers { _ = bench.reply(header.xid) }
            return headers.count
        }
    }

    /// Uploads with a confirmation waiting, and returns after how many milliseconds the client leaves.
    private mutating func patience(undeliveredBytes: (_ milliseconds: Int) -> Int) -> Int {
        submit(Self.upload)
        submit(.sync("/"), .urgent)
        let start = bench.now
        var elapsed = 0
        while bench.session.state.isConnected, let deadline = bench.session.deadline {
            bench.send()
            bench.now = max(bench.now, deadline)
            elapsed = Int((bench.now - start).nanoseconds / 1_000_000)
            if bench.session.uploadDeadline != nil {
                bench.session.measureUpload(
                    undeliveredBytes: undeliveredBytes(elapsed), at: bench.now)
            }
            _ = bench.pass(.zero)
        }
        _ = bench.sentFrames()
        return elapsed
    }

    @Test mutating func `a session without a lock sends all its requests at once`() {
        bench.session.isHolding = false
        submit(Self.upload, times: 3)
        submit(Self.read, times: 100)
        #expect(sent().count == 103)
    }

    @Test mutating func `announced replies are limited even without a lock`() {
        bench.session.isHolding = false
        submit(Self.read, .expecting(replyBytes: 16 << 10), times: 100)
        #expect(sent().count == 4)
    }

    @Test
    mutating func `the window grows while replies are prompt, and shrinks when they are late`() {
        submit(Self.read, times: 1000)
        #expect(rounds(50, 50, 3000, 3000) == [1, 15, 225, 1])
    }

    @Test mutating func `the window only doubles on a short link, even after a slow reply`() {
        submit(Self.read, times: 1000)
        #expect(rounds(49, 200, 49, 3000, 3000) == [1, 2, 4, 8, 1])
    }

    @Test mutating func `a held request times out only once the server stops answering`() {
        submit(Self.read, times: 1000, timeout: .milliseconds(100))
        #expect(rounds(70, 70) == [1, 15])
        #expect(bench.pass(.milliseconds(99)).isEmpty)
        #expect(bench.pass(.milliseconds(1)).count == 984)
    }

    @Test func `every session timeout leaves a holder time to move within its lease`() {
        for milliseconds in stride(from: Int64(400), through: 120_000, by: 100) {
            let timers = SessionTimers(timeout: .milliseconds(milliseconds))
            #expect(
                timers.lease - timers.confirmationInterval - timers.patience
                    >= .microseconds(milliseconds * 150))
            #expect(milliseconds < 9000 || timers.patience >= .milliseconds(2250))
        }
    }

    @Test mutating func `a confirmation overtakes queued requests, which keep their order`() {
        submit(Self.upload, times: 2)
        submit(Self.read)
        submit(.sync("/"), .urgent)
        #expect(rounds(2000) == [1])
        #expect(sent() == [.sync, .setData])
        bench.session.close(at: bench.now)
        #expect(sent() == [.getData, .closeSession])
    }

    @Test
    mutating func `cancelling an answered request does not cancel the confirmation behind it`() {
        let first = submit(.exists("/a", watch: false))[0]
        submit(.sync("/"), .urgent)
        _ = bench.reply(1)
        bench.session.cancel(first)
        #expect(bench.effects().isEmpty)
    }

    @Test mutating func `a queued write that loses its connection is known not to be done`() {
        submit(Self.upload, times: 2)
        bench.send()
        bench.session.connectionLost(bench.attempt, at: bench.now)
        #expect(
            bench.effects().suffix(2) == [
                .fail(0, .connectionLost, .unknown, detail: nil),
                .fail(1, .connectionLost, .notDone, detail: nil),
            ])
    }

    @Test mutating func `reads that are sent one at a time do not widen the window`() {
        for _ in 0..<5 {
            submit(Self.read)
            #expect(rounds(10) == [1])
        }
        submit(Self.read, times: 30)
        #expect(sent().count == 1)
    }

    @Test mutating func `an upload on an idle connection follows a ping`() {
        _ = bench.pass(.seconds(2))
        submit(Self.upload)
        #expect(bench.sentHeaders().map { OpCode(rawValue: $0.type) } == [.ping, .setData])
    }

    @Test mutating func `a queued confirmation times out`() {
        submit(Self.upload)
        submit(.sync("/"), .urgent, timeout: .milliseconds(100))
        #expect(bench.pass(.milliseconds(100)) == [.fail(0, .timedOut, .notDone, detail: nil)])
    }

    @Test mutating func `an upload that advances keeps its server until the read timeout`() {
        #expect(patience { 800_000 - 100 * $0 } == 6000)
    }

    @Test(arguments: [0, 500_000])
    mutating func `a server is left early if the upload has arrived or is stuck`(left: Int) {
        #expect(patience { _ in left } == 2250)
    }

    @Test mutating func `an upload whose progress is hidden gets more time at the next server`() {
        #expect(patience { _ in 0 } == 2250)
        _ = bench.meetServer()
        _ = bench.answerHandshake()
        #expect(patience { _ in 0 } == 6000)
    }
}
