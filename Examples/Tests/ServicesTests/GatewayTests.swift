import AviaryClient
import AviaryRecipes
import AviaryTesting
import Daemons
import Programs
import Shared
import Testing

@testable import Gateway

@Suite(.timeLimit(.minutes(1)))
struct GatewayTests {
    private func withSystem(
        _ body: @escaping @Sendable (TestingServer, GatewaySystem) async throws -> Void
    ) async throws {
        try await withServer { server, zk in
            let system = GatewaySystem(zk)
            try await body(server, system)
        }
    }

    private func configure(_ system: GatewaySystem) async throws {
        try await system.configuration(of: "solver").store(
            ServiceConfiguration(reads: "mesh-1", next: nil))
    }

    private func arguments(_ server: TestingServer, _ replica: Int) -> [String] {
        ["--server", server.connectString, "--service", "solver", "--replica", "\(replica)"]
    }

    @Test func `a service's liveness and each replica's status and version can be queried`()
        async throws
    {
        try await withSystem { server, system in
            try await configure(system)
            #expect(try await !system.isUp("solver"))
            let programs = (1...3).map { arguments(server, $0) + ["--version", "1.\($0)"] }
            try await Program.withPrograms("Gateway", programs) { replicas in
                // Who watches hears of the first to come and of the last to go.
                for try await members in system.group(of: "solver").changes where !members.isEmpty {
                    break
                }
                #expect(try await system.isUp("solver"))
                try await eventually("replica 2 is up, and runs 1.2") {
                    try await system.status(ofReplica: "2", of: "solver")?.version == "1.2"
                }
                replicas[1].kill()
                try await eventually("replica 2 is down") {
                    try await system.status(ofReplica: "2", of: "solver") == nil
                }
                #expect(try await system.isUp("solver"))
                replicas[0].kill()
                replicas[2].kill()
                for try await members in system.group(of: "solver").changes where members.isEmpty {
                    break
                }
                #expect(try await !system.isUp("solver"))
            }
        }
    }

    /// With a replica that is killed, and with one that is paused and goes on too late.
    @Test(arguments: [false, true])
    func `another replica resumes an interrupted calculation, and no step counts twice`(
        isPaused: Bool
    ) async throws {
        try await withSystem { server, system in
            try await configure(system)
            let name = try await system.submit(Calculation(steps: 30), to: "solver")
            let result = (0..<30).reduce(0) { $0 + $1 * $1 }
            let programs = [arguments(server, 1), arguments(server, 2)]
            let answer = Task { try await system.finish(name, by: "solver") }
            try await Program.withPrograms("Gateway", programs) { replicas in
                let node = system.calculation(name)
                try await eventually("somebody is at it") {
                    try await node.load()?.value.done ?? 0 > 2
                }
                let first = try #require(try await node.load()?.value.workers.first)
                let worker = try #require(replicas.first { $0.pid == first.pid })
                if isPaused { worker.pause() } else { worker.kill() }
                #expect(try await answer.value == "\(result)")
                if isPaused {
                    // It comes back as a member of its group, and its old step was refused.
                    worker.resume()
                    try await eventually("both are there") {
                        try await system.replicas(of: "solver").count == 2
                    }
                }
                let done = try #require(try await node.load()?.value)
                #expect(done.workers.count == 2)
                #expect(done.workers.map(\.steps).reduce(0, +) == 30)
                #expect(done.result == result)
            }
        }
    }

