import AviaryClient
import AviaryCore
import AviaryRecipes
import AviarySimulation
import NIOCore

/// One run of a recipe: members work below one node, while the ensemble and the network fail.
///
/// One thread runs everything that has it.
final class Trial: @unchecked Sendable {
    static let path: Path = "/trial"
    static let servers = (0..<SimulatedEnsemble.size).map { "\($0):1" }.joined(separator: ",")
    /// Simulated microseconds that everything may take after the last fault.
    private static let timeLimit: Int64 = 600_000_000

    let recipe: Recipe
    let bug: InjectedBug?
    let memberCount: Int
    let world: World
    let ensemble: SimulatedEnsemble
    private let isTraced: Bool
    private(set) var violation: String?
    private(set) var counts: [String: Int] = [:]
    private(set) var isOver = false
    /// The latest connection and session of each member.
    private(set) var cables: [Int: Cable] = [:]
    private(set) var sessions: [Int: ZooKeeper] = [:]
    /// Members whose session or node an operator has taken away, and who cannot know yet.
    var deceived: Set<Int> = []
    /// Members whose attempts to connect are refused.
    var cutOffMembers: Set<Int> = []
    /// The round trip that is added to each member's link.
    var delays: [Int: Duration] = [:]
    /// The bandwidth towards each member whose link is narrow.
    var bytesPerSecond: [Int: Int] = [:]
    var faultsLeft = 0
    var repliesToLose = 0

    init(_ recipe: Recipe, seed: UInt64, bug: InjectedBug?, isTraced: Bool) {
        self.recipe = recipe
        self.bug = bug
        self.isTraced = isTraced
        world = World(seed: seed)
        memberCount = recipe.memberCount ?? 2 + world.timeline.random.below(4)
        ensemble = SimulatedEnsemble(world.timeline, clientHosts: memberCount + 1)
    }

    var losesSessions: Bool {
        recipe.faults == .expiry && (bug == nil || bug == .trustsSession)
    }

    /// Runs until all members are done, and nothing of theirs is left.
    func run() {
        turn { !ensemble.isServing }
        Task.detached {
            do {
                try await self.recipe.body(self)
            } catch {
                self.fail("a member ends with \(error)")
            }
            self.isOver = true
        }
        turn { !isOver }
        if !isOver { fail("somebody waits for ever") }
        // A session that was closed without a connection has to time out.
        var left = ensemble.descendants(of: Self.path)
        let ephemerals = left.filter { ensemble.node($0)?.owner != SessionID.none }
        turn { ephemerals.contains { ensemble.node($0) != nil } }
        left.removeAll { ensemble.node($0) == nil }
        if left.count > recipe.nodesLeft { fail("\(left) are left behind") }
        counts["leader changes"] = ensemble.epochs - 1
        for cable in cables.values { cable.connection.close() }
        (cables, sessions) = ([:], [:])
        world.timeline.clear()
    }

    private func turn(while continues: () -> Bool) {
        var end = world.timeline.now + Self.timeLimit
        while violation == nil, continues(), world.timeline.now < end, world.turn() {
            if faultsLeft > 0 { end = world.timeline.now + Self.timeLimit }
            if let violation = ensemble.violation { fail("the ensemble: \(violation.detail)") }
        }
    }

    func fail(_ what: String) {
        note("violated: \(what)")
        if violation == nil { violation = what }
    }

    func expect(_ holds: Bool, _ otherwise: @autoclosure () -> String) {
        if !holds { fail(otherwise()) }
    }

    func note(_ what: @autoclosure () -> String) {
        if isTraced { print("\(world.timeline.now / 1000) ms: \(what())") }
    }

    func count(_ what: String) { counts[what, default: 0] += 1 }

    // MARK: Chance and time

    func below(_ limit: Int) -> Int { world.timeline.random.below(limit) }

    func pause(upTo milliseconds: Int) async throws {
        try await Task.sleep(for: .microseconds(below(milliseconds * 1000)))
    }

    /// The trial fails if the condition never holds.
    func eventually(_ holds: () -> Bool) async throws {
        while !holds() { try await Task.sleep(for: .milliseconds(50)) }
    }

    /// Cancels `body` at a random moment in one of four calls.
    func sometimesCancelling(_ body: @escaping @Sendable () async throws -> Void) async throws {
        guard below(4) == 0 else { return try await body() }
        let task = Task { try await body() }
        try await pause(upTo: below(2) == 0 ? 20 : 1000)
        task.cancel()
        do {
            try await task.value
        } catch let error
            where error is CancellationError || (error as? ClientError)?.code == .cancelled
        {
            count("cancellations")
        }
    }

