import AviaryConfiguration
package import AviaryWire
package import NIOCore
import NIOPosix
import Synchronization

/// The status of this or another member, for diagnosis.
extension Monitor {
    /// The timeout for collecting the status. `conf` and `dirs` list directories, which blocks
    /// indefinitely on a hung disk.
    private static let diskTimeout = TimeAmount.seconds(1)

    /// Requests another member's status, with a timeout of three seconds.
    package func status(
        of member: ServerID, loadSeconds: Int? = nil, on loop: any EventLoop
    ) -> EventLoopFuture<MemberStatus> {
        let linkLoop = driver.mainLoop
        return linkLoop.flatSubmit {
            self.driver.links.value?.status(of: member, loadSeconds: loadSeconds)
                ?? linkLoop.makeSucceededFuture(.rejected("it is no longer a member"))
        }.hop(to: loop)
    }

    /// This server's responses by four letter word, ignoring the whitelist; on a hung disk only
    /// `srvr` is included. Concurrent calls share one result, so they occupy one thread at most.
    package func ownStatus(on loop: any EventLoop) -> EventLoopFuture<[String: String]> {
        let collected = pendingStatus.withLock { pending in
            let collected = pending ?? collectStatus(on: loop)
            pending = collected
            return collected
        }
        return collected.hop(to: loop).map { $0 ?? self.answers(to: ["srvr"]) }
    }

    /// - Returns: nil after the timeout.
    private func collectStatus(on loop: any EventLoop) -> EventLoopFuture<[String: String]?> {
        let status = loop.makePromise(of: [String: String]?.self)
        let timeout = loop.scheduleTask(in: Self.diskTimeout) {}
        timeout.futureResult.whenComplete { _ in status.succeed(nil) }
        loop.flatSubmit {
            NIOThreadPool.singleton.runIfActive(eventLoop: loop) {
                self.answers(to: MemberStatus.allWords)
            }
        }.whenComplete { result in
            self.pendingStatus.withLock { $0 = nil }
            status.succeed(try? result.get())
            timeout.cancel()
        }
        return status.futureResult
    }

    private func answers(to words: [String]) -> [String: String] {
        let all = FourLetterWords(whitelist: .all, self)
        return words.reduce(into: [:]) {
            $0[$1] = all.answer(to: $1, mask: nil, port: settings.clientPort, isDiagnosis: true)
        }
    }
}
