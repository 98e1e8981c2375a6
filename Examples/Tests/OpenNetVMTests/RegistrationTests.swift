import AviaryClient
import AviaryRecipes
import AviaryTesting
import Foundation
import Programs
import Shared
import Testing

@testable import OpenNetVM
@testable import OpenNetVMDatastore

@Suite(.timeLimit(.minutes(1)))
struct RegistrationTests {
    private func arguments(_ server: TestingServer) -> [String] {
        ["02:00:00:00:00:01", "--server", server.connectString]
    }

    /// An empty value is none, as in openNetVM's own script; any other is one.
    @Test(arguments: [(nil, false), ("", false), ("0", true), ("no", true)])
    func `a manager connects only if ONVM_DISTRIBUTED is not empty`(
        value: String?, connects: Bool
    ) async throws {
        let listener = try Listener()
        var environment = ["ONVM_ZK_IP": "127.0.0.1", "ONVM_ZK_PORT": "\(listener.port)"]
        environment["ONVM_DISTRIBUTED"] = value
        try await Program.withProgram(
            "OpenNetVM", ["02:00:00:00:00:01"], environment: environment
        ) { program in
            if connects {
                try await waitUntil { listener.accept() }
            } else {
                try await program.waitUntilWritten("02:00:00:00:00:01 works alone")
                #expect(!listener.accept())
            }
        }
    }

    @Test func `managers on two servers see each other`() async throws {
        try await TestingEnsemble.withEnsemble { ensemble in
            let servers = ensemble.members.suffix(2).map(\.connectString)
            let hosts = [1, 2].map { Host(MACAddress(local: $0)) }
            try await withThrowingTaskGroup { group in
                for (host, server) in zip(hosts, servers) {
                    group.addTask { try await Manager.run(host, servers: Servers(server)) }
                }
                for server in servers {
                    try await ZooKeeper.withSession(server) { zk in
                        try await zk.waitForMembers("/managers") { $0.count == 2 }
                        var view = ClusterView(zk, [])
                        let lines = try await view.lines().joined(separator: "\n")
                        #expect(hosts.allSatisfy { lines.contains("\($0.address)") })
                    }
                }
                group.cancelAll()
            }
        }
    }

