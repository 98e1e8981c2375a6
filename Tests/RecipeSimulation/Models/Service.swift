import AviaryClient
import AviaryRecipes

/// Copies of the service on the page about recovery, and what they do to the outside world.
final class Service: @unchecked Sendable {
    /// The reader's own error, which ends the service. Its operator starts it again.
    private struct SendFailed: Error {}

    private static let letterCount = 6
    private static let secret: Path = "/app/routes/secret"

    private let trial: Trial
    /// Whether leads are broken, nodes are unreadable and bodies throw.
    private let isDisturbed: Bool
    private var terms: Set<Int64> = []
    private var leaders: Set<Int> = []
    private var starts = 0
    private var sends = 0
    private var sent: Set<String> = []
    private var cleanups = 0
    private var routes: [Int: TreeCache.Snapshot] = [:]
    private var instances: [Int: ServiceInstances] = [:]
    private var isDone = false

    init(_ trial: Trial, isDisturbed: Bool) {
        self.trial = trial
        self.isDisturbed = isDisturbed
    }

    func run() async throws {
        try await trial.asOperator { [self] zk in
            async let members: Void = trial.withMembers { try await self.runCopy($0, $1) }
            try await operate(zk)
            try await trial.eventually { hasConverged }
            if !isDisturbed {
                trial.expect(terms.count == 1, "an outage has moved the lead: \(terms.sorted())")
                trial.expect(starts == trial.memberCount, "an outage has restarted the service")
            }
            isDone = true
            try await members
            try await zk.withRetries { try await zk.sync() }
            let count = try await SharedCounter(zk, at: "/app/sent").value()
            trial.expect(count <= sends, "\(sends) letters are counted \(count) times")
            trial.expect(cleanups <= 1, "the gate opens \(cleanups) times in one period")
        }
    }

    private func operate(_ zk: ZooKeeper) async throws {
        for step in 0..<Self.letterCount {
            try await DistributedQueue(zk, at: "/app/letters").put("\(step)")
            try await ConfigurationNode(zk, at: "/app/routes/newest").store("\(step)")
            try await trial.pause(upTo: 600)
            guard isDisturbed else { continue }
            if step == 1 {
                for path in [Self.secret, "/app/discovery/web/secret"] {
                    try await createUnreadable(path, zk)
                }
            }
            if trial.below(3) == 0, let node = trial.leaderNode(at: "/app/leader") {
                try await trial.deleteAsOperator(node)
            }
        }
        try await zk.deleteGuaranteed(Self.secret)
    }

    private func createUnreadable(_ path: Path, _ zk: ZooKeeper) async throws {
        try await zk.withRetries {
            do throws(ClientError) {
                if try await zk.exists(path) != nil { return }
            } catch {
                // An earlier attempt has created it.
                if error.refusal == .noAuth { return }
                throw error
            }
            try await zk.ensurePath(path.parent ?? .root)
            try await zk.create(path, acl: [ACL(.admin, "world", "anyone")])
        }
    }

    private var hasConverged: Bool {
        let newest = "\(Self.letterCount - 1)"
        return sent.count == Self.letterCount && leaders.count == 1
            && (0..<trial.memberCount).allSatisfy { number in
                guard let routes = routes[number] else { return false }
                return routes.nodes["/app/routes/newest"]?.text == newest && !routes.isStale
                    && routes.unreadable.isEmpty
                    && instances[number]?.enabled.count == trial.memberCount
            }
    }

    private func runCopy(_ number: Int, _ zk: ZooKeeper) async throws {
        starts += 1
        var copy = Snippets(zk: zk, address: "\(number)")
        copy.plan = { try await self.lead(number, term: $0) }
        copy.send = { try await self.send($0) }
        copy.removeOldEntries = { self.cleanups += 1 }
        copy.apply = { self.see($0, as: number) }
        while !isDone {
            do {
                try await trial.run(copy.service) { self.isDone }
            } catch is SendFailed {
                trial.count("bodies failed")
            }
        }
    }

    private func lead(_ number: Int, term: Int64) async throws -> String {
        terms.insert(term)
        leaders.insert(number)
        defer { leaders.remove(number) }
        try await trial.pause(upTo: 600)
        return "\(term)"
    }

    private func send(_ letter: String) async throws {
        try await trial.pause(upTo: 200)
        if isDisturbed, trial.below(8) == 0 { throw SendFailed() }
        sends += 1
        sent.insert(letter)
    }

    private func see(_ value: any Sendable, as number: Int) {
        if let value = value as? ServiceInstances { instances[number] = value }
        guard let snapshot = value as? TreeCache.Snapshot else { return }
        if !snapshot.unreadable.isEmpty { trial.count("nodes skipped") }
        routes[number] = snapshot
    }
}
