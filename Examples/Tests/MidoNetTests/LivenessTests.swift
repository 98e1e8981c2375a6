import AviaryClient
import AviaryRecipes
import AviaryTesting
import Glibc
import Programs
import Shared
import Testing

@testable import MidoNet
@testable import MidoNetStorage

@Suite(.timeLimit(.minutes(1)))
struct LivenessTests {
    @Test func `a host's watcher sees its agent start and stop`() async throws {
        try await Lab.withLab { lab in
            let look = OwnedState(lab.zk, at: Lab.states, namespace: "host-1")
            var seen = look.updates(.alive, of: "Host", "host-1").makeAsyncIterator()
            #expect(try await seen.next()?.values == [])
            try await lab.withAgent("host-1") { _ in
                #expect(try await seen.next()?.values == ["alive"])
                let node = try await lab.zk.exists(Lab.states / "host-1/Host/host-1/alive")
                #expect(node?.ephemeralOwner != 0)
            }
            #expect(try await seen.next()?.values == [])
        }
    }

    @Test func `each change of an interface's state is published exactly once`() async throws {
        try await Lab.withLab { lab in
            try await lab.withAgent("host-1", ports: ["10.0.0.2"]) { agent in
                let path = Lab.states / "host-1/Port/10.0.0.2/active"
                let watch = try await lab.zk.addWatch(path, mode: .persistent)
                for isUp in [false, true, false] {
                    await agent.setInterface(of: "10.0.0.2", isUp: isUp)
                    // Once more says nothing new.
                    await agent.setInterface(of: "10.0.0.2", isUp: isUp)
                    try await eventually("it is told") {
                        try await (lab.zk.exists(path) != nil) == isUp
                    }
                }
                var events: [WatchEvent.Kind] = []
                for try await event in watch {
                    events.append(event.kind)
                    if events.count == 3 { break }
                }
                #expect(events == [.deleted, .created, .deleted])
            }
        }
    }

    @Test func `a host offers to run containers again after that session expires`() async throws {
        try await Lab.withLab { lab in
            try await lab.withAgent("host-1") { _ in
                let path = Lab.root.state(.container, of: "Host", "host-1", by: "host-1")
                try await eventually("it takes some") { try await lab.zk.exists(path) != nil }
                let session = try #require(try await lab.zk.exists(path)).ephemeralOwner
                try await lab.server.expireSession(SessionID(session))
                try await eventually("it does again") {
                    try await lab.zk.exists(path).map { $0.ephemeralOwner != session } ?? false
                }
            }
        }
    }

    @Test func `an agent is notified about the ports it sends to, not about a thousand others`()
        async throws
    {
        try await Lab.withLab { lab in
            let used = ["10.0.0.3", "10.0.0.4", "10.0.0.5"]
            let state = try await lab.pretend("host-2", ports: used).state
            try await lab.withAgent("host-1", ports: ["10.0.0.2"]) { agent in
                for port in used { await agent.send(request("10.0.0.2", port), from: "10.0.0.2") }
                try await eventually("all have flows") { await agent.flows.count == 3 }
                let session = try #require(await agent.zk).sessionID
                let before = try lab.server.packetsSent(to: session)
                var multi = Multi()
                for number in 0..<1000 {
                    let port = Lab.states / "host-2/Port/10.0.1.\(number)"
                    multi.create(port)
                    multi.create(port / "active", "host-2", mode: .ephemeral)
                }
                try await lab.zk.multi(multi)
                for port in used { try await state.remove(.active, of: "Port", port) }
                try await eventually("it has heard of three") { await agent.flows.count == 0 }
                // An event and a read for each, and replies to what the agent saves and tells of itself.
                #expect(try lab.server.packetsSent(to: session) - before < 100)
            }
        }
    }

