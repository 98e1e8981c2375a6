import AviaryConfiguration
package import AviaryCore
package import AviaryLoad
package import AviaryWire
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

    /// A report as a reader with these identities may see it. Takes the lock once for each path.
    package func redacted(_ report: LoadReport, for identities: [Identity]) -> LoadReport {
        if currentSettings.privileges.includesAdministrator(identities) { return report }
        let reader = read {
            $0.missingSchemes(of: identities).isEmpty ? $0.reader(with: identities) : nil
        }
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
        loadRecorder.report(seconds: seconds, for: channel) { [self] report in
            var answers: [String: String] = [:]
            if isWhitelisted {
                answers[LoadQuery.word] = jsonLine(isTrusted ? report : redacted(report, for: []))
            }
            let reply = StatusRequest.reply(answers)
            driver.execute(on: channel.eventLoop) {
                channel.writeAndFlush(reply).whenComplete { _ in channel.close(promise: nil) }
            }
        }
    }

    /// - Returns: the number of connections closed.
    package func shed(_ order: Shedding) -> Int {
        let count = driver.enter { core, effects, _ in
            order.apply(to: &core, seed: .random(in: 1...UInt64.max), into: &effects)
        }
        driver.logger.notice(
            "an administrator has shed connections", metadata: ["count": "\(count)"])
        return count
    }
}
