import AviaryClient
import AviaryTesting
import Shared
import Testing

@testable import OpenNetVM
@testable import OpenNetVMDatastore

@Suite(.timeLimit(.minutes(1)))
struct RouteTests {
    @Test func `flows go to the managers that run their service`() async throws {
        try await TestingServer.withServer { server in
            try await withSessions(server, 1) { sessions in
                let zk = sessions[0]
                for path: Path in ["/managers", "/services", "/services/5", "/services/6"] {
                    try await zk.create(path)
                }
                for manager in ["a", "b"] {
                    try await zk.create("/managers" / manager, Array("at \(manager)".utf8))
                }
                // One of them has gone between the reads.
                for manager in ["a", "b", "gone"] { try await zk.create("/services/5" / manager) }

                var route = Route(zk, to: 5)
                for (flow, address) in [(0, "at a"), (1, "at b"), (2, "at a"), (7, "at b")] {
                    #expect(try await route.address(for: UInt32(flow)) == address)
                }
                // A service that runs nowhere now, and one that never has.
                for service in [6, 7] {
                    var route = Route(zk, to: service)
                    #expect(try await route.address(for: 0) == nil)
                }

                try await zk.delete("/managers/a")
                #expect(try await route.address(for: 0, at: .now + .seconds(10)) == "at b")
            }
        }
    }

    @Test func `a host is reachable again after another has used its address`() async throws {
        try await TestingServer.withServer { server in
            try await withSessions(server, 1) { sessions in
                let (zk, mac) = (sessions[0], MACAddress(local: 1))
                let host = Task { try await Wire(on: .loopback).run(as: mac, zk) }
                defer { host.cancel() }
                try await zk.waitForMembers("/wire") { $0.count == 1 }
                let twin = try await zk.create(
                    "/wire/\(mac),127.0.0.1:0,", mode: .ephemeralSequential)
                try await zk.waitForMembers("/wire") { $0.map(\.node) == [twin.path] }
                try await zk.delete(twin.path)
                #expect(try await zk.waitForMembers("/wire") { !$0.isEmpty }[0].node != twin.path)
            }
        }
    }
}
