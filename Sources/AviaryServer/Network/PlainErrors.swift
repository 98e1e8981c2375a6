import AviaryConfiguration
import AviarySystem
import AviaryWire
import NIOCore
import NIOPosix

/// Describes a network error by its OS-level cause, without the library function that reported it.
package func plainText(of error: any Error) -> String {
    switch error {
    case let error as IOError: Errno(error.errnoCode).description
    case let error as NIOConnectionError: plainText(of: error)
    case let error as SocketAddressError.UnknownHost:
        "\(error.host) has no address (\(error.errorDescription))"
    case ChannelError.connectTimeout(let limit):
        "no answer within \(limit.nanoseconds / 1_000_000) ms"
    case is ChannelError: "the connection is closed"
    case is CancellationError: "it was asked to stop"
    case SocketAddressError.unixDomainSocketPathTooLong: "the path is too long for a socket"
    case let error as LaunchError: error.message
    case let error as WireError: error.words
    default: "\(error)"
    }
}

private func plainText(of error: NIOConnectionError) -> String {
    var causes: [String] = []
    for failure in error.connectionErrors {
        let cause = plainText(of: failure.error)
        if !causes.contains(cause) { causes.append(cause) }
    }
    if causes.isEmpty, let unknown = error.dnsAError ?? error.dnsAAAAError {
        return plainText(of: unknown)
    }
    return causes.isEmpty ? "it has no address" : causes.joined(separator: ", ")
}

/// Why another member's packet or snapshot cannot be read.
func packetText(of error: any Error) -> String {
    let text = "malformed packet (\(plainText(of: error)))"
    guard case WireError.lengthOutOfBounds(let length) = error, length > 0 else { return text }
    return "\(text): it exceeds this server's jute.maxbuffer; set the same value on all members"
}

extension WireError {
    var words: String {
        switch self {
        case .truncated: "it is truncated"
        case .lengthOutOfBounds(let length): "invalid length \(length)"
        case .unexpectedNull: "a part of it is missing"
        case .unknownType(let type): "it has an unknown type, \(type)"
        case .outdatedMember: "it is from an outdated release"
        }
    }
}

extension ListeningSockets.Failure {
    /// Advice for a port that cannot be bound.
    ///
    /// - Parameters:
    ///   - port: how to choose another port, as an imperative.
    ///   - address: how to choose another address, as an imperative.
    func advice(port: String, address: String) -> String {
        switch reason {
        case .unknownName, .absentAddress: address
        case .other(.addressInUse): "stop what listens there, or \(port)"
        case .other(.permissionDenied):
            "ports below 1024 need a privilege that this process lacks: \(port) above 1023, or grant it "
                + "CAP_NET_BIND_SERVICE"
        case .other: port
        }
    }
}
