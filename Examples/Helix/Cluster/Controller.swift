import AviaryClient
import AviaryRecipes

/// Brings the cluster step by step from the state that it is in to the one that it should be in.
public struct Controller: Sendable {
    let cluster: Cluster
    let name: String

    public init(cluster: Cluster, name: String) {
        self.cluster = cluster
        self.name = name
    }

    private var zk: ZooKeeper { cluster.zk }

    /// Waits until no other controller leads, and leads.
    public func run() async throws {
        try await zk.waitUntilConnected()
        let record = cluster.liveRecord(name)
        let text = String(decoding: try Codec.json.encode(record), as: UTF8.self)
        try await ExclusiveClaim(zk, at: cluster.leader).run(text) { grant in
            try await zk.withRetries {
                let changes = try await zk.addWatch(cluster.root, mode: .persistentRecursive)
                try await settle(grant)
                for try await _ in changes { try await settle(grant) }
            }
        }
    }

    private func settle(_ grant: Grant) async throws {
        while true {
            let (sessions, hidden) = try await liveSessions()
            try await balance(sessions, hidden: hidden, grant)
            if hidden.isEmpty { return }
            // The end of an unreadable instance causes no event.
            try await Task.sleep(for: .milliseconds(250))
        }
    }

    private func liveSessions() async throws -> ([String: String], hidden: Set<String>) {
        try await TreeCache.withCache(zk, of: cluster.liveInstances, extent: .children) { cache in
            var sessions: [String: String] = [:]
            for node in cache.children(of: cluster.liveInstances) {
                // A node without a record is not an instance.
                let record = try? Codec<Record>.json.decode(node.data)
                sessions[node.path.lastComponent] = record?.simpleFields["SESSION_ID"]
            }
            return (sessions, Set(cache.unreadable.map(\.lastComponent)))
        }
    }

    /// - Parameter hidden: live instances whose ACLs exclude this controller. They keep their replicas'
    ///   last known states, since they may still lead.
    private func balance(_ sessions: [String: String], hidden: Set<String>, _ grant: Grant)
        async throws
    {
        guard let ideal = try await cluster.load(cluster.idealState) else { return }
        // Messages first, then states: what is carried out in between is seen twice, not never.
        var awaited: Set<String> = []
        for instance in sessions.keys {
            awaited.formUnion(try await zk.getChildren(cluster.messages(of: instance)))
        }
        let last = try await cluster.load(cluster.externalView)
        var view = Record(id: cluster.resource)
        for (partition, states) in last?.mapFields ?? [:] {
            for (instance, state) in states where hidden.contains(instance) {
                view.mapFields[partition, default: [:]][instance] = state
            }
        }
        for (instance, session) in sessions {
            let path = cluster.currentStates(of: instance) / session / cluster.resource
            for (partition, fields) in try await cluster.load(path)?.mapFields ?? [:] {
                view.mapFields[partition, default: [:]][instance] = fields["CURRENT_STATE"]
            }
        }
        if last != view {
            try await cluster.store(view, at: cluster.externalView)
        }
        var multi = Multi()
        for (partition, replicas) in ideal.listFields where !awaited.contains(partition) {
            let steps = Self.steps(
                replicas: replicas.filter { sessions[$0] != nil },
                now: view.mapFields[partition] ?? [:])
            for (instance, state) in steps where !hidden.contains(instance) {
                var message = Record(id: partition)
                message.simpleFields = [
                    "MSG_TYPE": "STATE_TRANSITION", "PARTITION_NAME": partition,
                    "TO_STATE": state, "TGT_SESSION_ID": sessions[instance] ?? "",
                ]
                multi.create(
                    cluster.messages(of: instance) / partition, try Codec.json.encode(message))
            }
        }
        if multi.isEmpty { return }
        // Nobody obeys a controller that leads no more.
        grant.fence(&multi)
        try await zk.multi(multi)
    }

    /// The next states of a partition's replicas, where they are to have others.
    ///
    /// - Parameters:
    ///   - replicas: the instances that should have one. The first should lead.
    ///   - now: the states of those that have one.
    static func steps(replicas: [String], now: [String: String]) -> [String: String] {
        let states = Cluster.leaderStandby
        var steps: [String: String] = [:]
        for instance in Set(replicas).union(now.keys) {
            // Who has none begins with OFFLINE, and who should have none ends with DROPPED.
            let current = now[instance].flatMap(states.firstIndex) ?? 2
            let wanted = replicas.firstIndex(of: instance).map { min($0, 1) } ?? 3
            if wanted == current { continue }
            let next = wanted < current ? current - 1 : current + 1
            // The old leader first steps down.
            if next == 0 && now.values.contains(states[0]) { continue }
            steps[instance] = states[next]
        }
        return steps
    }
}
