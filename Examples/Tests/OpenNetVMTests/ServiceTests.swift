import AviaryClient
import AviaryRecipes
import AviaryTesting
import Testing

@testable import OpenNetVM
@testable import OpenNetVMDatastore

@Suite(.timeLimit(.minutes(1)))
struct ServiceTests {
    @Test func `a service's nodes hold the instance count of each manager`() async throws {
        try await TestingServer.withServer { server in
            try await withSessions(server, 3) { sessions in
                let hosts = [1, 2].map { Host(MACAddress(local: $0)) }
                var one = Manager(sessions[0], hosts[0])
                var other = Manager(sessions[1], hosts[1])
                let zk = sessions[2]
                func counts() async throws -> [String: String] {
                    try await one.register()
                    try await other.register()
                    return try await zk.texts(below: "/services/5")
                }

                hosts[0].start(5)
                #expect(try await counts() == [one.id: "1"])
                hosts[0].start(5)
                hosts[1].start(5)
                #expect(try await counts() == [one.id: "2", other.id: "1"])
                hosts[0].stop(5)
                #expect(try await counts() == [one.id: "1", other.id: "1"])
                hosts[0].stop(5)
                #expect(try await counts() == [other.id: "1"])
                hosts[0].start(5)
                #expect(try await counts() == [one.id: "1", other.id: "1"])
                try await server.expireSession(sessions[1].sessionID)
                #expect(try await zk.texts(below: "/services/5") == [one.id: "1"])
                hosts[0].stop(5)
                try await one.register()
                #expect(try await zk.getChildren("/services") == ["5"])
            }
        }
    }

    @Test func `a function's node holds its statistics, and its sequence number is not reused`()
        async throws
    {
        try await TestingServer.withServer { server in
            try await withSessions(server, 1) { sessions in
                let zk = sessions[0]
                let host = Host(MACAddress(local: 1), cores: 4, traffic: Traffic { _ in 0.5 })
                var manager = Manager(zk, host)
                host.start(5)
                try await manager.register()
                #expect(try await zk.texts(below: "/nf/5") == ["nf0000000000": "0.00000"])
                #expect(try await NetworkFunction.all(zk)[0].statistics.ringUse == 0)

                try await manager.publish()
                let text = #"""
                    {"Free Cores":3,"Label":"NF 1","RX":50000,"RX Use":0.5,"TX":50000}
                    """#
                #expect(try await zk.texts(below: "/nf/5") == ["nf0000000000": text])
                let function = try await NetworkFunction.all(zk)[0]
                #expect(function.statistics == host.statistics(of: 5))
                #expect(function.manager == manager.id)

                host.stop(5)
                try await manager.register()
                #expect(try await zk.getChildren("/nf/5") == [])
                host.start(5)
                try await manager.register()
                #expect(try await zk.getChildren("/nf/5") == ["nf0000000001"])
            }
        }
    }

    @Test(arguments: [1, 5, 16])
    func `all functions' statistics are written in each round`(count: Int) async throws {
        try await TestingServer.withServer { server in
            try await withSessions(server, 1) { sessions in
                let zk = sessions[0]
                let load = Load(1)
                let host = Host(MACAddress(local: 1), cores: 16, traffic: load.traffic)
                for _ in 1...count { host.start(5) }
                var manager = Manager(zk, host)
                try await manager.register()
                for round in 1...3 {
                    load.set(Double(round * count) / 10)
                    try await manager.publish()
                    let functions = try await NetworkFunction.all(zk)
                    #expect(
                        functions.map(\.statistics)
                            == (1...count).map { host.statistics(of: 5, instance: $0) })
                    #expect(functions[0].statistics.ringUse == Double(round) / 10)
                }
            }
        }
    }

    @Test func `nodes that cannot be read are skipped and reported`() async throws {
        try await TestingServer.withServer { server in
            try await withSessions(server, 1) { sessions in
                let zk = sessions[0]
                try await Registration.withManager(zk, address: MACAddress(local: 1)) { manager in
                    try await manager.register([1: 1])
                    let foreign: [Path: String] = [
                        "/nf/1/nf9": #"{"RX":1,"TX":1}"#, "/nf/1/huge": "1e300", "/nf/1/empty": "",
                        "/managers/text": "\u{1B}[2J",
                    ]
                    let closed: [Path] = ["/nf/1/closed", "/nf/2", "/managers/closed"]
                    let acl = [ACL.digest(.all, user: "other", password: "secret")]
                    for (path, text) in foreign { try await zk.create(path, text) }
                    try await zk.create("/scale")
                    for path in closed + ["/scale/closed"] { try await zk.create(path, acl: acl) }

                    var view = ClusterView(zk, [])
                    let lines = try await view.lines()
                    #expect(lines[1].hasSuffix("1: 1 at 0 %"))
                    for path in closed + foreign.keys {
                        #expect(lines.contains("skipped, cannot be read: \(path)"))
                    }
                    try await manager.requestInstance(of: 1)
                    try await manager.takeRequests { _ in Issue.record("nothing was requested") }
                }
            }
        }
    }
}
