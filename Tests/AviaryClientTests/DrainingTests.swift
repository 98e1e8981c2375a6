import AviaryClient
import AviaryWire
import NIOCore
import TestSupport
import Testing

/// A session that begins to shut down just after it has lost one of its three servers.
@Suite(.unit)
struct DrainingTests {
    private static let refusal = SessionBench.Effect.fail(1, .closed, .notDone, detail: nil)
    private var bench: SessionBench

    init() throws {
        bench = try SessionBench()
        bench.connect()
        bench.session.connectionLost(bench.attempt, at: bench.now)
        bench.session.beginDraining(at: bench.now)
        _ = bench.submit(.sync("/"), 1)
    }

    @Test mutating func `a request reaches the last server of the round`() {
        for _ in 0..<2 { bench.fail(.refused) }
        _ = bench.meetServer()
        _ = bench.answerHandshake()
        #expect(bench.sentHeaders().map { OpCode(rawValue: $0.type) } == [.sync])
    }

    @Test mutating func `requests fail once each server has refused`() {
        for _ in 0..<2 { bench.fail(.refused) }
        bench.session.connectionLost(bench.attempt, because: .refused, at: bench.now)
        #expect(bench.effects().contains(Self.refusal))
        _ = bench.submit(.sync("/"), 1)
        #expect(bench.effects() == [Self.refusal])
    }

    @Test mutating func `silent servers hold a request no longer than an election takes`() {
        #expect(!bench.pass(.milliseconds(2249)).contains(Self.refusal))
        #expect(bench.pass(.milliseconds(1)).contains(Self.refusal))
    }
}
