import AviaryClient

/// Operations on nodes whose paths are reused by successive owners. Such a node is identified by
/// its czxid, never by its path alone.
extension ZooKeeper {
    /// Creates an ephemeral node of this session, which is one of `recipeNodes` until its `release`.
    func createOwn(
        _ path: Path, _ data: [UInt8] = [], acl: [ACL] = ACL.clientDefault,
        mode: CreateMode = .ephemeral,
        whenTaken: PersistentNode.WhenTaken = .fail, parents: Parents, scope: Retry.Scope = .request
    ) async throws -> CreatedNode {
        var retry = Retry(self, whenTaken == .wait ? .background : scope)
        while true {
            let node: CreatedNode
            do throws(ClientError) {
                node = try await withParents(of: path, parents, acl: acl) {
                    () throws(ClientError) in
                    try await recipeNodes.add { () throws(ClientError) in
                        [try await createProtected(path, data, acl: acl, mode: mode)]
                    }[0]
                }
            } catch  where error.refusal == .nodeExists {
                if whenTaken == .fail { throw RecipeError.nameTaken(path) }
                try await untilGone(path)
                continue
            } catch {
                try await retry.wait(after: error)
                continue
            }
            // `createProtected` can return a node even if the task was cancelled.
            if Task.isCancelled {
                try await release(node)
                throw CancellationError()
            }
            return node
        }
    }

    /// Waits until a node is deleted, even if a new node is immediately created at the same path.
    ///
    /// - Parameter czxid: identifies the node; nil selects the node currently at the path.
    func untilGone(_ path: Path, czxid: Zxid? = nil) async throws(ClientError) {
        var czxid = czxid
        while true {
            guard let node = try await watchIfReadable(path) else {
                if try await watchParent(of: path) { return }
                continue
            }
            guard let stat = node.value, stat.czxid == czxid ?? stat.czxid else { return }
            czxid = stat.czxid
            if try await node.watch.nextEvent().kind == .deleted { return }
        }
    }

    /// Deletes a node, but not a later node with the same path. Retries after connection loss, and
    /// ignores cancellation.
    ///
    /// Servers cannot check a czxid, so a race remains: if the node is replaced between the
    /// client's check and the delete, the new node may be deleted.
    ///
    /// - Parameter czxid: identifies the node; nil selects the node currently at the path.
    func deleteOnce(_ path: Path, czxid: Zxid? = nil) async throws(ClientError) {
        try await shielded { [self] () throws(ClientError) in
            var czxid = czxid
            try await serialized(on: path) { () throws(ClientError) in
                try await retrying(.cleanup, conflicts: [.noNode, .badVersion]) {
                    () throws(ClientError) in
                    guard let stat = try await currentStat(of: path),
                        stat.czxid == czxid ?? stat.czxid
                    else { return }
                    czxid = stat.czxid
                    // While disconnected, the delete would be queued until the next connection, and
                    // the czxid check would be stale by then. Retry from the check instead.
                    guard state.isConnected else { throw ClientError(.connectionLost) }
                    try await submit(.delete(path, version: stat.version), scope: .cleanup).value
                }
            }
        }
    }

    /// The node's stat after a sync. Retries after connection loss, and ignores cancellation.
    func currentStat(of path: Path) async throws(ClientError) -> Stat? {
        try await readSurely([.exists(path)]).replies[0]
    }

    func release(_ node: CreatedNode) async throws(ClientError) {
        try await release(node.path, czxid: node.stat.czxid)
    }

    /// Deletes an ephemeral node of this session. Succeeds if the session has ended.
    ///
    /// - Parameter czxid: identifies the node; nil if its name is unique.
    func release(_ path: Path, czxid: Zxid?) async throws(ClientError) {
        defer { recipeNodes.remove(path, czxid: czxid) }
        do throws(ClientError) {
            if czxid == nil {
                try await deleteGuaranteed(path)
            } else {
                try await deleteOnce(path, czxid: czxid)
            }
        } catch {
            guard error.endsSession else { throw error }
        }
    }

    /// Runs `body` while this session verifiably owns the node, then calls `release`.
    ///
    /// - Throws: ``RecipeError/lockLost(_:)``, or the error of `body`.
    func whileHolding<Result: Sendable>(
        _ node: CreatedNode,
        _ body: @escaping @Sendable (Grant) async throws -> Result,
        finally release: (_ hasSucceeded: Bool) async throws -> Void
    ) async throws -> Result {
        var ticket = Ticket([node])
        ticket.isNameReused = true
        do {
            guard let watch = try await readIfExists(.getDataAndWatch(node.path)),
                watch.value.stat.czxid == node.stat.czxid
            else { throw RecipeError.lockLost(ClientError(.refused(.noNode), path: node.path)) }
            ticket.watches = [watch]
        } catch {
            try await release(false)
            throw error
        }
        let hold = Hold(ticket, in: LockQueue(self, node.path, .mutex, .curator, LockOptions()))
        var hasSucceeded = false
        return try await hold.keep(.continue) {
            let result = try await hold.begin(body)
            hasSucceeded = true
            return result
        } finally: {
            try await release(hasSucceeded)
        }
    }
}
