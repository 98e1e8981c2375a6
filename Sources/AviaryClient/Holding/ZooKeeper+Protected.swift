public import AviaryWire
import Logging

// Operations that must not be abandoned halfway, because an orphaned node blocks later contenders
// for as long as the session lives.

extension ZooKeeper {
    /// Creates a node exactly once and returns it, even if the reply is lost.
    ///
    /// After a lost reply, the client checks whether the node was created, and retries if not. A
    /// sequential node is found by the id, which is added to its name in Curator's format,
    /// `_c_<id>-name`, unless the name already contains it. An ephemeral node is found by its
    /// session and czxid.
    ///
    /// Cancelling the task withdraws the request if it has not been sent. Otherwise the call
    /// returns the node if it was created, so that you can delete it: check for cancellation
    /// afterwards.
    ///
    /// - Throws: `.invalidArgument` if the mode is neither sequential nor ephemeral, because such a
    ///   node's creator cannot be identified. The outcome is unknown only if the session has ended
    ///   or the parent's children are not readable.
    @discardableResult
    public func createProtected(
        _ path: Path, _ data: [UInt8]? = [], acl: [ACL] = ACL.clientDefault, mode: CreateMode,
        ttl: Duration? = nil, id: ProtectionID = ProtectionID()
    ) async throws(ClientError) -> CreatedNode {
        guard mode.isSequential || mode.isEphemeral else {
            throw ClientError(
                .invalidArgument, operation: "createProtected", path: path,
                detail: "only a sequential or ephemeral node can be traced to its creator; "
                    + "use create, and ignore nodeExists")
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

    /// Creates a protected node with text, which is sent as UTF-8.
    @discardableResult
    public func createProtected(
        _ path: Path, _ text: String, acl: [ACL] = ACL.clientDefault, mode: CreateMode,
        ttl: Duration? = nil, id: ProtectionID = ProtectionID()
    ) async throws(ClientError) -> CreatedNode {
        try await createProtected(path, Array(text.utf8), acl: acl, mode: mode, ttl: ttl, id: id)
    }

    /// Looks for the node of a create whose reply was lost.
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

    /// Returns the children that were created with the id, after a sync with the leader. Use this
    /// method where `createProtected` does not apply, for example after a `multi` with an unknown
    /// outcome.
    ///
    /// Retries after connection loss, and ignores cancellation.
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

    /// Deletes a node, retrying after connection loss and ignoring cancellation until a server
    /// replies. A missing node is not an error.
    ///
    /// Use this method only for unique names: after a lost reply, the retry would also delete a new
    /// node with the same path.
    ///
    /// - Throws: the server's error, or the reason why the session ended, in which case its
    ///   ephemeral nodes are removed anyway.
    public func deleteGuaranteed(_ path: Path) async throws(ClientError) {
        try await retrying(.cleanup) { () throws(ClientError) in
            let pending = submit(.delete(path), timeout: .unlimited)
            let result = await pending.result(isolation: #isolation, whenCancelled: .keepWaiting)
            if case .failure(let error) = result, error.refusal != .noNode { throw error }
        }
    }

    /// Sends a sync and then the reads on the same connection, and returns the replies with the
    /// sync's send time. Retries after connection loss, and ignores cancellation.
    package func readSurely<Reply>(
        _ reads: [Request<Reply>]
    ) async throws(ClientError) -> (replies: [Reply], sentAt: ContinuousClock.Instant) {
        try await retrying(.cleanup) { () throws(ClientError) in
            let (sync, pending) = driver.submit(.syncTime(), followedBy: reads, timeout: .unlimited)
            let sentAt = try await sync.result(isolation: #isolation, whenCancelled: .keepWaiting)
                .get()
            var replies: [Reply] = []
            for read in pending {
                replies.append(
                    try await read.result(isolation: #isolation, whenCancelled: .keepWaiting).get())
            }
            return (replies, sentAt)
        }
    }
}

extension ZooKeeper {
    /// Writes a notice to the client's log.
    package func notice(_ message: String, about path: Path) {
        driver.logger.notice("\(message)", metadata: ["path": "\(path)"])
    }
}

extension Duration {
    package static var unlimited: Duration { .seconds(Int64.max) }
}
