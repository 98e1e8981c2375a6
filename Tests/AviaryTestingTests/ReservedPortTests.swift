import AviaryTesting
import Glibc
import TestSupport
import Testing

@Suite(.sessions)
struct ReservedPortTests {
    @Test func `a stopped server's port stays reserved`() async throws {
        try await TestingServer.withServer { server in
            await server.stop()
            let descriptor = socket(AF_INET, CInt(SOCK_STREAM.rawValue), 0)
            defer { close(descriptor) }
            var address = sockaddr_in()
            address.sin_family = sa_family_t(AF_INET)
            address.sin_port = in_port_t(server.port).bigEndian
            let result = withUnsafeBytes(of: address) {
                bind(descriptor, $0.bindMemory(to: sockaddr.self).baseAddress, socklen_t($0.count))
            }
            #expect(result == -1)
            try await server.restart()
        }
    }
}
