import AviaryClient
import AviaryRecipes
import AviaryTesting
import FoundationEssentials
import Programs
import Testing

@testable import MidoNet
@testable import MidoNetStorage

struct RoutingTests {
    private let port = UUID()

    private func route(_ number: UInt32, length: UInt8 = 24, weight: UInt32 = 100) -> Route {
        Route(
            to: .init(address: 0x0a00_0000 | number << 8, length: length), gateway: 0xc0a8_0101,
            weight: weight, port: port)
    }

    @Test func `a route round-trips through 68 hex digits, and malformed text is refused`() {
        let text = route(1).description
        #expect(text.hasPrefix("00000000000a00010018c0a8010100000064") && text.count == 68)
        #expect(Route(text) == route(1))
        for bad in ["", text + "0", "g" + text.dropFirst(), text.replacing("18c0", with: "21c0")] {
            #expect(Route(bad) == nil)
        }
    }

    @Test func `routes learned by one host are used by another`() async throws {
        try await TestingServer.withServer { server in
            try await Fleet.withParts(2, server.connectString) { zk, host, use in
                try await RoutingTable.withTable(
                    zk, host: host, root: "/midonet", router: "r1", use)
            } _: { hosts in
                let (speaker, reader) = (hosts[0].part, hosts[1].part)
                let routes = (0..<200).map { route($0) }
                try await speaker.learn(routes)
                let wide = route(0, length: 8)
                let better = route(7, weight: 10)
                try await speaker.learn([wide, better])
                try await eventually("all have come") { reader.routes.count == 202 }
                #expect(reader.route(to: 0x0a00_0001) == route(0))
                #expect(reader.route(to: 0x0a00_0701) == better)
                #expect(reader.route(to: 0x0aff_0001) == wide)
                #expect(reader.route(to: 0x0b00_0001) == nil)
                try await reader.forget([better])
                try await speaker.forget(routes)
                try await eventually("two are left") { reader.routes.count == 2 }
            }
        }
    }
}
