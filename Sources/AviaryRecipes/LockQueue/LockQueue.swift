import AviaryClient
import Synchronization

/// Waits until the lock may be available.
///
/// - Returns: true if the lock is certainly available, provided that the caller's nodes still
///   exist.
typealias Obstacle = @Sendable () async throws -> Bool

/// The holders and waiters under a path, ordered by sequence number.
///
/// Each waiter watches its nearest conflicting predecessor, and lists the children again when that
/// node is deleted, because the predecessor may merely have stopped waiting. A waiter whose only
/// predecessor was the holder can skip the listing.
struct LockQueue: Sendable {
    let zk: ZooKeeper
    let path: Path
    let claim: Claim
    let layout: LockLayout
    let options: LockOptions
    private let notices = Notices()

    init(
        _ zk: ZooKeeper, _ path: Path, _ claim: Claim, _ layout: LockLayout, _ options: LockOptions
    ) {
        self.zk = zk
        self.path = path
        self.claim = claim
        self.layout = layout
        self.options = options
    }

    /// Joins the queue and waits to acquire. Leaves no node behind if it throws.
    ///
    /// - Parameters:
    ///   - mayBlock: if false, throws ``RecipeError/timedOut`` instead of waiting.
    ///   - obstacle: takes the names of all nodes and of the caller's own nodes. Returns a closure
    ///     that waits for the blocking condition to change, or nil if the caller may acquire.
    func take(
        mayBlock: Bool, obstacle: (_ names: [String], _ own: [String]) async throws -> Obstacle?
    ) async throws -> Ticket {
        while true {
            try Task.checkCancellation()
            var ticket = try await enter()
            do {
                if try await waitForTurn(&ticket, mayBlock, obstacle) { return ticket }
            } catch {
                try await leave(ticket)
                throw error
            }
            // One of our nodes was deleted. Rejoin at the end of the queue.
            try await leave(ticket)
        }
    }

    /// Acquires a lock by waiting for all conflicting predecessors.
    func take(mayBlock: Bool) async throws -> Ticket {
        try await take(mayBlock: mayBlock, obstacle: predecessor)
    }

    func predecessor(among names: [String], of own: [String]) -> Obstacle? {
        guard let (nearest, isLast) = nearest(among: names, before: own) else { return nil }
        return { try await isDeleted(path / nearest.name) && isLast }
    }

    /// Deletes the ticket's nodes, and returns once that is confirmed.
    func leave(_ ticket: Ticket) async throws(ClientError) {
        if ticket.nodes.count > 1, try await deleteTogether(ticket.nodes) { return }
        for node in ticket.nodes { try await zk.release(node.path, czxid: nil) }
    }

    /// - Returns: false if the nodes must be deleted individually.
    private func deleteTogether(_ nodes: [CreatedNode]) async throws(ClientError) -> Bool {
        var multi = Multi()
        for node in nodes { multi.delete(node.path) }
        do throws(ClientError) {
            try await zk.multi(multi)
            for node in nodes { zk.recipeNodes.remove(node.path, czxid: nil) }
            return true
        } catch {
            return false
        }
    }
}

// MARK: Joining the queue

extension LockQueue {
    private static let firstWorry = Int32(1 << 30)

    /// When a parent's sequence counter is exhausted, the server gives every new node the same
    /// number, so every contender would hold the lock (observed with ZooKeeper 3.9.5). The last
    /// million numbers are therefore not used.
    static func isUsable(_ number: Int32?) -> Bool {
        number.map { (0...Int32.max - (1 << 20)).contains($0) } ?? false
    }

    private func enter() async throws -> Ticket {
        let nodes = try await zk.withParents(of: path / "-", options.parents, acl: options.acl) {
            () throws(ClientError) in
            let id = ProtectionID()
            return try await create(claim.names(layout, id), id, .ephemeralSequential)
        }
        let ticket = Ticket(nodes)
        guard Self.isUsable(ticket.number) else {
            try await leave(ticket)
            throw RecipeError.numbersExhausted(path)
        }
        if ticket.number ?? 0 >= Self.firstWorry, notices.highNumbers.isFirst {
            zk.notice("half of this node's sequence numbers are used up", about: path)
        }
        return ticket
    }

    /// Creates the nodes atomically, and recovers from a lost reply by the id in each name.
    ///
    /// `others` are nodes that must exist for the creation to succeed.
    func create(
        _ names: [String], _ id: ProtectionID, _ mode: CreateMode, with others: [CreatedNode] = []
    ) async throws(ClientError) -> [CreatedNode] {
        try await zk.recipeNodes.add { () throws(ClientError) in
            try await createOnce(names, id, mode, with: others)
        }
    }

