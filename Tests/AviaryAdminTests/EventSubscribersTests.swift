import AviaryCore
import AviaryWire
import NIOCore
import NIOEmbedded
import NIOHTTP1
import TestSupport
import Testing

@testable import AviaryAdmin
@testable import AviaryServer

@Suite(.sessions)
struct EventSubscribersTests {
    /// What a browser was sent since the last time.
    private func events(_ channel: EmbeddedChannel) throws -> String {
        var text = ""
        while let part = try channel.readOutbound(as: HTTPServerResponsePart.self) {
            if case .body(.byteBuffer(let buffer)) = part { text += String(buffer: buffer) }
        }
        return text
    }

    /// Runs `body` with a browser that looks at a server.
    private func withViewer(
        access: EventSubscribers.Access, _ body: (EventSubscribers, EmbeddedChannel) throws -> Void
    ) async throws {
        let directory = try TemporaryDirectory()
        try await withServer(in: directory.path) { server in
            let viewers = EventSubscribers(server.monitor)
            let channel = EmbeddedChannel()
            #expect(viewers.add(channel, access: { access }) { "{}" })
            try body(viewers, channel)
            _ = try channel.finish()
        }
    }

    @Test func `a slow subscriber is notified that it missed changes`() async throws {
        try await withViewer(access: .all) { viewers, channel in
            channel.isWritable = false
            viewers.treeChanged(.nodeCreated, "/a", Zxid(1), .everyone)
            channel.embeddedEventLoop.advanceTime(by: .milliseconds(100))
            #expect(try !events(channel).contains("missed"))
            channel.isWritable = true
            for _ in 0..<3 { viewers.treeChanged(.nodeDataChanged, "/b", Zxid(2), .everyone) }
            channel.embeddedEventLoop.advanceTime(by: .milliseconds(100))
            let text = try events(channel)
            #expect(text.hasPrefix("event: missed\n"))
            #expect(!text.contains("/a") && text.contains("\"times\":3"))
            viewers.treeChanged(.nodeCreated, "/c", Zxid(3), .everyone)
            channel.embeddedEventLoop.advanceTime(by: .milliseconds(100))
            #expect(try !events(channel).contains("missed"))
        }
    }

    @Test func `a subscriber without node access gets only server state events`() async throws {
        try await withViewer(access: .none) { viewers, channel in
            viewers.treeChanged(.nodeCreated, "/a", Zxid(1), .everyone)
            channel.embeddedEventLoop.advanceTime(by: .seconds(2))
            let text = try events(channel)
            #expect(text.contains("event: state") && !text.contains("change"))
        }
    }
}
