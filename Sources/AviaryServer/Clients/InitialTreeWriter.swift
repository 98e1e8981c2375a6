import AviaryConfiguration
import AviaryCore
import AviaryWire
import Logging
import NIOCore
import Zab

/// Restricts the root ACL of a new ensemble, and creates its applications' subtrees. These are
/// ordinary writes of the superuser, so they are replicated to every member, including Apache
/// servers. Several members may issue these writes at once.
///
/// The ACL of `/` is written last, and a nonzero ACL version marks the setup as complete, so an
/// operator's later change is never overwritten.
struct InitialTreeWriter: Sendable {
    private let subtrees: [InitialTree.Subtree]
    private let rootACL: [ACL]
    private let quotaACL: [ACL]
    private let identities: [Identity]
    private let monitor: Monitor
    private let loop: any EventLoop
    private let logger: Logger

    private static let retryInterval = TimeAmount.milliseconds(50)
    private static let closedPaths: [Path] = ["/zookeeper/quota", "/zookeeper", "/"]

    /// Returns nil unless an initial tree is configured and the recovered tree is new.
    init?(_ monitor: Monitor, on loop: any EventLoop, _ logger: Logger) {
        let security = monitor.settings.security
        if security.initialTree.closesRoot, let name = security.x509SuperUser {
            rootACL = ACL.readableByAll + [ACL(.all, "x509", ByteString(name))]
            identities = monitor.read { $0.identities(ofCertificate: ByteString(name)) }
        } else {
            rootACL = security.initialTree.saslOwners.map { ACL(.all, "sasl", $0) }
            identities = [.superUser]
        }
        if rootACL.isEmpty { return nil }

        // Each quota would inherit an entry for `world`, and show its limits and use to all clients.
        let quotasInherit = monitor.liveSettings.aclInheritance.passesOn(
            from: ReservedPath.quota)
        quotaACL = rootACL.filter { !quotasInherit || $0.identity.isAuthenticated }

        subtrees = security.initialTree.subtrees
        self.monitor = monitor
        self.loop = loop
        self.logger = logger
        guard monitor.read({ isNew($0.tree) }) else { return nil }
    }

    /// Starts the writes. On a standalone server they are complete on return. An ensemble member
    /// retries in the background until the ensemble has a leader.
    func start() async {
        // An application that came first could take another's subtree, or pass on the open root's ACL.
        monitor.driver.enter { core, _, _ in
            core.awaitsInitialTree = !core.liveSettings.aclInheritance.paths.isEmpty
        }

        if (try? await attempt().get()) == true { return admitClients() }
        let interval = Self.retryInterval
        loop.scheduleRepeatedAsyncTask(initialDelay: interval, delay: interval) { task in
            attempt().map { isDone in
                guard isDone else { return }
                task.cancel()
                admitClients()
            }
        }
    }

    private func admitClients() {
        monitor.driver.enter { core, _, _ in core.awaitsInitialTree = false }
    }

    private func isNew(_ tree: borrowing DataTree) -> Bool {
        let root = tree.stat(of: .root)
        // An interrupted attempt may have left empty subtrees beside /zookeeper.
        let empty = subtrees.count { tree.find($0.path).map { tree.stat(of: $0).numChildren } == 0 }
        return root.aversion == 0 && root.numChildren <= empty + 1
    }

    /// - Returns: whether there is nothing more to do.
    private func attempt() -> EventLoopFuture<Bool> {
        let isDone = monitor.read { core -> Bool? in
            if core.role == .looking { return false }
            if core.tree.stat(of: .root).aversion != 0 { return true }
            // Check again that the tree is new: a follower may have joined an ensemble that is
            // already in use. A leader still has the tree that was checked at startup.
            return core.role == .leading || isNew(core.tree) ? nil : true
        }
        if let isDone { return loop.makeSucceededFuture(isDone) }
        return loop.makeFutureWithTask { try await write() }
    }

    private func write() async throws -> Bool {
        for subtree in subtrees {
            let acl = [ACL(.all, "x509", subtree.owner)]
            let request = CreateRequest(
                path: subtree.path, data: [], acl: acl, flags: 0, ttlMilliseconds: nil)
            var outcome = try await ask(.create, request)
            // A client may have created the node first.
            if outcome == .refused(.nodeExists) { outcome = try await set(acl, of: subtree.path) }
            guard isSettled(outcome, subtree.path) else { return false }
        }
        for path in Self.closedPaths {
            let outcome = try await set(path == ReservedPath.quota ? quotaACL : rootACL, of: path)
            guard isSettled(outcome, path) else { return false }
            guard path == "/", outcome == .done else { continue }
            logger.notice(
                "closed the root of the new tree",
                metadata: ["subtrees": "\(subtrees.map { "\($0.path)" }.joined(separator: ","))"])
        }
        return true
    }

    /// Whether the outcome is final, so that a retry is pointless.
    private func isSettled(_ outcome: InProcessClient.Outcome, _ path: Path) -> Bool {
        switch outcome {
        case .done, .refused(.badVersion): return true
        case .noSession, .noAnswer: return false
        case .refused, .tooLarge:
            logger.error(
                "cannot set the initial ACL; set it with aviary shell",
                metadata: ["path": "\(path)", "error": "\(outcome)"])
            return true
        }
    }

    private func set(_ acl: [ACL], of path: Path) async throws -> InProcessClient.Outcome {
        try await ask(.setACL, SetACLRequest(path: path, acl: acl, version: 0))
    }

    private func ask(_ code: OpCode, _ request: some WireRecord) async throws
        -> InProcessClient.Outcome
    {
        let caller = Caller(
            remote: RemoteAddress(ipAddress: "127.0.0.1", port: 0),
            identities: identities)
        return try await InProcessClient.ask(monitor, for: caller, code, request, on: loop).get()
    }
}
