import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore

/// A server says why it refuses a client or cuts it off.
@Suite(.unit)
struct ConnectionEndTests {
    private func ends(_ harness: CoreHarness) -> [ConnectionEnd] {
        harness.notices.compactMap {
            if case .connectionEnded(let ended) = $0 { ended.end } else { nil }
        }
    }

    private func beginning(_ bytes: [UInt8]) -> ConnectionEnd? {
        let harness = CoreHarness()
        harness.connect()?.send(ByteBuffer(bytes: bytes))
        return ends(harness).first
    }

    @Test func `HTTP, TLS and a negative length are each reported as the reason for closing`() {
        #expect(beginning(Array("GET / HTTP/1.1\r\n\r\n".utf8)) == .http)
        #expect(beginning([0x16, 0x03, 0x01, 0x02, 0x00, 0x01]) == .tls)
        #expect(beginning([0xff, 0xff, 0xff, 0xfe]) == .lengthOutOfBounds(-2, limit: 0xf_ffff))
    }

    @Test func `a connection over maxClientCnxns or maxCnxns is refused with the reason`() {
        let harness = CoreHarness {
            $0.maxClientCnxns = 1
            $0.maxCnxns = 2
        }
        let clients = ["10.0.0.1", "10.0.0.1", "10.0.0.2", "10.0.0.3"].map {
            harness.connect(host: ByteString($0))
        }
        #expect(clients.map { $0 == nil } == [false, true, false, true])
        #expect(ends(harness) == [.tooManyOfAddress(limit: 1), .tooMany(limit: 2)])
    }

    @Test func `an oversized request closes the connection and is reported with its length`() {
        let harness = CoreHarness { $0.maximumFrameLength = 1000 }
        let client = harness.client()
        let frame = client.frame(.create, xid: 1) {
            $0.writeCreate("/a", String(repeating: "x", count: 2000))
        }
        client.send(frame)
        let length = Int32(frame.readableBytes - 4)
        #expect(ends(harness) == [.lengthOutOfBounds(length, limit: 1000)])
        _ = client.replies()
        #expect(client.isClosed)
    }

    @Test func `a connection that requests no session in time is reported with the timeout`() {
        let harness = CoreHarness { $0.sessionlessTimeoutMilliseconds = 3000 }
        _ = harness.connect()
        harness.advance(milliseconds: 3000)
        #expect(ends(harness) == [.noSessionInTime(milliseconds: 3000)])
    }

    @Test func `a session that expires is reported, and one that is closed is not`() {
        let harness = CoreHarness()
        let lost = harness.client(timeout: 4000)
        _ = harness.client().ask(.closeSession)
        lost.disconnect()
        harness.advance(milliseconds: 60_000)
        guard case .sessionExpired(_, timeoutMilliseconds: 4000) = harness.notices.first else {
            Issue.record("not reported: \(harness.notices)")
            return
        }
        #expect(harness.notices.count == 1)
    }

    /// Source: NIOServerCnxn.handleFailedRead, ZooKeeper 3.9.5.
    @Test func `only a client that disconnects without closeSession counts as dropped`() {
        let harness = CoreHarness()
        let ended = harness.client()
        _ = ended.ask(.closeSession)
        ended.disconnect()
        #expect(harness.core.statistics.connectionsDropped == 0)
        harness.client().disconnect()
        #expect(harness.core.statistics.connectionsDropped == 1)
    }

    // MARK: Watches that are set again

    private func setWatches(_ count: Int, to body: inout ByteBuffer) {
        body.writeInteger(Int64(0))
        // Data watches; the others wait for nodes to come, so that they stay.
        body.writeInteger(Int32(0))
        body.writeInteger(Int32(count))
        for number in 0..<count { body.writeText("/jobs/\(number)") }
        body.writeInteger(Int32(0))
    }

    @Test func `setWatches may exceed the frame limit, up to a limit of its own`() {
        let harness = CoreHarness {
            $0.maximumFrameLength = 1000
            $0.maximumSetWatchesBytes = 100_000
        }
        let client = harness.client()
        var frame = client.frame(.setWatches, xid: -8) { setWatches(2000, to: &$0) }
        // It comes in pieces, of which the first ends within the header.
        for length in [6, 3, 5000] {
            guard let piece = frame.readSlice(length: length) else { return }
            client.send(piece)
            #expect(client.replies().isEmpty)
        }
        client.send(frame)
        #expect(client.replies().first?.error == 0)
        #expect(harness.core.watches.count == 2000)
        client.send(.setWatches) { setWatches(20_000, to: &$0) }
        _ = client.replies()
        #expect(client.isClosed)
    }

    @Test func `notices over the per-minute limit are suppressed and counted`() {
        var pace = NoticePace(perMinute: 2)
        var admitted: [Bool] = []
        for _ in 0..<5 { admitted.append(pace.admits(at: 1000)) }
        #expect(admitted == [true, true, false, false, false])
        let heldBack = [60_999, 61_000, 61_000].map { pace.takeHeldBack(at: $0) }
        #expect(heldBack == [0, 3, 0])
        let isAdmittedAgain = pace.admits(at: 61_000)
        #expect(isAdmittedAgain)
    }
}
