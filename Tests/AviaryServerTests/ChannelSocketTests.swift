import AviarySockets
import NIOCore
import NIOEmbedded
import NIOPosix
import TestSupport
import Testing

/// `withSocket` relies on NIO's channels being their own cores.
@Suite(.sessions)
struct ChannelSocketTests {
    @Test func `a listening and a connected channel lend the socket that NIO names`() async throws {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let listener = try await ServerBootstrap(group: loop).bind(host: "127.0.0.1", port: 0).get()
        defer { listener.close(promise: nil) }
        let address = try #require(listener.localAddress)
        let client = try await ClientBootstrap(group: loop).connect(to: address).get()
        defer { client.close(promise: nil) }

        for channel in [listener, client] {
            let (lent, named) = try await loop.submit {
                let named = try channel.pipeline.syncOperations.withUnsafeTransportIfAvailable(
                    of: NIOBSDSocket.Handle.self, { $0 })
                return (try channel.withSocket { $0 }, named)
            }.get()
            #expect(lent != nil && lent == named)
        }
    }

    @Test func `a channel without a socket lends none`() throws {
        let lent = try EmbeddedChannel().withSocket { $0 }
        #expect(lent == nil)
    }
}
