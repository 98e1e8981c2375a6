public import AviaryWire
import Logging

// What must not be given up halfway: a node that nobody knows of blocks those behind it for as long
// as the session lives.

extension ZooKeeper {
    /// Creates a node once, and says which it is, also when the reply is lost with a connection.
    ///
    /// It then looks whether the node was created, and creates it if not. A sequential node is found by
    /// the id, which goes into its name as Curator puts it there: `_c_<id>-name`; a name that has
    /// the id in it stays as it is. An ephemeral node is found by its session and its czxid.
    ///
    /// A task that is cancelled takes the request back if it has not been sent. If it has, the call
    /// returns the node if there is one, so that you can delete it: check for cancellation afterwards.
    ///
    /// - Throws: `.invalidArgument` for a mode that is neither sequential nor ephemeral: such a node
    ///   could be anyone's. The outcome is unknown only if the session is over, or the parent's
    ///   children may not be read.
    @discardableResult
    public func createProtected(
        _ path: Path, _ data: [UInt8]? = [], acl: [ACL] = ACL.clientDefault, mode: CreateMode,
        ttl: Duration? = nil, id: ProtectionID = ProtectionID()
    ) async throws(ClientError) -> CreatedNode {
        guard mode.isSequential || mode.isEphemeral else {
            throw ClientError(
                .invalidArgument, operation: "createProtected", path: path,
                detail: "only a sequential or ephemeral node can be told from another's; "
                    + "use create, and let nodeExists pass")
        }
        let path = mode.isSequential ? id.protect(path) : path
        let request = Request.create(path, data, acl: acl, mode: mode, ttl: ttl)
        if mode.isSequential { return try await createOnce(request, path, id) }
        return try await serialized(on: path) { () throws(ClientError) in
            try await createOnce(request, path, nil)
        }
    }

    private func createOnce(
        _ request: Request<CreatedNode>, _ path: Path, _ id: ProtectionID?
    ) async throws(ClientError) -> CreatedNode {
        try await retrying { () throws(ClientError) in
            let newest = lastZxid
            do throws(ClientError) {
                return try await ask(request)
            } catch {
                guard error.outcome == .unknown else { throw error }
                if let found = try await find(path, id, after: newest) { return found }
                throw ClientError(error.code, operation: "create", path: path)
            }
        }
    }

    /// The same with text, which is sent as UTF-8.
    @discardableResult
    public func createProtected(
        _ path: Path, _ text: String, acl: [ACL] = ACL.clientDefault, mode: CreateMode,
        ttl: Duration? = nil, id: ProtectionID = ProtectionID()
    ) async throws(ClientError) -> CreatedNode {
        try await createProtected(path, Array(text.utf8), acl: acl, mode: mode, ttl: ttl, id: id)
    }

    /// The node that a create whose reply was lost has made.
    private func find(
        _ path: Path, _ id: ProtectionID?, after newest: Zxid
    ) async throws(ClientError) -> CreatedNode? {
        do throws(ClientError) {
            if let id { return try await findProtected(id, in: path.parent ?? .root).first }
            let (stats, sentAt) = try await readSurely([.exists(path)])
            guard let stat = stats[0], stat.ephemeralOwner == sessionID.rawValue,
                stat.czxid > newest
            else { return nil }
            return CreatedNode(path: path, stat: stat, sentAt: sentAt)
        } catch {
            throw ClientError(error.code, .unknown, operation: "create", path: path)
        }
    }

    /// The children that were created with the id, as the leader knows them. For what `createProtected`
    /// does not do: after a `multi` whose outcome is unknown, say.
    ///
    /// Goes on over broken connections, and in a task that is cancelled.
    public func findProtected(
        _ id: ProtectionID, in parent: Path
    ) async throws(ClientError) -> [CreatedNode] {
        let children: [String]
        do throws(ClientError) {
            children = try await readSurely([.getChildren(parent)]).replies[0]
        } catch {
            if error.refusal == .noNode { return [] }
            throw error
        }
        let paths = children.filter(id.isIn).sorted().map { parent / $0 }
        if paths.isEmpty { return [] }
        let (stats, sentAt) = try await readSurely(paths.map { .exists($0) })
        return zip(paths, stats).compactMap { path, stat in
            stat.map { CreatedNode(path: path, stat: $0, sentAt: sentAt) }
        }
    }

    /// Deletes a node, and does not give up before a server has answered: over broken connections, and
    /// in a task that is cancelled. A node that is not there is fine.
    ///
    /// Use it for unique names only: after a lost reply it also deletes a new node with the same path.
    ///
    /// - Throws: the server's refusal, or that the session is over, and its ephemeral nodes with it.
    public func deleteGuaranteed(_ path: Path) async throws(ClientError) {
        try await retrying(.cleanup) { () throws(ClientError) in
            let pending = submit(.delete(path), timeout: .unlimited)
            let result = await pending.result(isolation: #isolation, whenCancelled: .goOn)
            if case .failure(let error) = result, error.refusal != .noNode { throw error }
        }
    }

    /// Reads behind a sync and on its connection, with when that was sent; again for as long as
    /// connections break, and also in a task that is cancelled.
    package func readSurely<Reply>(
        _ reads: [Request<Reply>]
    ) async throws(ClientError) -> (replies: [Reply], sentAt: ContinuousClock.Instant) {
        try await retrying(.cleanup) { () throws(ClientError) in
            let (sync, pending) = driver.submit(.syncTime(), followedBy: reads, timeout: .unlimited)
            let sentAt = try await sync.result(isolation: #isolation, whenCancelled: .goOn).get()
            var replies: [Reply] = []
            for read in pending {
                replies.append(
                    try await read.result(isolation: #isolation, whenCancelled: .goOn).get())
            }
            return (replies, sentAt)
        }
    }
}

extension ZooKeeper {
    /// Tells whoever reads the client's log, once where that is enough.
    package func notice(_ message: String, about path: Path) {
        driver.logger.notice("\(message)", metadata: ["path": "\(path)"])
    }
}

extension Duration {
    package static var unlimited: Duration { .seconds(Int64.max) }
}
