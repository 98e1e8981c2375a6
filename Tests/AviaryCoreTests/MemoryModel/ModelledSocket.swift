import NIOCore

@testable import AviaryCore

/// One connection's queues in the kernel and the driver. They are only counted, since nobody reads them.
final class ModelledSocket {
    let id: ConnectionID
    let isEncrypted: Bool
    /// The client's requests that the server has not read. The first `inputBytes` are in the kernel.
    var requests = ByteBuffer()
    var inputBytes = 0
    /// At the size of a real one.
    var receiveBuffer: ReceiveBuffer

    /// The output in the kernel, and the output that the driver holds.
    var outputBytes = 0
    var unsentBytes = 0
    /// The last output, if it was short.
    var lastOutput: ByteBuffer?
    /// When the client last read, or had nothing to read.
    var readAt = 0
    var hasProgressed = false

    /// The core's latest instructions, and whether it knows that the socket is unwritable.
    var takesMore = false
    var readLimit = BufferFloor.inputBytes
    var leasedReadLimit = BufferFloor.inputBytes
    var isBlocked = false

    /// The pages of the TLS buffers that large requests and replies have touched.
    var touchedInputBytes = 0
    var touchedOutputBytes = 0
    /// Whether the socket is among those that a measurement visits.
    var isMetered = false
    var isClosed = false

    init(_ id: ConnectionID, isEncrypted: Bool, roundTripMicroseconds: Int) {
        self.id = id
        self.isEncrypted = isEncrypted
        receiveBuffer = ReceiveBuffer(
            byteCount: BufferFloor.socketBytes, roundTripMicroseconds: roundTripMicroseconds)
    }
}
