package import AviaryCore
package import AviaryWire
import NIOCore
import Synchronization

package protocol TreeObserver: Sendable {
    /// Called on any thread, outside the server's lock.
    func treeChanged(_ type: WatchEventType, _ path: ByteString, _ zxid: Zxid, _ audience: Audience)
}

/// The admin server's operations that change a server's state.
extension Monitor {
    package var isStopping: Bool { driver.isStopped }

    package func resetConnectionStatistics() {
        driver.enter { core, _, _ in core.resetConnectionStatistics() }
    }

    package func count(_ change: (inout PortStatistics) -> Void) { driver.count(change) }

    package func countRefusedCredential() { driver.countRefusedCredential() }

    /// Logs a problem with a connection, a few times a minute for each `kind`.
    package func report(_ kind: String, of remote: RemoteAddress, _ message: String) {
        driver.report(kind, of: remote, message)
    }

    /// Writes an operation that is not a transaction to the audit log.
    package func audit(
        _ operation: AuditEntry.Operation, path: ByteString? = nil, of session: SessionID = .none,
        by caller: Caller, isSuccess: Bool
    ) {
        let identities = read { $0.auditIdentities(caller.identities) }
        driver.auditLog?.write(
            AuditEntry(
                operation: operation, path: path, session: session, identities: identities,
                host: caller.remote.host, isSuccess: isSuccess), for: driver)
    }

    /// Counts a login against the throttle. Returns false if the login is throttled.
    package func admit(_ attempt: LoginAttempt, isCorrect: Bool) -> Bool {
        driver.admit(attempt, isCorrect: isCorrect)
    }

    /// Has no effect while another snapshot is being written.
    package func orderSnapshot() {
        driver.enter { core, effects, _ in core.orderSnapshot(into: &effects) }
    }

    /// Replaces a standalone server's tree. Returns false if another restore is in progress.
    package func restore(_ tree: TreeBox) -> Bool {
        driver.enter { core, effects, now in
            guard let tree = tree.take() else { return false }
            return core.restore(tree, at: now, into: &effects)
        }
    }

    /// Sets the one observer of the tree, or removes it.
    package func observeChanges(_ observer: (any TreeObserver)?) {
        driver.treeObserver.withLock { $0 = observer }
        driver.enter { core, _, _ in core.observedChanges = observer.map { _ in ObservedChanges() }
        }
    }

    /// Renews the observer's budget of reported changes. Returns the number of transactions that
    /// were not reported because the previous budget was used up.
    package func renewObservedChanges() -> Int {
        driver.enter { core, _, _ in core.observedChanges?.renew() ?? 0 }
    }
}
