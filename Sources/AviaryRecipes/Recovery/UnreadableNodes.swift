public import AviaryClient
import Synchronization

/// How a cache handles a node whose ACL denies reading during the first load.
public enum UnreadableNodes: Sendable {
    /// Throws `.refused(.noAuth)`.
    case fail
    /// Leaves out the node and its descendants, and lists it in ``TreeCache/unreadable``.
    case skip
}

extension ClientConfiguration {
    private static let maximumRememberedNodes = 10_000

    /// Lets all recipes go on beside other clients' nodes that they are not allowed to read, instead
    /// of throwing `.refused(.noAuth)`. See <doc:Recovery>.
    ///
    /// - Parameter report: is called when a recipe first meets such a node, and must not block. After
    ///   10,000 different nodes, earlier ones may be reported again.
    public mutating func skipUnreadableNodes(reporting report: @escaping @Sendable (Path) -> Void) {
        let reported = Mutex<Set<Path>>([])
        reportUnreadable = { path in
            let isNew = reported.withLock {
                if $0.count > Self.maximumRememberedNodes { $0 = [] }
                return $0.insert(path).inserted
            }
            if isNew { report(path) }
        }
    }
}

extension ZooKeeper {
    var unreadableNodes: UnreadableNodes { configuration.reportUnreadable == nil ? .fail : .skip }

    /// Reports a node whose ACL has denied a read, and returns whether a recipe may go on.
    func skips(_ path: Path) -> Bool { configuration.reportUnreadable?(path) != nil }

    func skips(_ path: Path, after error: ClientError) -> Bool {
        error.refusal == .noAuth && skips(path)
    }

    /// Watches a node's existence. Returns nil if the node is skipped because of its ACL.
    func watchIfReadable(_ path: Path) async throws(ClientError) -> Watched<Stat?>? {
        do throws(ClientError) {
            return try await readRetrying(.existsAndWatch(path))
        } catch {
            guard skips(path, after: error) else { throw error }
            return nil
        }
    }

    /// Waits for a change that may be the deletion of an unreadable node, which cannot be watched.
    ///
    /// - Returns: true, without waiting, if the node is gone.
    @discardableResult
    func watchParent(of path: Path) async throws(ClientError) -> Bool {
        let (children, watch) = try await childrenAndWatch(path.parent ?? .root)
        guard children?.names.contains(path.lastComponent) == true else { return true }
        try await watch.nextEvent()
        return false
    }
}
