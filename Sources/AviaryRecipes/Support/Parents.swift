import AviaryClient

/// How a recipe creates missing parents.
public enum Parents: Sendable {
    /// As containers, which the server removes some time after their last child is deleted.
    case container
    /// As persistent nodes, for paths that kazoo uses too, since it does not create missing parents
    /// again.
    case persistent

    var mode: CreateMode {
        switch self {
        case .container: .container
        case .persistent: .persistent
        }
    }
}

extension ZooKeeper {
    /// Runs `body`, creating the missing parents of `path` whenever it fails with `noNode`. Loops,
    /// because the server may remove containers again.
    func withParents<Result: Sendable>(
        of path: Path, _ parents: Parents, acl: [ACL] = ACL.clientDefault,
        _ body: () async throws(ClientError) -> Result
    ) async throws(ClientError) -> Result {
        while true {
            do throws(ClientError) {
                return try await body()
            } catch {
                guard error.refusal == .noNode, let parent = path.parent, parent != .root else {
                    throw error
                }
                try await make(parent, parents, acl: acl)
            }
        }
    }

    /// Creates an empty node and its parents, unless it exists.
    func make(_ path: Path, _ parents: Parents, acl: [ACL] = ACL.clientDefault)
        async throws(ClientError)
    {
        do throws(ClientError) {
            try await retrying { () throws(ClientError) in
                try await withParents(of: path, parents, acl: acl) { () throws(ClientError) in
                    try await create(path, acl: acl.forParents, mode: parents.mode)
                }
            }
        } catch {
            guard error.refusal == .nodeExists else { throw error }
        }
    }
}

extension [ACL] {
    /// The ACL for parents. A node is protected only if its parent has the same ACL, but one that
    /// lets nobody read, create and delete would make the parent unusable.
    fileprivate var forParents: [ACL] {
        contains { $0.permissions.contains([.read, .create, .delete]) } ? self : ACL.clientDefault
    }
}
