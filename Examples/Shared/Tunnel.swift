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
    public let messages: AsyncStream<Message>
    private let codec: Codec<Message>
    private let descriptor: Int32
    private nonisolated(unsafe) let reader: any DispatchSourceRead

    /// - Parameter undecodable: gets each datagram that the codec refuses, with its sender's IPv4
    ///   address. By default, and from other senders, such datagrams are dropped.
    public init(
        on address: NetworkAddress = .loopback, codec: Codec<Message> = .json,
        undecodable: @escaping @Sendable ([UInt8], _ sender: UInt32) -> Void = { _, _ in }
    ) throws {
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
            while let (datagram, sender) = receive(from: descriptor, using: bytes) {
                if let message = try? codec.decode(datagram) {
                    queue.yield(message)
                } else if let sender {
                    undecodable(datagram, sender)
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
        guard let bytes = try? codec.encode(message) else { return false }
        return send(bytes: bytes, to: peer)
    }

    /// Sends a datagram of another protocol from the same socket.
    @discardableResult
    public func send(bytes: [UInt8], to peer: String) -> Bool {
        guard let peer = NetworkAddress(argument: peer) else { return false }
        return peer.socketAddress.withSockAddr {
            sendto(descriptor, bytes, bytes.count, 0, $0, socklen_t($1)) == bytes.count
        }
    }
}

private let maximumQueuedMessages = 10_000
private let maximumDatagramBytes = 1 << 16

/// - Returns: nil if no datagram is waiting. The sender is nil unless it has an IPv4 address.
private func receive(from descriptor: Int32, using buffer: UnsafeMutableBufferPointer<UInt8>)
    -> (datagram: [UInt8], sender: UInt32?)?
{
    var sender = sockaddr_in()
    var length = socklen_t(MemoryLayout.size(ofValue: sender))
    let count = withUnsafeMutablePointer(to: &sender) {
        $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
            recvfrom(descriptor, buffer.baseAddress, buffer.count, 0, $0, &length)
        }
    }
    guard count >= 0 else { return nil }

    let isIPv4 = Int32(sender.sin_family) == AF_INET
    return (Array(buffer[..<count]), isIPv4 ? UInt32(bigEndian: sender.sin_addr.s_addr) : nil)
}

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
