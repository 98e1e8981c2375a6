import Logging
import NIOCore
import Synchronization

extension ZooKeeper {
    /// Ends the session once nothing relies on its nodes any more.
    ///
    /// It refuses new lock holders, leaders and members, cancels their bodies and their waits, and closes
    /// the session when those have ended. Without a connection, the client tries each server once more,
    /// and then fails requests with `.closed`. If a body is still running after one session timeout, the client logs it and
    /// drops the connection, so its nodes stay until the session expires.
    ///
    /// A body that ends its own session calls ``close()`` instead, since this would wait for it.
    public func shutdown() async {
        driver.beginShutdown()
        await driver.untilEnded()
    }

    /// Runs `body`, and begins a ``shutdown()`` if the task is cancelled. The session stays open for
    /// `body`, but its cleanup no longer waits for a server that is unreachable.
    ///
    /// - Throws: the error of `body`, or `.closed` if a shutdown has already begun.
    public func withShutdownOnCancellation<Result>(_ body: () async throws -> Result) async throws
        -> Result
    {
        let user = try users.enter("the session's body") {}
        defer { users.leave(user) }
        return try await withTaskCancellationHandler {
            try await body()
        } onCancel: {
            driver.beginShutdown()
        }
    }

    package var users: SessionUsers { driver.users }

    /// Whether the ensemble may still have this session, although the client has ended it.
    package var isAbandoned: Bool {
        driver.state.withLock {
            $0.session.ending != nil && $0.session.isKnownToQuorum && !$0.session.isEndConfirmed
        }
    }
}

extension Driver {
    func beginShutdown() {
        guard users.refuseMore() else { return }
        if users.names.isEmpty { return close() }
        // A cancellation handler must not resume or cancel other tasks, so the event loop does.
        loop.execute { [self] in
            let timeout = enter { session in
                session.beginDraining(at: .now())
                return session.negotiatedTimeout
            }
            let limit = loop.scheduleTask(in: timeout) { self.abandon() }
            users.stopAll {
                limit.cancel()
                self.close()
            }
        }
    }

    private func abandon() {
        logger.error(
            "a body has ignored its cancellation for a session timeout; leaving the session to expire",
            metadata: ["running": "\(users.names.joined(separator: ", "))"])
        isClosing.store(true, ordering: .releasing)
        enter { $0.abandon() }
    }
}
