import Glibc
import NIOCore
import NIOPosix
import TestSupport
import Testing

@testable import AviaryConfiguration
@testable import AviaryServer
@testable import AviarySystem

/// Ports that are opened on more than one address.
@Suite(.sessions)
final class ListeningSocketsTests {
    private let reserved: ReservedPort
    private let loop = MultiThreadedEventLoopGroup.singleton.next()

    init() throws { reserved = try ReservedPort() }

    /// Waits for an address that is taken: a process that another test starts has all sockets for a moment, those
    /// that were just closed here too.
    private func open(_ endpoints: [PeerAddress.Endpoint]) async throws -> ListeningSockets {
        for _ in 0..<200 {
            do {
                return try await attempt(endpoints)
            } catch let failure as ListeningSockets.Failure
                where failure.reason == .other(Errno(EADDRINUSE))
            {
                try await Task.sleep(for: .milliseconds(50))
            }
        }
        return try await attempt(endpoints)
    }

    private func attempt(_ endpoints: [PeerAddress.Endpoint]) async throws -> ListeningSockets {
        try await loop.flatSubmit { [loop] in
            let bootstrap = ServerBootstrap(group: loop)
                .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            return ListeningSockets.open(endpoints, with: bootstrap, on: loop)
        }.get()
    }

    private func failure(_ endpoints: [PeerAddress.Endpoint]) async -> ListeningSockets.Failure? {
        do {
            try await close(try await attempt(endpoints))
            return nil
        } catch {
            return error as? ListeningSockets.Failure
        }
    }

    private func close(_ sockets: ListeningSockets) async throws {
        for channel in sockets.channels { try await channel.close() }
    }

    @Test func `a non-local or unknown host does not prevent binding the others`() async throws {
        let port = reserved.number
        // Too long for a name server to be asked.
        let unknown = String(repeating: "a", count: 64)
        let hosts = ["192.0.2.1", "127.0.0.1", "127.0.0.2", "127.0.0.1", unknown]
        let sockets = try await open(hosts.map { .init($0, port) })
        #expect(
            sockets.channels.map(\.localAddress?.ipAddress) == ["127.0.0.1", "127.0.0.2"])
        #expect(sockets.absences.map(\.reason) == [.unknownName, .absentAddress])
        let taken = await failure([.init("127.0.0.3", port), .init("127.0.0.2", port)])
        #expect(taken?.reason == .other(Errno(EADDRINUSE)))
        // None is left open by it.
        try await close(try await open([.init("127.0.0.3", port)]))
        try await close(sockets)
        #expect(await failure([.init("192.0.2.1", port)])?.reason == .absentAddress)
    }

    @Test(arguments: ["0.0.0.0", "::"])
    func `a wildcard address opens one socket, which accepts IPv4`(host: String) async throws {
        let port = reserved.number
        let sockets = try await open([.init("127.0.0.1", port), .init(host, port)])
        #expect(sockets.channels.count == 1)
        let client = try await ClientBootstrap(group: loop).connect(host: "127.0.0.1", port: port)
            .get()
        try await client.close()
        try await close(sockets)
    }
}