    @Test func `a request goes to the least busy replica, and waits or fails if there is none`()
        async throws
    {
        try await withSystem { _, system in
            await #expect(throws: NobodyThere.self) {
                try await system.finish("c-1", by: "solver", isPatient: false)
            }
            let answer = Task { try await system.finish("c-1", by: "solver") }
            try await join(system, "mesh", "1", busy: 0) {
                try await join(system, "solver", "1", busy: 7) {
                    try await join(system, "solver", "2", busy: 3) {
                        let early = try await answer.value
                        #expect(early.hasPrefix("c-1 by solver"))
                        let solver = try await system.finish("c-2", by: "solver")
                        #expect(solver == "c-2 by solver 2")
                        let mesh = try await system.finish("c-3", by: "mesh")
                        #expect(mesh == "c-3 by mesh 1")
                    }
                }
            }
        }
    }

    @Test func `a failed request is retried even if the group has not changed`()
        async throws
    {
        try await withSystem { _, system in
            let questions = Newest(0)
            try await withAnswers { _ in
                questions.withLock { $0 += 1 }
                if questions.value == 1 { throw CancellationError() }
                return "the second time"
            } _: { address in
                let status = ReplicaStatus(version: "1", address: address, busy: 0, writes: "text")
                let data = try ReplicaStatus.codec.encode(status)
                try await system.group(of: "solver").withMembership("1", data) { _ in
                    let answer = try await system.finish("c-1", by: "solver")
                    #expect(answer == "the second time")
                }
            }
        }
    }

    @Test func `a replica whose number is taken reports that it is waiting`() async throws {
        try await withSystem { server, system in
            try await configure(system)
            try await join(system, "solver", "1", busy: 0) {
                try await Program.withProgram("Gateway", arguments(server, 1)) {
                    try await $0.waitUntilWritten("another process is replica 1 of solver")
                }
            }
        }
    }

    @Test func `a calculation outlives its gateway and its replica, on an ensemble`() async throws {
        try await TestingEnsemble.withEnsemble { ensemble in
            let server = ["--server", ensemble.connectString]
            let gateways = Array(repeating: server + ["--role", "gateway"], count: 2)
            let replicas = ["1", "2"].map { server + ["--replica", $0] }
            try await Program.withPrograms("Gateway", gateways + replicas) { programs in
                try await ZooKeeper.withSession(ensemble.connectString) { zk in
                    try await killDuringCalculation(GatewaySystem(zk), programs)
                }
            }
        }
    }

    private func killDuringCalculation(_ system: GatewaySystem, _ programs: [Program]) async throws
    {
        let election = LeaderLatch(system.zk, at: GatewaySystem.election)
        try await eventually("both gateways are up") {
            try await election.participants().count == 2
        }
        let gateways = try await election.participants().map(\.text)
        let name = try #require(try await ask(gateways[1], "submit solver 60"))
        let node = system.calculation(name)
        try await eventually("a replica works on it") { try await node.load()?.value.done ?? 0 > 0 }
        let worker = try #require(try await node.load()?.value.workers.last)
        for program in programs where program.pid == worker.pid || program.isMember(gateways[0]) {
            program.kill()
        }
        let result = try await ask(gateways[1], "result \(name)")
        #expect(result == "\((0..<60).reduce(0) { $0 + $1 * $1 })")
        try await system.zk.sync()
        #expect(try await node.load()?.value.workers.map(\.steps).reduce(0, +) == 60)
    }

    @Test func `a gateway answers valid requests and refuses invalid ones`() async throws {
        try await withSystem { _, system in
            let name = "fast-fft-0000000000"
            let longest = String(repeating: "y", count: GatewaySystem.maximumNameLength)
            let dialogue = [
                ("list", "there are no calculations"),
                ("submit fast-fft 3", "not done: the service fast-fft is not configured"),
                ("configure fast-fft text plot", "not done: the service plot is not configured"),
                ("configure fast-fft text\r", "done"),
                ("submit fast-fft 0", "not done: a calculation has 1 to 1000000 steps"),
                ("submit fast-fft 1000001", "not done: a calculation has 1 to 1000000 steps"),
                ("remove ../leader", "not done: a word consists of letters, digits, - and _"),
                ("submit fast-fft 3", name),
                ("list", name),
                ("remove \(name)", "done"),
                ("result \(name)", "not done: there is no calculation \(name)"),
                ("configure x\(longest) text", "not done: a name has at most 100 characters"),
                ("configure \(longest) text", "done"),
                ("submit \(longest) 1", "\(longest)-0000000001"),
                ("remove \(longest)-0000000001", "done"),
            ]
            for (request, answer) in dialogue {
                #expect(try await system.answer(request) == answer)
            }
            #expect(try await system.answer("submit").hasPrefix("not done: "))
            #expect(GatewaySystem.service(ofCalculation: name) == "fast-fft")

            var multi = Multi()
            for number in 0..<GatewaySystem.maximumCalculations {
                multi.create(GatewaySystem.calculations / "junk-\(number)", "no JSON")
            }
            try await system.zk.multi(multi)
            #expect(try await system.answer("submit fast-fft 3").hasPrefix("not done: the limit"))
            #expect(try await system.answer("result junk-1").contains("cannot be read"))
        }
    }

    @Test func `a gateway keeps a configuration that exists, and skips an unreadable calculation`()
        async throws
    {
        try await withSystem { _, system in
            try await configure(system)
            try await system.zk.create(
                GatewaySystem.calculations / "solver-junk", "no JSON", parents: .persistent)
            let name = try await system.submit(Calculation(steps: 3), to: "solver")
            let result = try await first(
                {
                    try await system.runGateway()
                    return "the gateway has ended"
                },
                {
                    try await system.runReplica("1", of: "solver", version: "1")
                    return "the replica has ended"
                }, { try await system.result(of: name) })
            #expect(result == "5")
            #expect(try await system.configuration(of: "solver").load()?.value.reads == "mesh-1")
        }
    }

    private func join(
        _ system: GatewaySystem, _ service: String, _ number: String, busy: Int,
        _ body: @escaping @Sendable () async throws -> Void
    ) async throws {
        try await withAnswers {
            "\($0) by \(service) \(number)"
        } _: { address in
            let status = ReplicaStatus(version: "1", address: address, busy: busy, writes: "text")
            let data = try ReplicaStatus.codec.encode(status)
            try await system.group(of: service).withMembership(number, data) { _ in
                try await body()
            }
        }
    }

    @Test func `a replica waits for its own configuration and for that of the next service`()
        async throws
    {
        try await withSystem { _, system in
            let replica = Task { try await system.runReplica("1", of: "mesh", version: "1") }
            try await system.configuration(of: "mesh").store(
                ServiceConfiguration(reads: "text", next: "solver"))
            #expect(try await !system.isUp("mesh"))
            try await system.configuration(of: "solver").store(
                ServiceConfiguration(reads: "mesh-7", next: nil))
            try await eventually("it writes what the next one reads") {
                try await system.status(ofReplica: "1", of: "mesh")?.writes == "mesh-7"
            }
            replica.cancel()
            _ = await replica.result
            #expect(try await !system.isUp("mesh"))
        }
    }
}
