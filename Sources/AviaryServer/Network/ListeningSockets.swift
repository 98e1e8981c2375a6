package import AviaryConfiguration
import AviarySockets
import AviarySystem
package import NIOCore
package import NIOPosix

/// The sockets of a port: one for each address that its host names resolve to.
///
/// Deviation: Apache's server binds only one of a host name's addresses, preferring IPv4, and Java
/// clients connect to that same address. Aviary binds all of them, because other clients may try a
/// different address first.
package struct ListeningSockets: Sendable {
    struct Failure: Error, CustomStringConvertible {
        enum Reason: Hashable {
            /// The name has no address, at least for now.
            case unknownName
            /// The address is not local, or its family is unsupported here.
            case absentAddress
            case other(Errno)
        }

        let endpoint: PeerAddress.Endpoint
        let reason: Reason
        let description: String

        fileprivate var isAbsence: Bool { reason == .unknownName || reason == .absentAddress }
    }

    package let channels: [any Channel]
    /// The names that did not resolve, and the addresses that are not local.
    let absences: [Failure]

    /// Binds the endpoints. Fails with a `Failure` if an address is in use or no address is local;
    /// no socket stays open after a failure.
    package static func open(
        _ endpoints: [PeerAddress.Endpoint], onlyIPv4: Bool = false,
        with bootstrap: ServerBootstrap, on loop: any EventLoop
    ) -> EventLoopFuture<ListeningSockets> {
        // A DNS lookup may block for many seconds.
        NIOThreadPool.singleton.runIfActive(eventLoop: loop) { Targets(endpoints) }
            .assumeIsolated()
            .flatMap { targets in
                let attempts = targets.list.map {
                    bind($0.address, onlyIPv4: onlyIPv4, with: bootstrap, on: loop)
                }
                return EventLoopFuture.whenAllComplete(attempts, on: loop)
                    .flatMapThrowing { try ListeningSockets(targets, $0) }
            }.nonisolated()
    }

    private static func bind(
        _ address: SocketAddress, onlyIPv4: Bool, with bootstrap: ServerBootstrap,
        on loop: any EventLoop
    ) -> EventLoopFuture<any Channel> {
        // Do not resolve the wildcard: on a host with only IPv4 routes, as in most containers, "::"
        // resolves to nothing.
        guard address.isWildcard, let port = address.port,
            let both = try? SocketAddress(ipAddress: "::", port: port),
            let ipv4 = try? SocketAddress(ipAddress: "0.0.0.0", port: port)
        else {
            guard onlyIPv4, address.protocol == .inet6 else { return bootstrap.bind(to: address) }
            return loop.makeFailedFuture(
                IOError(errnoCode: Errno.unsupportedAddressFamily.code, reason: "listenOnIPv4Only"))
        }
        if onlyIPv4 { return bootstrap.bind(to: ipv4) }
        // Use a dual-stack socket as Java does, and fall back to IPv4 if there is no IPv6.
        return bootstrap.bind(to: both).hop(to: loop).assumeIsolated().flatMapError { error in
            guard Failure.Reason(error) == .absentAddress else {
                return loop.makeFailedFuture(error)
            }
            return bootstrap.bind(to: ipv4)
        }.nonisolated()
    }

    private init(
        _ targets: Targets, _ results: [Result<any Channel, any Error>]
    ) throws(Failure) {
        var channels: [any Channel] = []
        var failures = targets.unknown
        for (target, result) in zip(targets.list, results) {
            switch result {
            case .success(let channel): channels.append(channel)
            case .failure(let error):
                failures.append(
                    Failure(
                        endpoint: target.endpoint, reason: Failure.Reason(error),
                        description: plainText(of: error)))
            }
        }
        let grave = failures.first { !$0.isAbsence } ?? (channels.isEmpty ? failures.first : nil)
        if let grave {
            for channel in channels { channel.close(promise: nil) }
            throw grave
        }
        self.channels = channels
        absences = failures
    }
}

/// The distinct addresses that the host names resolve to.
private struct Targets: Sendable {
    private(set) var list: [(endpoint: PeerAddress.Endpoint, address: SocketAddress)] = []
    private(set) var unknown: [ListeningSockets.Failure] = []

    /// Blocks until the names are resolved.
    init(_ endpoints: [PeerAddress.Endpoint]) {
        for endpoint in endpoints {
            do throws(ListeningSockets.Failure) {
                for address in try Self.addresses(of: endpoint) { add(address, of: endpoint) }
            } catch {
                unknown.append(error)
            }
        }
    }

    private mutating func add(_ address: SocketAddress, of endpoint: PeerAddress.Endpoint) {
        let onPort = list.filter { $0.address.port == address.port }
        if onPort.contains(where: { $0.address == address || $0.address.isWildcard }) { return }
        if address.isWildcard { list.removeAll { $0.address.port == address.port } }
        list.append((endpoint, address))
    }

    private static func addresses(
        of endpoint: PeerAddress.Endpoint
    ) throws(ListeningSockets.Failure) -> [SocketAddress] {
        let addresses: [SocketAddress]
        do throws(UnknownHost) {
            addresses = try SocketAddress.all(ofHost: endpoint.host, port: endpoint.port)
        } catch {
            throw ListeningSockets.Failure(
                endpoint: endpoint, reason: .unknownName, description: error.description)
        }
        // With port 0, bind only one address: the system would give each socket a different port.
        return endpoint.port == 0 ? Array(addresses.prefix(1)) : addresses
    }
}

extension ListeningSockets.Failure.Reason {
    fileprivate init(_ error: any Error) {
        let code = Errno((error as? IOError)?.errnoCode ?? 0)
        self =
            code == .addressUnavailable || code == .unsupportedAddressFamily
            ? .absentAddress : .other(code)
    }
}

extension SocketAddress {
    /// Whether this is the wildcard address.
    var isWildcard: Bool { ipAddress == "::" || ipAddress == "0.0.0.0" }
}
