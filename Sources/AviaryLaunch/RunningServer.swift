import AviaryServer
import AviarySystem
import Logging
import Synchronization
import UnixSignals

/// Gives signal handlers and a pod's agent access to the server once it has started.
package final class RunningServer: Sendable {
    private let server = Mutex<Server?>(nil)
    private let reloads = AsyncStream.makeStream(
        of: (cause: String, done: Server.ReloadCompletion).self)

    private let stopCount = Mutex(0)

    /// The first begins the drain, and the second ends it.
    var stopRequests: Int { stopCount.withLock { $0 } }

    func countStopRequest() { stopCount.withLock { $0 += 1 } }

    func set(_ server: Server?) {
        self.server.withLock { $0 = server }
        server?.onReloadRequest { [requests = reloads.continuation] in
            requests.yield(("aviary reload", $0))
        }
    }

    /// Carries out one reload at a time, beginning with those that were requested during startup.
    func reloadOnRequest(_ reloader: Reloader, _ logger: Logger) async {
        for await (cause, done) in reloads.stream {
            guard let server = server.withLock({ $0 }) else { continue }
            done(await reloader.reload(server, cause: cause, logger))
        }
    }

    package func expectMembers(at hosts: [String]) {
        server.withLock { $0 }?.expectMembers(at: hosts)
    }

    package func setMemberFallback(password: String?) {
        server.withLock { $0 }?.setMemberFallback(password: password)
    }

    package func replaceMemberPasswords(user: String, accepted: [String: String]) -> Bool {
        guard let server = server.withLock({ $0 }) else { return false }
        server.replaceMemberPasswords(user: user, accepted: accepted)
        return true
    }

    /// Reloads the configuration on SIGHUP, dumps the server's state on SIGQUIT, and ignores the other
    /// signals. Runbooks send SIGQUIT to inspect a server, because a JVM then prints a thread dump and
    /// keeps running.
    func answer(_ signals: UnixSignalsSequence, _ logger: Logger) async {
        for await signal in signals {
            if signal == .sighup {
                reloads.continuation.yield(("SIGHUP", { _ in }))
                continue
            }
            guard signal == .sigquit else {
                logger.info("ignoring a signal", metadata: ["signal": "\(signal)"])
                continue
            }
            let report = server.withLock { $0 }?.report
            logger.notice("SIGQUIT: dumping the server's state and continuing")
            writeToStandardError(report ?? "the server is not running yet\n")
        }
    }
}
