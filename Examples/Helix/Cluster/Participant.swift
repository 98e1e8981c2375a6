import AviaryClient
import AviaryRecipes
import Synchronization

/// An instance that holds replicas, and brings them into the states that the controller orders.
public struct Participant: Sendable {
    /// Carries out a transition. The controller sees the new state only after it returns.
    public typealias TransitionHandler =
        @Sendable (_ partition: String, _ from: ReplicaState, _ to: ReplicaState) async throws ->
        Void

    let cluster: Cluster
    let name: String
    /// How much longer than a session's timeout it waits for another of its name to be gone.
    var patience = Duration.seconds(5)

    public init(cluster: Cluster, name: String) {
        self.cluster = cluster
        self.name = name
    }

    private var zk: ZooKeeper { cluster.zk }
    private var session: String { zk.sessionID.bareHex }

    /// Takes part until the task is cancelled, `transition` throws, or the ensemble's leader no longer confirms
    /// that this instance is live. Then it takes all replicas offline, before the session can expire. To take
    /// part again, use a new session, as `withSessionRenewal` does.
    ///
    /// - Throws: `SessionGuard.Loss` if a new session is needed, or `RecipeError.nameTaken`.
    public func run(_ transition: @escaping TransitionHandler) async throws {
        try await cluster.add(name)
        // Messages are addressed to a session, so an earlier run's messages would reach this one.
        let earlier = try await zk.withRetries {
            try await zk.exists(cluster.currentStates(of: name) / session)
        }
        guard earlier == nil else { throw SessionGuard.Loss.graceExpired }
        let record = try Codec<Record>.json.encode(cluster.liveRecord(name))
        // Gone when this process is, and its partitions get other leaders.
        let live = ExclusiveClaim(zk, at: cluster.liveInstances / name)
        let hasJoined = Atomic(false)
        do {
            // A process that crashed and came back waits for its own old node.
            try await live.run(
                String(decoding: record, as: UTF8.self), timeout: zk.negotiatedTimeout + patience
            ) { grant in
                hasJoined.store(true, ordering: .relaxed)
                let states = try await zk.withRetries { try await carryOver() }
                try await obey(startingWith: states, grant, transition)
            }
        } catch RecipeError.timedOut where !hasJoined.load(ordering: .relaxed) {
            throw RecipeError.nameTaken(live.path)
        } catch RecipeError.lockLost(let reason?) where reason.code == .sessionExpired {
            throw SessionGuard.Loss.sessionOver(reason)
        } catch RecipeError.lockLost {
            throw SessionGuard.Loss.graceExpired
        }
    }

    /// What the instance had in an earlier session it still has, but in the first state again. Safe to repeat.
    private func carryOver() async throws -> Record {
        var states = Record(id: cluster.resource, simpleFields: ["SESSION_ID": session])
        var multi = Multi()
        let path = cluster.currentStates(of: name)
        for old in try await zk.getChildren(path) {
            for resource in try await zk.getChildren(path / old) {
                let last = try await cluster.load(path / old / resource)
                for partition in (last?.mapFields ?? [:]).keys {
                    states.mapFields[partition] = ["CURRENT_STATE": "OFFLINE"]
                }
                multi.delete(path / old / resource)
            }
            multi.delete(path / old)
        }
        multi.create(path / session)
        multi.create(path / session / cluster.resource, try Codec.json.encode(states))
        try await zk.multi(multi)
        return states
    }

    /// Carries out each message, and deletes it in the transaction that tells the new state.
    private func obey(
        startingWith states: Record, _ grant: Grant, _ transition: @escaping TransitionHandler
    ) async throws {
        var states = states
        try await TreeCache.withCache(zk, of: cluster.messages(of: name), extent: .children) {
            cache in
            do {
                for try await update in cache.updates {
                    let messages = update.changes.compactMap(\.new)
                    for message in messages {
                        try grant.check()
                        try await apply(message, to: &states, transition)
                    }
                    try await acknowledge(messages, with: states)
                }
                throw CancellationError()
            } catch {
                // In a task that is not cancelled.
                await Task { [states] in await takeOffline(states, transition) }.value
                throw error
            }
        }
    }

    private func acknowledge(_ messages: [CachedNode], with states: Record) async throws {
        guard let first = messages.first else { return }
        var multi = Multi()
        for message in messages { multi.delete(message.path) }
        multi.setData(
            cluster.currentStates(of: name) / session / cluster.resource,
            try Codec.json.encode(states))
        var wasSent = false
        try await zk.withRetries {
            // The partition's next message has the same path.
            if wasSent, try await zk.exists(first.path)?.czxid != first.stat.czxid { return }
            wasSent = true
            try await zk.multi(multi)
        }
    }

    /// Ignores malformed messages, and those for an earlier session.
    private func apply(
        _ message: CachedNode, to states: inout Record, _ transition: TransitionHandler
    ) async throws {
        guard let order = try? Codec<Record>.json.decode(message.data).simpleFields,
            order["TGT_SESSION_ID"] == session, let partition = order["PARTITION_NAME"],
            let state = order["TO_STATE"].flatMap(ReplicaState.init)
        else { return }
        try await transition(partition, states.state(of: partition), state)
        states.mapFields[partition] = state == .dropped ? nil : ["CURRENT_STATE": state.rawValue]
    }

    /// Leaders step down first. One failed transition does not hold up the others.
    private func takeOffline(_ states: Record, _ transition: TransitionHandler) async {
        let online = states.mapFields.keys.filter { states.state(of: $0) != .offline }
        for partition in online where states.state(of: partition) == .leader {
            try? await transition(partition, .leader, .standby)
        }
        for partition in online { try? await transition(partition, .standby, .offline) }
    }
}

extension Record {
    fileprivate func state(of partition: String) -> ReplicaState {
        mapFields[partition]?["CURRENT_STATE"].flatMap(ReplicaState.init) ?? .offline
    }
}

extension SessionID {
    /// As Helix writes it.
    var bareHex: String { String(UInt64(bitPattern: rawValue), radix: 16) }
}
