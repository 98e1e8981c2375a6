import AviaryClient
import Programs
import Testing

@testable import MidoNet
@testable import MidoNetStorage

@Suite(.timeLimit(.minutes(1)))
struct CommandTests {
    @Test func `the API refuses invalid changes, and stores nothing of them`() async throws {
        try await Lab.withLab { lab in
            try await lab.api.create(
                NeutronFloatingIP(id: "f", address: "203.0.113.5", port: "10.0.0.2"))
            let invalid: [any NeutronObject] = [
                NeutronRouter(id: "a/b"), NeutronRouter(id: "a,b"), NeutronRouter(id: ""),
                NeutronRouter(id: "x", gateway: "203.0.113.5"),
                NeutronNetwork(id: "x", subnet: Lab.subnet, router: "r"),
                NeutronNetwork(
                    id: "x", subnet: try #require(Subnet("203.0.113.4/30")), router: "r"),
                NeutronFloatingIP(id: "x", address: "10.0.0.4", port: "10.0.0.3"),
                NeutronPort(id: "x", network: "net", address: "10.0.0.255"),
                NeutronPort(id: "x", network: "net", address: "10.0.0.2"),
                NeutronPort(id: "x", network: "net", address: "10.0.0.02"),
                NeutronPort(id: "x", network: "net", address: "10.0.1.2"),
                NeutronFloatingIP(id: "x", address: "203.0.113.6", port: "10.0.0.2"),
                NeutronLoadBalancer(
                    id: "x", network: "net", address: "10.0.0.9", members: ["r-uplink"]),
            ]
            let changes = try await lab.zk.addWatch(lab.store.root, mode: .persistentRecursive)
            for object in invalid {
                await #expect(throws: (any Error).self, "\(object)") {
                    try await lab.api.create(object)
                }
            }
            await #expect(throws: (any Error).self) {
                try await lab.api.delete(NeutronPort.self, "10.0.0.2")
            }
            await #expect(throws: (any Error).self) {
                try await lab.api.delete(NeutronRouter.self, "r")
            }
            try await lab.zk.create(lab.store.root / "marker")
            #expect(try await changes.first { _ in true }?.path.lastComponent == "marker")
        }
    }

    @Test func `a port that the agent may not read leaves its other ports working`() async throws {
        try await Lab.withLab { lab in
            try await lab.withAgent("host-1") { _ in
                let options = ["--server", lab.server.connectString, "--auth", "digest:u:p"]
                for words in [
                    ["create-port", "private", "net", "10.0.0.9"], ["bind", "private", "host-1"],
                    ["bind", "10.0.0.2", "host-1"],
                ] {
                    #expect(try await Program.run("MidoNet", words + options).code == 0)
                }
                try await eventually("the other port works") {
                    try await lab.zk.said(.active, of: "Port", "10.0.0.2", by: "host-1") != nil
                }
            }
        }
    }

    @Test func `firewalls, containers and VTEPs refer only to objects that exist`() async throws {
        try await Lab.withLab { lab in
            try await lab.store.register(host: "h", tunnelAddress: "127.0.0.1:1")
            let commands: [(String, Int32)] = [
                ("set-firewall,none,deny in", 1), ("set-firewall,r-uplink,deny in", 1),
                ("set-firewall,10.0.0.2,deny", 64), ("set-firewall,10.0.0.2,deny in", 0),
                ("delete,port,10.0.0.2", 1), ("delete,firewall,10.0.0.2", 0),
                ("delete,port,10.0.0.2", 0),
                ("create-container,c,--host,none", 1), ("create-container,c,--host,h", 0),
                ("delete,container,c,--queue", 64), ("delete,container,c", 0),
                ("create-vtep-zone,z,none", 1), ("create-vtep-zone,z,h", 0),
                ("create-network,n,10.0.1.0/24", 0), ("create-vtep,v,192.0.2.1,none,n", 1),
                ("create-vtep,v,192.0.2.1,z,n", 0), ("create-vtep,w,192.0.2.1,z,n", 1),
                ("create-router,a/b,--queue", 1), ("delete,vtep-zone,z", 1),
                ("delete,network,n", 1), ("delete,vtep,v", 0), ("delete,vtep-zone,z", 0),
                ("delete,network,n", 0),
            ]
            for (command, code) in commands {
                let words = command.split(separator: ",").map(String.init)
                let run = try await Program.run(
                    "MidoNet", words + ["--server", lab.server.connectString])
                #expect(run.code == code, "\(command)")
            }
        }
    }

    @Test func `a real VTEP needs a port, and a VNI that no other network has`() async throws {
        try await Lab.withLab { lab in
            try await lab.store.register(host: "h", tunnelAddress: "127.0.0.1:1")
            let commands: [(String, Int32)] = [
                ("create-vtep-zone z h", 0), ("create-network n 10.0.1.0/24", 0),
                ("create-vtep v 192.0.2.1 z n --port p", 64),
                ("create-vtep v 192.0.2.1 z n --vni 1", 64),
                ("create-vtep v 192.0.2.1 z n --port p --vni 0", 1),
                ("create-vtep v 192.0.2.1 z n --port p --vni 16777216", 1),
                ("create-vtep v 192.0.2.1 z n --port p --vni 16777215", 0),
                ("create-vtep w 192.0.2.2 z net --port p --vni 16777215", 1),
                ("create-vtep w 192.0.2.2 z n --port xe-0/0/1 --vni 16777215", 0),
                ("create-vtep x 192.0.2.3 z net --port p --vni 1", 0), ("delete vtep v", 0),
            ]
            for (command, code) in commands {
                let words = command.split(separator: " ").map(String.init)
                let run = try await Program.run(
                    "MidoNet", words + ["--server", lab.server.connectString])
                #expect(run.code == code, "\(command)")
            }
            try await lab.zk.sync()
            #expect(try await lab.store.all(VTEPTunnel.self).map(\.id) == ["w", "x"])
        }
    }

    @Test func `trace names the nodes behind each step`() async throws {
        try await Lab.withLab { lab in
            func run(_ words: String...) async throws -> (code: Int32, output: String) {
                try await Program.run("MidoNet", words + ["--server", lab.server.connectString])
            }
            #expect(try await run("create-floating-ip", "203.0.113.5", "10.0.0.3").code == 0)
            try await lab.withAgent("host-1", ports: ["10.0.0.3", "r-uplink"]) { _ in
                let trace = try await run("trace", "r-uplink", "203.0.113.5:80")
                #expect(trace.code == 0)
                let nodes = trace.output.split(separator: "\n").filter { $0.hasPrefix("    /") }
                for part in [
                    "NATRule/", "Router/r", "arp_table/10.0.0.3,", "mac_table/0/02:", "/active",
                ] {
                    #expect(nodes.contains { $0.contains(part) }, "\(part)")
                }
                for node in nodes {
                    #expect(try await lab.zk.exists(Path(String(node.dropFirst(4)))) != nil)
                }
                let dropped = try await run("trace", "10.0.0.3", "10.0.0.4:80")
                #expect(
                    dropped.code == 1
                        && dropped.output.hasSuffix("dropped: port 10.0.0.4 is down\n"))
            }
        }
    }
}
