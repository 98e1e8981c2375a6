import AviaryCore
import AviaryText
import AviaryWire

/// The ACLs that a restore changes, and those that the servers substitute for the backup's.
struct ACLChanges {
    enum Kind: String {
        /// The node had the default ACL, and `acl.inherit` has given it its parent's.
        case inherited
        /// Every client may now do something that it could not do there before.
        case opened
        case replaced
    }

    private(set) var kinds: [Path: Kind] = [:]
    /// One line for each node, for standard error.
    private(set) var notes: [String] = []
    /// The number of kept nodes that `--overwrite` would open.
    private(set) var keptClosedCount = 0

    /// - Parameters:
    ///   - changes: parents first.
    ///   - differences: what still differs afterwards; nil for a dry run.
    init(of changes: [SubtreeRestore.Change], leaving differences: [SubtreeRestore.Change]?) {
        let isDryRun = differences == nil
        var inherited: [Path: [ACL]] = [:]
        for difference in differences ?? [] where difference.looksInherited {
            inherited[difference.node.path] = difference.liveACL
        }

        for change in changes {
            let path = change.node.path
            let acl = change.node.acl

            // Most changes get no note, so these texts are made only on demand.
            var opened: String {
                "warning: \(path.shown) \(isDryRun ? "would be" : "is") opened to every client with the ACL \(Words.acl(acl.withoutHashes))"
            }
            var before: String { Words.acl(change.liveACL.withoutHashes) }
            let opens = acl.opens(change.liveACL)

            switch change.action {
            case .create:
                if let live = inherited[path] {
                    add(
                        .inherited, path,
                        "\(path.shown) inherited the ACL \(Words.acl(live.withoutHashes)), instead of \(Words.acl(acl.withoutHashes))"
                    )
                } else if !kinds.isEmpty, path.parent.flatMap({ kinds[$0] }) == .opened,
                    !acl.worldPermissions.isEmpty
                {
                    add(.opened, path, opened)
                }
            case .overwrite where opens:
                add(.opened, path, "\(opened), instead of \(before)")
            case .overwrite where Set(acl) != Set(change.liveACL):
                add(
                    .replaced, path,
                    "\(path.shown) gets the ACL \(Words.acl(acl.withoutHashes)), instead of \(before)"
                )
            case .overwrite: break
            case .keep: if opens { keptClosedCount += 1 }
            }
        }
    }

    private mutating func add(_ kind: Kind, _ path: Path, _ note: String) {
        kinds[path] = kind
        notes.append(note)
    }
}
