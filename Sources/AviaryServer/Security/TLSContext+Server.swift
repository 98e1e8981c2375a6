import AviaryTLS
import Glibc
import Logging
import NIOCore
import NIOPosix

extension TLSContext {
    /// Reads the files of one side's keys; whatever is wrong with them ends the start.
    convenience init(
        _ configuration: ServerConfiguration, _ side: TLSSide, as roles: Set<TLSRole>,
        _ logger: Logger, adjust: (inout TLSSettings) -> Void = { _ in }
    ) throws(LaunchError) {
        let key = "\(side.prefix)keyStore.location"
        if configuration.encryption[side].keyStoreLocation == nil {
            let use =
                side == .clients
                ? "secureClientPort or client.portUnification"
                : "sslQuorum, portUnification, admin.forceHttps or admin.portUnification"
            throw LaunchError(
                message:
                    "\(use) asks for TLS, and \(key) is not set; name a file with this server's "
                    + "certificate and private key, or make both with: aviary init --help",
                exitCode: 2)
        }
        do throws(ConfigurationError) {
            var settings = try configuration.tlsSettings(side) { unsafe access($0, F_OK) == 0 }
            adjust(&settings)
            do throws(TLSFileError) {
                try self.init(settings, as: roles)
            } catch {
                throw ConfigurationError(
                    file: configuration.file ?? "zoo.cfg", line: nil,
                    reason: "the \(side.prefix) keys: \(error)")
            }
        } catch {
            throw LaunchError(message: error.description, exitCode: 2)
        }
        for notice in notices { logger.warning("\(notice)") }
    }

    private static let refreshInterval = TimeAmount.seconds(10)

    /// Reads files that change again, and warns before a certificate expires.
    func lookAfter(
        _ checks: CertificateChecks, trial: HandshakeTrial? = nil, on loop: any EventLoop,
        _ logger: Logger
    ) {
        for finding in checks.findings(of: self) where finding.weight == .wrong && finding != expiry
        {
            logger.warning("\(finding.text)")
        }
        let interval = Self.refreshInterval
        loop.scheduleRepeatedTask(initialDelay: interval, delay: interval) { _ in
            // Opening a store takes thousands of rounds of hashing.
            NIOThreadPool.singleton.submit { state in
                guard case .active = state else { return }
                do throws(TLSFileError) {
                    let isNew = try self.refresh { next throws(TLSFileError) in
                        try checks.checkReload(from: self, to: next)
                        try trial?.checkReload(from: self, to: next)
                    }
                    guard isNew else { return }
                    logger.notice("changed certificates are in use", metadata: self.metadata)
                    for notice in self.notices { logger.warning("\(notice)") }
                } catch {
                    logger.error(
                        "changed certificates cannot be used, so the old ones stay",
                        metadata: ["error": "\(error)"])
                }
            }
        }
        loop.scheduleRepeatedTask(initialDelay: .zero, delay: .hours(24)) { _ in
            guard let expiry = self.expiry else { return }
            logger.warning("\(expiry.text)")
        }
    }

    private var metadata: Logger.Metadata {
        guard let certificate else { return [:] }
        return ["certificate": "\(certificate.name)", "ends": "\(certificate.lastDay)"]
    }
}