    @Test func `a second agent takes over a host only after the first has expired`() async throws {
        try await Lab.withLab { lab in
            var settings = Agent.Settings()
            settings.patience = .milliseconds(100)
            let first = try Agent("host-1", servers: lab.servers)
            let impatient = try Agent("host-1", servers: lab.servers, settings: settings)
            let patient = try Agent("host-1", servers: lab.servers)
            func has(_ agent: Agent) async throws -> Bool {
                let alive = try await lab.zk.exists(Lab.states / "host-1/Host/host-1/alive")
                let session = await agent.zk?.sessionID
                return alive != nil && session?.rawValue == alive?.ephemeralOwner
            }
            let firstRun = Task { try await first.run() }
            defer { firstRun.cancel() }
            func tunnel() async throws -> String? {
                try await lab.store.get(Host.self, "host-1")?.tunnelAddress
            }
            try await eventually("the first has it") { try await tunnel() == first.tunnelAddress }
            let patientRun = Task { try await patient.run() }
            defer { patientRun.cancel() }
            await #expect(throws: Agent.Failure.self) { try await impatient.run() }
            #expect(try await tunnel() == first.tunnelAddress)
            try await lab.server.expireSession(try #require(await first.zk).sessionID)
            await #expect(throws: SessionGuard.Loss.self) { try await firstRun.value }
            try await eventually("the next has taken over") { try await has(patient) }
        }
    }
}

extension LivenessTests {
    @Test func `an agent keeps its session through a rolling restart`() async throws {
        try await TestingEnsemble.withEnsemble { ensemble in
            let agent = try Agent("host-1", servers: Servers(ensemble.connectString))
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { try await agent.run() }
                defer { group.cancelAll() }
                try await ZooKeeper.withSession(ensemble.connectString) { zk in
                    let path = Lab.states / "host-1/Host/host-1/alive"
                    try await eventually("it is there") { try await zk.exists(path) != nil }
                    let before = try await zk.exists(path)
                    for member in ensemble.members {
                        await member.kill()
                        try await member.restart()
                        try await ensemble.waitUntilServing()
                    }
                    try await agent.zk?.waitUntilConnected()
                    #expect(try await zk.exists(path) == before)
                }
            }
        }
    }
}

/// With processes of their own, which are killed and paused.
@Suite(.timeLimit(.minutes(1)))
struct AgentProcessTests {
    /// Runs `body` with the agent of host-2, once it is there.
    private func withProcess(
        _ lab: Lab, _ options: String..., body: (Program) async throws -> Void
    ) async throws {
        let arguments = ["--server", lab.server.connectString, "--host", "host-2"] + options
        try await Program.withProgram("MidoNet", arguments) { process in
            try await eventually("it is there") {
                try await lab.zk.said(.container, of: "Host", "host-2", by: "host-2") != nil
            }
            try await body(process)
        }
    }

    @Test
    func `a killed agent's container node expires first, then the rest in one transaction`()
        async throws
    {
        try await Lab.withLab { lab in
            try await withProcess(lab, "--session-timeout", "3", "--fail-fast-timeout", "0.5") {
                process in
                for port in ["10.0.0.3", "10.0.0.4"] {
                    try await lab.api.bind(port, to: "host-2")
                }
                try await lab.withAgent("host-1", ports: ["10.0.0.2"]) { agent in
                    let packet = request("10.0.0.2", "10.0.0.3")
                    let key = PortPacket(packet: packet, port: "10.0.0.2")
                    func leads(_ isToFit: (Flow.Action?) -> Bool) async -> Bool {
                        await agent.send(packet, from: "10.0.0.2")
                        return isToFit(await agent.flows[key]?.action)
                    }
                    try await eventually("packets go there") {
                        await leads { $0 != nil && $0 != .drop }
                    }
                    let watch = try await lab.zk.addWatch(
                        Lab.states / "host-2", mode: .persistentRecursive)
                    process.kill()
                    var ends: [(name: String, zxid: Zxid?)] = []
                    for try await event in watch where event.kind == .deleted {
                        ends.append((event.path.lastComponent, event.zxid))
                        if ends.count == 5 { break }
                    }
                    #expect(ends.first?.name == "container")
                    let rest = ends.dropFirst()
                    #expect(rest.map(\.name).sorted() == ["active", "active", "alive", "host"])
                    #expect(Set(rest.map(\.zxid)).count == 1)
                    try await eventually("packets go nowhere, and the sender learns that") {
                        await agent.send(packet, from: "10.0.0.2")
                        return await agent.flows[key]?.icmp == .hostUnreachable
                    }
                }
            }
        }
    }

    @Test func `an agent paused beyond its session timeout exits with status 30`() async throws {
        try await Lab.withLab { lab in
            try await withProcess(lab, "--session-timeout", "1", "--grace", "60") { process in
                func isAlive() async throws -> Bool {
                    try await lab.zk.said(.alive, of: "Host", "host-2", by: "host-2") != nil
                }
                process.pause()
                try await eventually("it is given up") { try await !isAlive() }
                process.resume()
                let code = try await process.waitForEnd()
                #expect(code == 30)
            }
        }
    }

    @Test func `an agent that cannot reach the ensemble exits with status 29`() async throws {
        try await Lab.withLab { lab in
            try await withProcess(lab, "--session-timeout", "1") { process in
                await lab.server.stop()
                let code = try await process.waitForEnd()
                #expect(code == 29)
            }
        }
    }
}
