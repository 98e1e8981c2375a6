package import AviaryConfiguration
import AviarySockets
import AviarySystem
package import NIOCore
package import NIOPosix

/// The sockets of a port: one for each address that its host names have.
///
/// Deviation: Java listens on one address of a name, IPv4's if there is one, and connects to that one
/// too. Who takes another one first would find nobody.
package struct ListeningSockets: Sendable {
    struct Failure: Error, CustomStringConvertible {
        enum Reason: Hashable {
            /// The name has no address, at least for now.
            case unknownName
            /// The address is another machine's, or of a family that this one does not have.
            case absentAddress
            case other(Errno)
        }

        let endpoint: PeerAddress.Endpoint
        let reason: Reason
        let description: String

        fileprivate var isAbsence: Bool { reason == .unknownName || reason == .absentAddress }
    }

    package let channels: [any Channel]
    /// What this machine does not have of the names and their addresses.
    let absences: [Failure]

    /// Fails with a `Failure` if an address is taken, or none is this machine's; nothing is open then.
    package static func open(
        _ endpoints: [PeerAddress.Endpoint], with bootstrap: ServerBootstrap, on loop: any EventLoop
    ) -> EventLoopFuture<ListeningSockets> {
        // Who asks a name server may wait for many seconds.
        NIOThreadPool.singleton.runIfActive(eventLoop: loop) { Targets(endpoints) }
            .assumeIsolated()
            .flatMap { targets in
                let attempts = targets.list.map { bind($0.address, with: bootstrap, on: loop) }
                return EventLoopFuture.whenAllComplete(attempts, on: loop)
                    .flatMapThrowing { try ListeningSockets(targets, $0) }
            }.nonisolated()
    }

    private static func bind(
        _ address: SocketAddress, with bootstrap: ServerBootstrap, on loop: any EventLoop
    ) -> EventLoopFuture<any Channel> {
        // Not by name: where only IPv4 leads out of the machine, as in most containers, the system has no address
        // for "::".
        guard address.isWildcard, let port = address.port,
            let both = try? SocketAddress(ipAddress: "::", port: port),
            let ipv4 = try? SocketAddress(ipAddress: "0.0.0.0", port: port)
        else { return bootstrap.bind(to: address) }
        // A socket for IPv6 takes IPv4 too, as Java's does, but there may be no IPv6.
        return bootstrap.bind(to: both).assumeIsolated().flatMapError { error in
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

/// The addresses that host names stand for, each once.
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
        // If the system is to choose the port, only one address can have it.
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
    /// Whether it stands for all addresses of the machine.
    fileprivate var isWildcard: Bool { ipAddress == "::" || ipAddress == "0.0.0.0" }
}
