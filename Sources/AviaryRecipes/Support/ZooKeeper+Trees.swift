public import AviaryClient

extension ZooKeeper {
    /// The maximum number of passes of a recursive delete, in case other clients keep creating
    /// nodes in the subtree.
    private static let maximumDeletePasses = 8

    /// Creates a node, and its missing parents with the same ACL.
    ///
    /// Only the creation of the parents is retried. If the reply for the node itself is lost, the
    /// error's outcome is unknown, as for a plain create.
    @discardableResult
    public func create(
        _ path: Path, _ data: [UInt8]? = [], acl: [ACL] = ACL.clientDefault,
        mode: CreateMode = .persistent, ttl: Duration? = nil, parents: Parents
    ) async throws(ClientError) -> CreatedNode {
        try await withParents(of: path, parents, acl: acl) { () throws(ClientError) in
            try await create(path, data, acl: acl, mode: mode, ttl: ttl)
        }
    }

    /// Creates a node with text as its data, and its missing parents.
    @discardableResult
    @_disfavoredOverload
    public func create(
        _ path: Path, _ text: String, acl: [ACL] = ACL.clientDefault,
        mode: CreateMode = .persistent, ttl: Duration? = nil, parents: Parents
    ) async throws(ClientError) -> CreatedNode {
        try await create(path, Array(text.utf8), acl: acl, mode: mode, ttl: ttl, parents: parents)
    }

    /// Creates an empty node and its parents. If the node already exists, no write is sent. Retries
    /// after a lost reply.
    ///
    /// - `kind`: the kind of all nodes that are created.
    public func ensurePath(_ path: Path, as kind: Parents = .persistent) async throws(ClientError) {
        if try await stats(of: [path])[0] == nil { try await make(path, kind) }
    }

    /// Deletes a node and everything below it. A missing node is not an error. Retries after a lost
    /// reply.
    ///
    /// Aviary and ClickHouse Keeper delete the subtree atomically, if its paths fit into one
    /// transaction and the client has delete permission on every node. Otherwise the nodes are
    /// deleted one by one, deepest first.
    ///
    /// - Throws: `.invalidArgument` for the root; `.refused(.notEmpty)` if other clients keep
    ///   creating nodes in the subtree.
    public func deleteRecursively(_ path: Path) async throws(ClientError) {
        guard path != .root else {
            throw ClientError(
                .invalidArgument, operation: "deleteRecursively", path: path,
                detail: "the root cannot be deleted; name its children")
        }
        if try await deleteAtomically(path) { return }
        for pass in 1...Self.maximumDeletePasses {
            try await readRetrying(.sync(), scope: .request)
            var levels = [[path]]
            while let level = levels.last, !level.isEmpty {
                levels.append(try await childPaths(of: level))
            }
            do throws(ClientError) {
                // Finish each level before starting the next, so that a child's delete, even if it
                // is retried, always precedes its parent's.
                for level in levels.reversed() {
                    let targets = level.map { SizedPath(path: $0) }
                    _ = try await pipeline(targets, .request, request: { .delete($0) })
                }
                return
            } catch {
                guard error.refusal == .notEmpty, pass < Self.maximumDeletePasses else {
                    throw error
                }
            }
        }
    }

    /// - Returns: false if the server does not support `removeRecursive`, or has rejected it.
    private func deleteAtomically(_ path: Path) async throws(ClientError) -> Bool {
        do throws(ClientError) {
            return try await retrying { () throws(ClientError) in
                guard try await supports(.removeRecursive) else { return false }
                try await submit(.removeRecursive(path)).value
                return true
            }
        } catch {
            guard error.refusal != nil else { throw error }
            return false
        }
    }
}