    /// With all of them making the parents at once.
    @Test func `a manager's node has its session's id and its address`() async throws {
        try await TestingServer.withServer { server in
            try await withThrowingTaskGroup { group in
                for number in 10..<15 {
                    let address = try #require(MACAddress(argument: "A:1b:2C:3d:4e:\(number)"))
                    group.addTask {
                        try await Manager.run(Host(address), servers: Servers(server.connectString))
                    }
                }
                try await ZooKeeper.withSession(server.connectString) { zk in
                    let managers = try await zk.waitForMembers("/managers") { $0.count == 5 }
                    #expect(managers.allSatisfy { $0.id == "\($0.session)" })
                    #expect(
                        managers.map(\.text).sorted()
                            == (10..<15).map { "0a:1b:2c:3d:4e:\($0)" })
                }
                group.cancelAll()
            }
        }
    }

    @Test func `a manager removes its nodes on SIGINT`() async throws {
        try await TestingServer.withServer { server in
            try await withSessions(server, 1) { sessions in
                let zk = sessions[0]
                try await Program.withProgram("OpenNetVM", arguments(server)) { program in
                    try await zk.waitForMembers("/nf/1") { !$0.isEmpty }
                    program.send(SIGINT)
                    #expect(try await program.waitForEnd() == 0)
                }
                for path: Path in ["/managers", "/services/1", "/nf/1"] {
                    #expect(try await zk.getChildren(path) == [])
                }
            }
        }
    }

    @Test func `a killed manager's nodes are deleted in one transaction`() async throws {
        try await TestingServer.withServer { server in
            try await withSessions(server, 1) { sessions in
                let zk = sessions[0]
                let watch = try await zk.addWatch("/", mode: .persistentRecursive)
                try await Program.withProgram("OpenNetVM", arguments(server)) { program in
                    let function = try await zk.waitForMembers("/nf/1") { !$0.isEmpty }[0]
                    let session = function.session
                    // A scaling decision creates and deletes a node too.
                    let names = ["\(session)", function.id]
                    program.kill()
                    try await server.expireSession(session)
                    var deleted: [WatchEvent] = []
                    for try await event in watch
                    where event.kind == .deleted && names.contains(event.path.lastComponent) {
                        deleted.append(event)
                        if deleted.count == 3 { break }
                    }
                    #expect(
                        Set(deleted.map { $0.path.parent }) == [
                            "/managers", "/services/1", "/nf/1",
                        ])
                    #expect(Set(deleted.map(\.zxid)).count == 1)
                }
            }
        }
    }

    @Test func `a cut-off manager registers again after its session expires`() async throws {
        try await TestingServer.withServer { server in
            try await withSessions(server, 1) { sessions in
                let zk = sessions[0]
                let host = Host(MACAddress(local: 1), traffic: Traffic { _ in 0.5 })
                for _ in 1...2 { host.start(5) }
                try await withThrowingTaskGroup { group in
                    group.addTask {
                        try await Manager.run(host, servers: Servers(server.connectString))
                    }
                    let old = try await zk.waitForMembers("/nf/5") { $0.count == 2 }[0].session
                    var route = Route(zk, to: 5)
                    #expect(try await route.address(for: 0) == "\(host.address)")
                    try await server.withSessionCutOff(old) {
                        try await server.expireSession(old)
                        #expect(try await route.address(for: 0, at: .now + .seconds(10)) == nil)
                    }
                    let new = try await zk.waitForMembers("/nf/5") { $0.count == 2 }[0].session
                    #expect(new != old)
                    #expect(try await zk.texts(below: "/managers") == ["\(new)": "\(host.address)"])
                    #expect(try await zk.texts(below: "/services/5") == ["\(new)": "2"])
                    #expect(
                        try await route.address(for: 0, at: .now + .seconds(20))
                            == "\(host.address)")
                    group.cancelAll()
                }
            }
        }
    }

    /// As it is for one that was paused.
    @Test func `a paused manager registers again after its session expires`() async throws {
        try await TestingServer.withServer { server in
            try await withSessions(server, 1) { sessions in
                let zk = sessions[0]
                try await Program.withProgram("OpenNetVM", arguments(server)) { program in
                    let old = try await zk.waitForMembers("/nf/1") { $0.count == 1 }
                    program.pause()
                    try await server.expireSession(old[0].session)
                    program.resume()
                    let new = try await zk.waitForMembers("/nf/1") { $0.count == 1 }
                    #expect(new[0].session != old[0].session)
                    #expect(try await zk.getChildren("/managers") == ["\(new[0].session)"])
                }
            }
        }
    }

    @Test func `managers keep their sessions through a rolling restart`() async throws {
        try await TestingEnsemble.withEnsemble { ensemble in
            let servers = ensemble.connectString
            let load = Load(0.5)
            try await withThrowingTaskGroup { group in
                for number: UInt8 in 1...2 {
                    let host = Host(MACAddress(local: number), traffic: load.traffic)
                    host.start(5)
                    group.addTask { try await Manager.run(host, servers: Servers(servers)) }
                }
                try await ZooKeeper.withSession(servers) { zk in
                    let before = try await zk.waitForMembers("/nf/5") { $0.count == 2 }
                    for member in ensemble.members {
                        await member.kill()
                        try await ensemble.waitUntilServing()
                        try await member.restart()
                        try await ensemble.waitUntilServing()
                    }
                    load.set(0.6)
                    let after = try await zk.waitForMembers("/nf/5") { members in
                        members.count { $0.text.contains(#""RX Use":0.6"#) } == 2
                    }
                    #expect(after.map(\.session) == before.map(\.session))
                }
                group.cancelAll()
            }
        }
    }

    @Test func `a manager recreates its nodes when another client deletes them`() async throws {
        try await TestingServer.withServer { server in
            try await withSessions(server, 1) { sessions in
                let zk = sessions[0]
                let load = Load(0.5)
                let host = Host(MACAddress(local: 1), traffic: load.traffic)
                host.start(5)
                try await withThrowingTaskGroup { group in
                    group.addTask {
                        try await Manager.run(host, servers: Servers(server.connectString))
                    }
                    let manager = try await zk.waitForMembers("/managers") { !$0.isEmpty }[0]
                    try await zk.delete(manager.node)
                    try await zk.waitForMembers("/managers") { $0.map(\.id) == [manager.id] }

                    let function = try await zk.waitForMembers("/nf/5") { !$0.isEmpty }[0]
                    try await zk.delete(function.node)
                    // It is missed when there is news of it; then all is registered anew.
                    load.set(0.6)
                    let new = try await zk.waitForMembers("/nf/5") { !$0.isEmpty }[0]
                    try await zk.waitForMembers("/managers") { $0.map(\.session) == [new.session] }
                    group.cancelAll()
                }
            }
        }
    }
}