    private func createOnce(
        _ names: [String], _ id: ProtectionID, _ mode: CreateMode, with others: [CreatedNode]
    ) async throws(ClientError) -> [CreatedNode] {
        let data = Array((options.data ?? ownName).utf8)
        if names.count == 1, others.isEmpty {
            return [
                try await zk.createProtected(
                    path / names[0], data, acl: options.acl, mode: mode, id: id)
            ]
        }
        var multi = Multi()
        for other in others { multi.check(other.path, version: -1) }
        let results = names.map {
            multi.create(path / $0, data, acl: options.acl, mode: mode)
        }
        return try await zk.retrying { () throws(ClientError) in
            do throws(ClientError) {
                let created = try await zk.multi(multi)
                return results.map { created[$0] }
            } catch {
                if error.outcome == .unknown {
                    let found = try await zk.findProtected(id, in: path)
                    if !found.isEmpty { return found }
                }
                throw error
            }
        }
    }
}

// MARK: Waiting

extension LockQueue {
    /// - Returns: false if one of the ticket's nodes was deleted.
    private func waitForTurn(
        _ ticket: inout Ticket, _ mayBlock: Bool,
        _ obstacle: (_ names: [String], _ own: [String]) async throws -> Obstacle?
    ) async throws -> Bool {
        let own = ticket.nodes.map(\.path.lastComponent)
        // Pipelined with the first listing, so that the watches add no latency now or at handover.
        let watches = submitWatches(ticket.nodes)
        var names = try await children(&ticket)
        guard try await keep(watches, in: &ticket) else { return false }
        while own.allSatisfy(names.contains) {
            if let wait = try await obstacle(names, own) {
                guard mayBlock else { throw RecipeError.timedOut }
                if try await wait(), isFresh(ticket), ticket.isUntouched { return true }
            } else if .now < ticket.confirmed + zk.holderTimers.maximumGrantAge {
                // Acquire only if the session was confirmed recently; otherwise the grant could
                // expire before the next confirmation. In that case, the loop syncs and lists the
                // children again.
                return true
            }
            names = try await children(&ticket)
        }
        return false
    }

    /// Whether the session was confirmed recently enough to hold the lock without another sync.
    private func isFresh(_ ticket: Ticket) -> Bool {
        .now < ticket.confirmed + zk.holderTimers.confirmationInterval
    }

    /// Lists the children, after a sync if the session has not been confirmed recently.
    private func children(_ ticket: inout Ticket) async throws -> [String] {
        try Task.checkCancellation()
        let request = Request.getChildren(path)
        do throws(ClientError) {
            if isFresh(ticket) {
                return try await zk.readRetrying(request)
            }
            let (replies, sentAt) = try await zk.readSurely([request])
            ticket.confirmed = sentAt
            return replies[0]
        } catch {
            // The parent was deleted, so our nodes no longer exist either.
            if error.refusal == .noNode { return [] }
            throw error
        }
    }

    /// - Returns: the nearest conflicting predecessor, and whether its deletion leaves no
    ///   conflicting predecessor.
    private func nearest(
        among names: [String], before own: [String]
    ) -> (ContenderName, isLast: Bool)? {
        guard let first = own.compactMap(ContenderName.init).min() else { return nil }
        var nearest: ContenderName?
        var count = 0
        for name in names {
            guard let contender = ContenderName(name) else {
                if notices.foreignNodes.isFirst {
                    zk.notice(
                        "a node in a lock's queue has an unknown name format", about: path / name)
                }
                continue
            }
            if contender < first, !(claim.isShared && contender.isShared) {
                nearest = max(nearest ?? contender, contender)
                count += 1
            }
        }
        return nearest.map { ($0, isLast: count == 1 && $0.leavesNobody) }
    }

    /// Watches the ticket's own nodes, so that a holder notices their deletion.
    func submitWatches(_ nodes: [CreatedNode]) -> [Pending<Watched<NodeData>>] {
        nodes.map { zk.submit(.getDataAndWatch($0.path), timeout: .unlimited) }
    }

    /// - Returns: false if one of the nodes has already been deleted.
    func keep(
        _ watches: [Pending<Watched<NodeData>>], in ticket: inout Ticket
    ) async throws(ClientError) -> Bool {
        for (node, pending) in zip(ticket.nodes, watches) {
            do throws(ClientError) {
                ticket.watches.append(
                    try await zk.readRetrying(.getDataAndWatch(node.path), pending))
            } catch {
                if error.refusal == .noNode { return false }
                throw error
            }
        }
        return true
    }

    /// Waits for an event on another contender's node.
    ///
    /// - Returns: whether the event was a deletion that was reported as it happened. Events missed
    ///   while disconnected arrive without a zxid and out of order, so they do not rule out that
    ///   our own node was deleted too.
    private func isDeleted(_ other: Path) async throws -> Bool {
        let watched: Watched<NodeData>
        do throws(ClientError) {
            watched = try await zk.readRetrying(.getDataAndWatch(other))
        } catch {
            if error.refusal == .noNode { return false }
            guard zk.skips(other, after: error) else { throw error }
            try await zk.watchParent(of: other)
            return false
        }
        for try await event in watched.watch { return event.kind == .deleted && event.zxid != nil }
        try Task.checkCancellation()
        return false
    }
}

/// Limits each log notice to once per lock.
private final class Notices: Sendable {
    struct Once: ~Copyable, Sendable {
        private let isOver = Atomic(false)

        var isFirst: Bool { !isOver.exchange(true, ordering: .relaxed) }
    }

    let highNumbers = Once()
    let foreignNodes = Once()
}
