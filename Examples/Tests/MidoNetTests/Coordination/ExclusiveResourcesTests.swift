import AviaryClient
import AviaryRecipes
import AviaryTesting
import Programs
import Synchronization
import Testing

@testable import MidoNet
@testable import MidoNetStorage

/// Who has acted on what. Once another has, nobody may who had it before.
private final class History: Sendable {
    struct Owner: Hashable {
        let host: String
        let term: Int
    }

    private let owners = Mutex<[String: [Owner]]>([:])
    private let newest = Mutex<Set<String>>([])
    /// Of each host that runs.
    let sessions = Mutex<[String: SessionID]>([:])
    private let lastTerm = Atomic(0)

    /// Somebody has got hold of something.
    func begin(_ host: String) -> Owner {
        Owner(host: host, term: lastTerm.add(1, ordering: .relaxed).newValue)
    }

    func act(on thing: String, _ owner: Owner) {
        newest.withLock { _ = $0.insert(thing) }
        owners.withLock { owners in
            let before = owners[thing] ?? []
            if before.last == owner { return }
            #expect(!before.contains(owner), "\(thing) is another's by now")
            owners[thing] = before + [owner]
        }
    }

    /// Returns when somebody has acted on each of so many things from now on.
    func waitForActs(on count: Int) async throws {
        newest.withLock { $0 = [] }
        try await eventually("everything has an owner") {
            newest.withLock { $0.count } == count
        }
    }

    var lastOwners: [String: Owner] { owners.withLock { $0.compactMapValues(\.last) } }
}

/// What only one host or node may have.
struct ExclusiveResourcesTests {
    private static let things = ["block", "switch", "monitor", "proxy", "scheduler"]

    /// Acts on something for as long as it is surely held.
    private static func act(
        on thing: String, _ history: History, _ host: String, _ grant: Grant
    ) async throws {
        let owner = history.begin(host)
        while grant.isValid {
            history.act(on: thing, owner)
            try await Task.sleep(for: .milliseconds(5))
        }
    }

    /// Everything that a host or node does, in one session.
    private func run(_ zk: ZooKeeper, _ host: String, _ history: History) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                try await zk.withRetries(.includingLostLocks) {
                    try await useBlock(zk, host, history)
                }
            }
            group.addTask {
                try await VTEPController(zk: zk, node: host, root: Lab.root).run { _, grant in
                    try await Self.act(on: "switch", history, host, grant)
                }
            }
            let latches = [
                "monitor": HealthMonitor(zk: zk, host: host, root: Lab.root).latch,
                "proxy": FloodingProxyPlacement(zk: zk, node: host, root: Lab.root).latch,
                "scheduler": ContainerScheduler(zk: zk, node: host, root: Lab.root).latch,
            ]
            for (thing, latch) in latches {
                group.addTask {
                    try await zk.withRetries(.includingLostLocks) {
                        try await latch.run { try await Self.act(on: thing, history, host, $0) }
                    }
                }
            }
            defer { group.cancelAll() }
            try await group.next()
        }
    }

    private func useBlock(_ zk: ZooKeeper, _ host: String, _ history: History) async throws {
        try await PortLeaser.withLeaser(
            zk, host: host, root: Lab.root, router: "r1", address: "203.0.113.1", ports: 64...127
        ) { leaser in
            let flow = Endpoint("192.0.2.1", 443)
            let owner = history.begin(host)
            while true {
                do {
                    let port = try await leaser.takePort(to: flow)
                    history.act(on: "block", owner)
                    await leaser.release(port, to: flow)
                } catch is BlockLeases.Exhausted {}
                try await Task.sleep(for: .milliseconds(20))
            }
        }
    }

    /// A host that begins anew when its session has expired.
    private func beHost(
        _ host: String, _ servers: String, _ history: History
    ) async throws {
        var configuration = ClientConfiguration()
        configuration.sessionTimeout = .seconds(1)
        // Otherwise a host that is cut off opens a new session, and may win its old resources back.
        configuration.expiresSessionLocally = false
        while !Task.isCancelled {
            do {
                try await ZooKeeper.withSession(servers, configuration: configuration) { zk in
                    try await zk.waitUntilConnected()
                    history.sessions.withLock { $0[host] = zk.sessionID }
                    try await run(zk, host, history)
                }
            } catch let error as ClientError where error.code == .sessionExpired {}
        }
    }

    @Test func `no resource has two owners while hosts are cut off and servers fail`()
        async throws
    {
        try await TestingEnsemble.withEnsemble { ensemble in
            try await ZooKeeper.withSession(ensemble.connectString) { zk in
                try await zk.topology.transaction { transaction in
                    try await transaction.create(VTEP(id: "switch", managementAddress: ""))
                }
            }
            let history = History()
            try await withThrowingTaskGroup(of: Void.self) { group in
                for number in 0..<3 {
                    group.addTask {
                        do {
                            try await beHost("host-\(number)", ensemble.connectString, history)
                        } catch {
                            if !Task.isCancelled { Issue.record(error) }
                        }
                    }
                }
                defer { group.cancelAll() }
                for fault in 0..<3 {
                    try await history.waitForActs(on: Self.things.count)
                    let before = history.lastOwners
                    let victim = before[Self.things[fault]]?.host ?? ""
                    let session = try #require(history.sessions.withLock { $0[victim] })
                    try await ensemble.withSessionCutOff(session) {
                        if fault == 1 { await ensemble.leader?.kill() }
                        try await eventually("others have what it had") {
                            !history.lastOwners.values.contains { $0.host == victim }
                        }
                    }
                    for member in ensemble.members where !member.isRunning {
                        try await member.restart()
                    }
                }
                for member in ensemble.members {
                    try await member.restart()
                    try await ensemble.waitUntilServing()
                }
                try await history.waitForActs(on: Self.things.count)
            }
        }
    }
}
