import AviaryClient

extension LockQueue {
    /// Acquires the lock and runs `body` while it is held. A reentrant call does not wait.
    func hold<Result: Sendable>(
        _ timeout: Duration?, isElection: Bool = false,
        _ body: @escaping @Sendable (Grant) async throws -> Result
    ) async throws -> Result {
        if let hold = try heldByTask() { return try await hold.run(body) }
        // A standby may wait forever. A request handler that waits for a lock is left to finish.
        let ticket =
            isElection
            ? try await cancellingOnGracefulShutdown { try await take(within: timeout) }
            : try await take(within: timeout)
        return try await hold(ticket) { hold in try await hold.begin(body) }
    }

    func take(within timeout: Duration?) async throws -> Ticket {
        try await zk.waiting(at: path, within: timeout) {
            try await take(mayBlock: $0)
        } discard: {
            try await leave($0)
        }
    }

    /// Runs `work` while monitoring the ticket's nodes, then deletes them.
    func hold<Result: Sendable>(
        _ ticket: Ticket, _ work: (Hold) async throws -> Result
    ) async throws -> Result {
        let hold = Hold(ticket, in: self)
        var hasTimedOut = false
        return try await hold.keep(options.whenSuspended) {
            let result = await outcome { try await work(hold) }
            if case .failure(RecipeError.timedOut) = result { hasTimedOut = true }
            return try result.get()
        } finally: {
            // If the body timed out waiting for a nested lock, do not delay that error by waiting
            // for this lock's release.
            try await zk.within(hasTimedOut ? .nanoseconds(1) : nil) { _ in try await leave(ticket)
            }
        }
    }

    /// Returns the hold that this task or an ancestor task already has on this path, after
    /// registering one more body with it; nil if there is no such hold.
    func heldByTask() throws(ClientError) -> Hold? {
        let held = Hold.ofTask.last { $0.zk === zk && $0.queue == path && !$0.isOver }
        guard let hold = held else { return nil }
        guard claim.isShared || !hold.isShared else {
            throw ClientError(
                .invalidArgument, operation: "lock", path: path,
                detail:
                    "a read lock cannot be upgraded to the write lock: two readers that tried would "
                    + "deadlock; release the read lock first")
        }
        return hold.enter() ? hold : nil
    }
}
