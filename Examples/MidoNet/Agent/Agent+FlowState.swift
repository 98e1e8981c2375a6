import MidoNetStorage

/// Stores connections for the next agent of their ports, and loads them. No packet waits for the store.
extension Agent {
    private static let maximumBatchSize = 1000
    /// How long new connections are collected before the next batch.
    private static let batchDelay = Duration.milliseconds(20)
    private static let retryDelay = Duration.seconds(2)
    /// After this time a port comes up without its connections.
    private static let maximumLoadWait = Duration.seconds(3)

    func save(_ connection: Connection) {
        unsaved[connection.sent] = connection
        saves.continuation.yield()
    }

    /// Runs until the task is cancelled, and outlives failures of the store.
    func saveConnections(to store: any FlowStateStore) async throws {
        while true {
            do {
                try await connect(to: store)
                for await _ in saves.stream {
                    try await flush(to: store)
                    try await Task.sleep(for: Self.batchDelay)
                }
            } catch {
                try Task.checkCancellation()
                if storeFailure != "\(error)" {
                    report(
                        "\(host): cannot store flow state in \(store), so connections may not survive "
                            + "a migration or restart: \(error)")
                }
                storeFailure = "\(error)"
                failedSaves += unsaved.count
                unsaved = [:]
            }
            try await Task.sleep(for: Self.retryDelay)
        }
    }

    /// Makes the agent notice a failed store even if no connection is new.
    func sendHeartbeats() async throws {
        while true {
            try await Task.sleep(for: .seconds(1))
            saves.continuation.yield()
        }
    }

    private func connect(to store: any FlowStateStore) async throws {
        try await store.connect()
        guard storeFailure != nil else { return report("\(host): stores flow state in \(store)") }
        // The store may have come back empty.
        let bound = Set(ports.keys.map(Port.tracked))
        let own = connections.all.filter { $0.keys.contains { bound.contains($0.port) } }
        try await write(own, to: store)
        storeFailure = nil
        failedSaves = 0
        report("\(host): stores flow state in \(store) again; connections saved: \(own.count)")
    }

    private func flush(to store: any FlowStateStore) async throws {
        let due = Array(unsaved.values)
        unsaved = [:]
        do {
            try await write(due, to: store)
        } catch {
            failedSaves += due.count
            throw error
        }
    }

    private func write(_ connections: [Connection], to store: any FlowStateStore) async throws {
        var rest = connections[...]
        repeat {
            try await store.save(Array(rest.prefix(Self.maximumBatchSize)))
            rest = rest.dropFirst(Self.maximumBatchSize)
        } while !rest.isEmpty
    }

    // MARK: Loading

    /// Loads the connections of a newly bound port, and brings it up. Later ones arrive from other agents.
    func prepare(_ port: Port.ID, from stores: [any FlowStateStore]) async throws {
        let deadline = Task {
            try await Task.sleep(for: Self.maximumLoadWait)
            report("\(host): port \(port) comes up while its flow state is still loading")
            setPrepared(port)
        }
        defer { deadline.cancel() }
        var failed: [any FlowStateStore] = []
        for store in stores {
            guard let error = await load(port, from: store) else { continue }
            try Task.checkCancellation()
            report("\(host): cannot load the flow state of \(port) from \(store) yet: \(error)")
            failed.append(store)
        }
        deadline.cancel()
        setPrepared(port)
        for store in failed {
            // Twice, because the first attempt may come before other agents have refilled the store.
            var successes = 0
            while successes < 2, ports[port] != nil {
                try await Task.sleep(for: Self.retryDelay * 1.5)
                successes = await load(port, from: store) == nil ? successes + 1 : 0
            }
        }
        ports[port]?.isLoaded = true
    }

    /// - Returns: the store's error, if any.
    private func load(_ port: Port.ID, from store: any FlowStateStore) async -> (any Error)? {
        do {
            let entries = try await store.connections(of: Port.tracked(port))
            if case let unreadable = entries.count(where: { $0 == nil }), unreadable > 0 {
                report("\(host): unreadable entries of \(port) skipped in \(store): \(unreadable)")
            }
            var count = 0
            // The connections that this agent knows already are newer.
            for case let connection? in entries
            where connection.keys.allSatisfy({ connections[$0] == nil }) {
                learn(connection)
                count += 1
            }
            if count > 0 {
                report("\(host): connections of \(port) loaded from \(store): \(count)")
            }
            return nil
        } catch {
            return error
        }
    }

    private func setPrepared(_ port: Port.ID) {
        ports[port]?.isPrepared = true
        changedPorts.continuation.yield(port)
    }
}
