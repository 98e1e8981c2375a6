import AviaryClient
import AviaryRecipes

/// A lock with a mistake. None of these looks after its session, so that sessions must not end where
/// another mistake is to be found.
struct WrongLock: Sendable {
    private let zk: ZooKeeper
    private let bug: InjectedBug
    private let held = Trial.path / "held"

    /// Nil if the mistake is not a lock's.
    init?(_ zk: ZooKeeper, _ bug: InjectedBug?) {
        let bugs: [InjectedBug?] = [.looksOnce, .hasNoLine, .leavesNode, .trustsSession]
        guard let bug, bugs.contains(bug) else { return nil }
        self.zk = zk
        self.bug = bug
    }

    func withLock(
        timeout: Duration?, _ body: @escaping @Sendable (Int64) async throws -> Void
    ) async throws {
        let end = ContinuousClock.now + (timeout ?? .seconds(100_000))
        do {
            _ = try await zk.withRetries { try await zk.create(Trial.path) }
        } catch let error as ClientError where error.refusal == .nodeExists {}
        let place = try await zk.createProtected(
            Trial.path / "place-", mode: .ephemeralSequential)
        do {
            if bug == .hasNoLine {
                try await grab(before: end)
            } else {
                try await waitForTurn(place.path.lastComponent, before: end)
            }
        } catch {
            if bug != .leavesNode { try await zk.deleteGuaranteed(place.path) }
            throw error
        }
        try await body(place.stat.czxid.rawValue)
        if bug == .hasNoLine { try await zk.deleteGuaranteed(held) }
        try await zk.deleteGuaranteed(place.path)
    }

    private func waitForTurn(_ own: String, before end: ContinuousClock.Instant) async throws {
        while true {
            let names = try await zk.withRetries { try await zk.getChildren(Trial.path) }
                .sorted { $0.suffix(10) < $1.suffix(10) }
            guard let index = names.firstIndex(of: own), index > 0 else { return }
            let other = Trial.path / names[index - 1]
            let found = try await zk.withRetries { try await zk.existsAndWatch(other) }
            if found.value == nil { continue }
            try await wait(for: found.watch, before: end)
            if bug == .looksOnce { return }
        }
    }

    private func grab(before end: ContinuousClock.Instant) async throws {
        while try await !isGrabbed() {
            let found = try await zk.withRetries { try await zk.existsAndWatch(held) }
            if found.value != nil { try await wait(for: found.watch, before: end) }
        }
    }

    private func isGrabbed() async throws(ClientError) -> Bool {
        do throws(ClientError) {
            try await zk.createProtected(held, mode: .ephemeral)
            return true
        } catch {
            if error.refusal == .nodeExists { return false }
            throw error
        }
    }

    private func wait(for watch: Watch, before end: ContinuousClock.Instant) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                var events = watch.makeAsyncIterator()
                _ = try await events.next()
            }
            group.addTask {
                try await Task.sleep(until: end, clock: .continuous)
                throw RecipeError.timedOut
            }
            defer { group.cancelAll() }
            try await group.next()
        }
    }
}
