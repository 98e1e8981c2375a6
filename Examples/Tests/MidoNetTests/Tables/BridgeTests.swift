import AviaryClient
import AviaryRecipes
import AviaryTesting
import Programs
import Testing

@testable import MidoNet
@testable import MidoNetStorage

struct BridgeTests {
    private func withBridges(
        _ count: Int,
        _ body: (TestingServer, [(zk: ZooKeeper, part: Bridge)]) async throws -> Void
    ) async throws {
        try await TestingServer.withServer { server in
            try await Fleet.withParts(count, server.connectString, open) {
                try await body(server, $0)
            }
        }
    }

    private func open(
        _ zk: ZooKeeper, _ host: String, _ use: @Sendable (Bridge) async throws -> Void
    ) async throws {
        try await Bridge.withBridge(zk, root: "/midonet", "b1", use)
    }

    @Test func `a learned address reaches all hosts and works while disconnected`() async throws {
        try await withBridges(3) { server, hosts in
            let (first, second, third) = (hosts[0].part, hosts[1].part, hosts[2].part)
            #expect(try await first.forward(from: "aa", on: "port-1", to: "bb") == nil)
            for bridge in [second, third] {
                try await eventually("the address is known") {
                    try await bridge.forward(from: "bb", on: "port-2", to: "aa") == "port-1"
                }
            }
            try await server.withSessionCutOff(hosts[2].zk.sessionID) {
                try await eventually("it is noticed") { !hosts[2].zk.state.isConnected }
                #expect(try await third.forward(from: "bb", on: "port-2", to: "aa") == "port-1")
            }
        }
    }

    @Test func `hosts that claim the same address converge on one entry`() async throws {
        try await withBridges(3) { server, hosts in
            for round in 0..<10 {
                async let first = hosts[0].part.forward(from: "aa", on: "\(round)", to: "")
                async let second = hosts[1].part.forward(from: "aa", on: "\(-round)", to: "")
                _ = try await (first, second)
            }
            let table: Path = "/midonet/zoom/0/tables/Network/b1/mac_table/0"
            try await eventually("one entry is left, and all have it") {
                let names = try await hosts[2].zk.getChildren(table)
                let port = names.first?.split(separator: ",")[1]
                return names.count == 1
                    && hosts.allSatisfy { $0.part.port(of: "aa").map { $0[...] } == port }
            }
        }
    }

    @Test func `a reader that switches servers never sees an older value`() async throws {
        try await TestingEnsemble.withEnsemble { ensemble in
            try await Fleet.withParts(2, ensemble.connectString, open) { hosts in
                let (writer, reader) = (hosts[0], hosts[1])
                async let seen = {
                    var seen: [Int] = []
                    for try await changes in reader.part.changes {
                        seen += changes.map { $0.new.flatMap(Int.init) ?? -1 }
                        if seen.last == 100 { break }
                    }
                    return seen
                }()
                for port in 1...100 {
                    _ = try await writer.part.forward(from: "aa", on: "\(port)", to: "")
                    guard port % 20 == 0 else { continue }
                    do {
                        try ensemble.cutOff(reader.zk.sessionID)
                    } catch is TestingError {
                        // It is between two servers.
                    }
                }
                let ports = try await seen
                #expect(ports == ports.sorted())
            }
        }
    }

    @Test func `an expired session removes only that host's entries`() async throws {
        try await withBridges(3) { server, hosts in
            let (first, second, third) = (hosts[0].part, hosts[1].part, hosts[2].part)
            _ = try await first.forward(from: "aa", on: "1", to: "")
            _ = try await second.forward(from: "bb", on: "2", to: "")
            try await eventually("all is known") {
                third.port(of: "aa") == "1" && third.port(of: "bb") == "2"
            }
            try await server.expireSession(hosts[0].zk.sessionID)
            try await eventually("half is gone") { third.port(of: "aa") == nil }
            #expect(third.port(of: "bb") == "2")
        }
    }
}

extension Bridge {
    fileprivate func forward(from source: String, on port: String, to destination: String)
        async throws -> String?
    {
        try await learn(source, on: port)
        return self.port(of: destination)
    }
}
