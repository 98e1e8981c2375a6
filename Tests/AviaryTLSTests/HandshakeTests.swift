import NIOCore
import NIOEmbedded
import TestSupport
import Testing

@testable import AviaryTLS

@Suite(.unit)
struct HandshakeTests {
    /// A channel accepts handlers until the event loop's next turn after it was closed.
    @Test func `a handshake fails if its connection has just closed`() throws {
        var settings = TLSSettings()
        settings.trustStore = Fixture.store("ca.pem")
        let context = try TLSContext(settings, as: [.client])
        let channel = EmbeddedChannel()
        channel.close(promise: nil)
        var failures = 0
        try context.connect(
            channel, to: "localhost", expecting: TLSExpectation(roles: [.server]),
            within: .seconds(5)
        ) { if case .failure = $0 { failures += 1 } }
        channel.embeddedEventLoop.run()
        #expect(failures == 1)
    }
}
