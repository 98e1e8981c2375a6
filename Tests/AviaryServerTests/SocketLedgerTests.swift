import AviarySystem
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore
@testable import AviaryServer

@Suite(.sessions)
struct SocketLedgerTests {
    @Test(.enabled(if: KernelSocket.controlsInput))
    func `dropped input is reported until it has arrived again`() async throws {
        let port = try RawPort()
        let sender = try RawLink(connectingTo: port.port)
        let receiver = try port.next()
        let socket = KernelSocket(receiver.descriptor)
        var ledger = SocketLedger()
        func note(isPaused: Bool) {
            _ = ledger.note(
                (0, 0), on: socket, key: ObjectIdentifier(receiver), of: nil, isPaused: isPaused)
        }
        func reports() -> [Bool] {
            ledger.measure(limitBytes: 1 << 30, at: 0).queues.map(\.hasDroppedInput)
        }

        // The sender has been offered a larger window than the buffer now holds.
        _ = socket.resizeInput(to: 8 << 10)
        for _ in 0..<4 { sender.send(ByteBuffer(repeating: 0, count: 10_000)) }
        note(isPaused: true)
        try await eventually("a dropped retransmission") { reports() == [true] }

        note(isPaused: false)
        _ = socket.resizeInput(to: 128 << 10)
        #expect(receiver.read(40_000).readableBytes == 40_000)
        #expect(reports() == [false])
        #expect(reports().isEmpty)
    }
}
