import AviaryWire
import NIOCore

/// Checks that each message between a leader and a learner decodes to the value that was encoded.
extension Simulator {
    func checkRoundTrip(of message: LeaderMessage) {
        checkRoundTrip(of: message, write: message.write) { packets, decoded throws(WireError) in
            try packets.takeMessages(QuorumPacketDecoder(), into: &decoded)
        }
    }

    func checkRoundTrip(of message: LearnerMessage) {
        checkRoundTrip(of: [message], write: message.write) { packets, decoded throws(WireError) in
            try packets.takeMessages(QuorumPacketDecoder(), into: &decoded)
        }
    }

    private func checkRoundTrip<Value: Equatable>(
        of value: Value, write: (inout ByteBuffer) -> Void,
        read: (inout PacketBuffer, inout [Value]) throws(WireError) -> Void
    ) {
        var packets = PacketBuffer()
        write(&packets.bytes)
        var decoded: [Value] = []
        do throws(WireError) {
            try read(&packets, &decoded)
            if decoded != [value] { fail(.codec, "\(value) is decoded as \(decoded)") }
        } catch {
            fail(.codec, "\(value) cannot be decoded: \(error)")
        }
    }
}
