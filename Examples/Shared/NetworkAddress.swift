public import ArgumentParser
public import NIOCore

/// An IP address with an optional port: `10.0.0.1`, `10.0.0.1:4789` or `[::1]:4789`.
public struct NetworkAddress: Sendable, CustomStringConvertible, ExpressibleByArgument {
    public private(set) var socketAddress: SocketAddress

    public static var loopback: NetworkAddress {
        guard let address = NetworkAddress(argument: "127.0.0.1") else { preconditionFailure() }
        return address
    }

    public init?(argument: String) {
        var (host, port) = (argument[...], UInt16(0))
        if let colon = argument.lastIndex(of: ":"),
            colon == argument.firstIndex(of: ":") || argument[..<colon].hasSuffix("]")
        {
            guard let number = UInt16(argument[colon...].dropFirst()) else { return nil }
            (host, port) = (argument[..<colon], number)
        }
        if host.hasPrefix("["), host.hasSuffix("]") { host = host.dropFirst().dropLast() }
        guard let address = try? SocketAddress(ipAddress: String(host), port: Int(port)) else {
            return nil
        }
        socketAddress = address
    }

    public var host: String { socketAddress.ipAddress ?? "" }
    /// 0 stands for any free port.
    public var port: Int { socketAddress.port ?? 0 }

    public func with(port: Int) -> NetworkAddress {
        var address = self
        address.socketAddress.port = port
        return address
    }

    public var description: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }
}

/// Where a process listens for its peers, which find the address in ZooKeeper.
public struct ListenOption: ParsableArguments, Sendable {
    @Option(name: .customLong("listen"), help: "This host's IP address, with an optional port.")
    public var address = NetworkAddress.loopback

    public init() {}

    public func validate() throws {
        if ["0.0.0.0", "::"].contains(address.host) {
            throw ValidationError("--listen is published to peers, so it cannot be a wildcard")
        }
    }

    /// The address for one of several members in a process. Only the first gets the port.
    public func address(ofMember number: Int) -> NetworkAddress {
        number == 1 ? address : address.with(port: 0)
    }
}
