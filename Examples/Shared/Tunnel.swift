import ArgumentParser
public import AviaryRecipes
import Dispatch
import Glibc
import NIOCore

/// A UDP socket that carries one message per datagram, without authentication or retransmission.
///
/// NIO's datagram channel does not fit: it closes when a single peer has no route.
public final class Tunnel<Message: Codable & Sendable>: Sendable {
    public let address: NetworkAddress
    /// Datagrams that cannot be decoded are dropped.
    public let messages: AsyncStream<Message>
    private let codec: Codec<Message>
    private let descriptor: Int32
    private nonisolated(unsafe) let reader: any DispatchSourceRead

    public init(on address: NetworkAddress = .loopback, codec: Codec<Message> = .json) throws {
        self.codec = codec
        let (descriptor, port) = try openSocket(address)
        let (messages, queue) = AsyncStream<Message>.makeStream(
            bufferingPolicy: .bufferingOldest(maximumQueuedMessages))
        self.descriptor = descriptor
        self.address = address.with(port: port)
        self.messages = messages
        reader = DispatchSource.makeReadSource(fileDescriptor: descriptor, queue: .global())
        reader.setEventHandler {
            let bytes = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: maximumDatagramBytes)
            defer { bytes.deallocate() }
            while case let count = recv(descriptor, bytes.baseAddress, bytes.count, 0), count >= 0 {
                if let message = try? codec.decode(Array(bytes[..<count])) {
                    queue.yield(message)
                }
            }
        }
        reader.setCancelHandler {
            close(descriptor)
            queue.finish()
        }
        reader.resume()
    }

    deinit { reader.cancel() }

    /// - Returns: whether the datagram has left this host.
    @discardableResult
    public func send(_ message: Message, to peer: String) -> Bool {
        guard let peer = NetworkAddress(argument: peer),
            let bytes = try? codec.encode(message)
        else { return false }
        return peer.socketAddress.withSockAddr {
            sendto(descriptor, bytes, bytes.count, 0, $0, socklen_t($1)) == bytes.count
        }
    }
}

private let maximumQueuedMessages = 10_000
private let maximumDatagramBytes = 1 << 16

private func openSocket(_ address: NetworkAddress) throws -> (descriptor: Int32, port: Int) {
    let kind = SOCK_DGRAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue
    let descriptor = socket(address.socketAddress.protocol.rawValue, Int32(kind), 0)
    guard descriptor >= 0,
        address.socketAddress.withSockAddr({ bind(descriptor, $0, socklen_t($1)) }) == 0
    else {
        defer { close(descriptor) }
        let reason = String(cString: strerror(errno))
        throw ValidationError("cannot listen on \(address): \(reason)")
    }
    // Room for bursts. The kernel caps it at net.core.rmem_max.
    var bufferBytes: Int32 = 4 << 20
    setsockopt(descriptor, SOL_SOCKET, SO_RCVBUF, &bufferBytes, 4)
    // The port has the same offset in both address families.
    var bound = sockaddr_in6()
    var length = socklen_t(MemoryLayout.size(ofValue: bound))
    withUnsafeMutablePointer(to: &bound) {
        $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
            _ = getsockname(descriptor, $0, &length)
        }
    }
    return (descriptor, Int(UInt16(bigEndian: bound.sin6_port)))
}
