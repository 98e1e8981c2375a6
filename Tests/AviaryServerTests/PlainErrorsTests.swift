import AviarySystem
import Glibc
import NIOCore
import NIOPosix
import TestSupport
import Testing

@testable import AviaryServer

/// Messages name what the system said, and no function of a library.
@Suite(.sessions)
struct PlainErrorsTests {
    private let group = MultiThreadedEventLoopGroup.singleton

    private func failure(toConnectTo host: String, _ port: Int) async throws -> any Error {
        do {
            try await ClientBootstrap(group: group).connect(host: host, port: port).get().close()
        } catch {
            return error
        }
        throw POSIXError()
    }

    private struct POSIXError: Error {}

    @Test func `a refused connection is described as Connection refused`() async throws {
        // Not one that was free a moment ago: another test may have it by now.
        let error = try await failure(toConnectTo: "127.0.0.1", 1)
        #expect(plainText(of: error) == "Connection refused")
    }

    @Test func `a failed look-up names the host and not the library's error type`() async throws {
        // Too long for a name server to be asked.
        let name = String(repeating: "a", count: 64)
        let text = plainText(of: try await failure(toConnectTo: name, 1))
        #expect(text.hasPrefix("\(name) has no address ("))
        #expect(!text.contains("SocketAddressError"))
    }

    @Test(arguments: [
        (
            ListeningSockets.Failure.Reason.other(Errno(EADDRINUSE)),
            "stop what listens there, or set a port"
        ),
        (
            .other(Errno(EACCES)),
            "ports below 1024 need a privilege that this process lacks: set a port above 1023"
        ),
        (.absentAddress, "set an address"),
    ])
    func `advice on a failed bind depends on the cause`(
        reason: ListeningSockets.Failure.Reason, beginning: String
    ) {
        let failure = ListeningSockets.Failure(
            endpoint: .init("127.0.0.1", 80), reason: reason, description: "")
        let advice = failure.advice(port: "set a port", address: "set an address")
        #expect(advice.hasPrefix(beginning))
    }
}