    /// Runs `work` until it ends, or cancels it once the condition holds.
    func run(
        _ work: @escaping @Sendable () async throws -> Void,
        until holds: @escaping @Sendable () -> Bool
    ) async throws {
        try await withThrowingTaskGroup { group in
            group.addTask { try await work() }
            group.addTask { try await self.eventually(holds) }
            defer { group.cancelAll() }
            try await group.next()
        }
    }

    // MARK: Members

    /// Starts the faults, and runs all members until each has returned. One that loses its session or its lock
    /// starts again with a new session.
    func withMembers(_ body: @escaping @Sendable (Int, ZooKeeper) async throws -> Void) async throws
    {
        beginFaults()
        try await withThrowingDiscardingTaskGroup { group in
            for number in 0..<memberCount {
                group.addTask {
                    try await ZooKeeper.withSessionRenewal(
                        Self.servers, repeatable: true,
                        configuration: self.configuration(of: number)
                    ) { try await self.run(number, $0, body) }
                    self.note("member \(number) is done")
                }
            }
        }
    }

    private func run(
        _ number: Int, _ zk: ZooKeeper, _ body: (Int, ZooKeeper) async throws -> Void
    ) async throws {
        let previous = sessions.updateValue(zk, forKey: number)
        if previous === zk {
            count("restarts")
            return try await body(number, zk)
        }
        if previous != nil { count("losses") }
        deceived.remove(number)
        Task {
            for await state in zk.states {
                note("member \(number) is \(state)")
                if state == .suspended { count("breaks") }
            }
        }
        try await zk.waitUntilConnected()
        try await body(number, zk)
    }

    /// A session on a host of its own, which suffers only from the servers' faults.
    func asOperator(_ body: (ZooKeeper) async throws -> Void) async throws {
        try await ZooKeeper.withSession(
            Self.servers, configuration: configuration(of: memberCount), body)
    }

    func configuration(of number: Int) -> ClientConfiguration {
        let isMember = number < memberCount
        let loop = SimulatedLoop(world)
        var configuration = ClientConfiguration()
        configuration.firstConnectionTimeout = nil
        configuration.skipUnreadableNodes { _ in }
        configuration.eventLoopGroup = loop
        let isShort = isMember && (losesSessions || recipe.faults == .scripted)
        configuration.sessionTimeout = isShort ? .milliseconds(2000 + below(8000)) : .seconds(120)
        if isMember, faultsLeft > 0, bug == nil, below(2) == 0 {
            delays[number] = min(.milliseconds(below(250)), configuration.sessionTimeout / 40)
        }
        if isMember, recipe.hasTightLimits {
            if below(2) == 0 {
                configuration.requestTimeout = .milliseconds(200) + delays[number, default: .zero]
            }
            if below(3) == 0 { configuration.maximumOutstanding = 3 }
            if below(3) == 0 { configuration.watchBuffer = 4 }
        }
        configuration.transport = Transport { _, loop in
            loop.makeSucceededFuture([])
        } connect: { [weak self] host, _, limit in
            self?.connect(number, to: Int(host.name) ?? 0, loop).open(within: limit)
                ?? loop.makeFailedFuture(CancellationError())
        }
        return configuration
    }

    /// With the client's default session timeout.
    func defaultConfiguration(of number: Int) -> ClientConfiguration {
        var configuration = configuration(of: number)
        configuration.sessionTimeout = ClientConfiguration().sessionTimeout
        return configuration
    }

    private func connect(_ number: Int, to server: Int, _ loop: SimulatedLoop) -> Cable {
        let cable = Cable(ensemble.connect(client: number, to: server), loop)
        cable.delay = TimeAmount(delays[number, default: .zero])
        cable.bytesPerSecond = bytesPerSecond[number]
        cable.losesEvents = bug == .losesEvents
        cable.losesReply = { [weak self] code in self?.losesReply(to: code, of: number) ?? false }
        cables[number] = cable
        if cutOffMembers.contains(number) { cable.cut() }
        return cable
    }

    /// After a recipe has returned, its session owns nothing. Cleanup after a timeout may wait for a connection.
    func checkThatNothingIsHeld(by zk: ZooKeeper) async throws {
        for _ in 0..<100 {
            if ensemble.ephemerals(of: zk.sessionID).isEmpty, zk.recipeNodes.isEmpty { return }
            try await zk.withRetries { try await zk.sync() }
            try await Task.sleep(for: .milliseconds(20))
        }
        fail("\(ensemble.ephemerals(of: zk.sessionID)) is left by a session that lives")
    }
}
