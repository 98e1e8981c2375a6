import AviaryBulkTools
import AviaryClient
import AviaryCore

/// What a tenant's top node was when a command began.
enum TopNode: Equatable {
    case missing
    /// The caller may not read its ACL, so it is not open.
    case hidden
    case acl([ACL])
}

/// Decides which ACLs of a subtree change when a tenant gets it.
struct SubtreeTransfer {
    let top: TopNode
    let owner: Identity
    /// Nil if the owner's certificate is not from `aviary init`.
    let subject: ClientSubject?
    /// Whether the operator has passed `--close`.
    let closes: Bool

    /// Whether the owner can read and create nodes at the top, once it has replaced its earlier
    /// subjects. Nothing speaks against that if the ACL is hidden.
    var admitsOwner: Bool {
        guard case .acl(let acl) = top else { return true }
        let own = replacingSubjects(in: acl).filter { $0.identity == owner }
        return own.reduce(acl.worldPermissions) { $0.union($1.permissions) }
            .isSuperset(of: [.read, .create])
    }

    /// Whether the subtree is taken from somebody else.
    var isHandover: Bool { closes && !admitsOwner }

    func run(on subtree: Path, _ zk: ZooKeeper) async throws -> SubtreeCloser.Counts {
        let isHandover = isHandover
        let closer = SubtreeCloser(zk: zk) { acl in
            // The nodes that have the top's ACL have inherited it. Any other ACL was somebody's choice.
            if closes && acl.isOpenToAll || isHandover && top == .acl(acl) {
                return [ACL(.all, owner.scheme, owner.id)]
            }
            return replacingSubjects(in: acl)
        }
        return isHandover ? try await closer.handOver(subtree) : try await closer.close(subtree)
    }

    private func replacingSubjects(in acl: [ACL]) -> [ACL] {
        acl.map { entry in
            let isEarlier = entry.identity != owner && subject?.namesake(entry.identity) != nil
            return isEarlier ? ACL(entry.permissions, owner.scheme, owner.id) : entry
        }
    }
}
