import AviaryClient

/// How a recipe creates missing parents.
public enum Parents: Sendable {
    /// Creates them as containers, which the server removes some time after their last child is
    /// deleted.
    case container
    /// Creates them as persistent nodes. Use this for paths shared with kazoo, which does not
    /// recreate missing parents.
    case persistent

    var mode: CreateMode {
        switch self {
        case .container: .container
        case .persistent: .persistent
        }
    }
}

extension ZooKeeper {
    /// Runs `body`, creating the missing parents of `path` whenever `body` fails with `noNode`.
    /// Loops, because the server may remove containers again.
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

    /// Creates an empty node and its parents, unless the node exists.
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
    /// The ACL for the parents of a node that has this ACL. The node is protected only if its
    /// parent has the same ACL, so the result is normally `self`. If no entry grants read, create
    /// and delete, the parent would be unusable, so the result is the client's default ACL.
    fileprivate var forParents: [ACL] {
        contains { $0.permissions.contains([.read, .create, .delete]) } ? self : ACL.clientDefault
    }
}
