import AviaryConfiguration
package import AviaryCore
package import AviaryLoad
import AviaryWire
import Logging
package import NIOCore

/// Reports the load, and moves it.
extension Monitor {
    /// This server's report. Pass it through `redacted` before showing it.
    package func load(seconds: Int, on loop: any EventLoop) -> EventLoopFuture<LoadReport> {
        let promise = loop.makePromise(of: LoadReport.self)
        loadRecorder.report(seconds: seconds) { promise.succeed($0) }
        return promise.futureResult
    }

    /// A report as the caller may see it. Takes the lock once for each path.
    package func redacted(_ report: LoadReport, for caller: Caller) -> LoadReport {
        if permits(.seePrivate, by: caller) { return report }
        let reader =
            permits(.browse, by: caller) ? read { $0.reader(with: caller.identities) } : nil
        var report = report
        report.redact { path in
            if settings.admin.exposesPaths { return path }
            guard let reader else { return "/" }
            let bytes = Array(path.utf8)
            return String(
                decoding: read { reader.discoverablePrefix(of: bytes, in: $0.tree) }, as: UTF8.self)
        }
        return report
    }

    /// Answers another member's request for the load, and closes the connection. Unless members
    /// authenticate each other, the requester could be anyone, and sees only what anyone may.
    func sendLoad(seconds: Int, toMember channel: any Channel, isWhitelisted: Bool) {
        let keys = settings.encryption
        let hasCertificate =
            keys.sslQuorum && !keys.portUnification && keys.members.clientAuth == "need"
        let isTrusted = hasCertificate || keys.memberSASL.serverRequires
        let stranger = Caller(remote: RemoteAddress(channel.remoteAddress), identities: [])
        loadRecorder.report(seconds: seconds, for: channel) { [self] report in
            var answers: [String: String] = [:]
            if isWhitelisted {
                answers[LoadQuery.word] = jsonLine(
                    isTrusted ? report : redacted(report, for: stranger))
            }
            let reply = StatusRequest.reply(answers)
            driver.execute(on: channel.eventLoop) {
                channel.writeAndFlush(reply).whenComplete { _ in channel.close(promise: nil) }
            }
        }
    }

    /// - Returns: the number of connections closed.
    package func shed(_ order: Shedding, by caller: Caller) -> Int {
        let count = driver.enter { core, effects, _ in
            core.shed(order, seed: .random(in: 1...UInt64.max), into: &effects)
        }
        driver.logger.notice(
            "an administrator has shed connections", metadata: ["count": "\(count)"])
        audit(.shed, of: order.session ?? .none, by: caller, isSuccess: true)
        return count
    }
}
