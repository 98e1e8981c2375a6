import AviaryStorage
import AviarySystem
package import AviaryTLS
package import Logging

extension TLSContext {
    /// Loads one side's TLS files. Any error aborts startup.
    package convenience init(
        _ configuration: ServerConfiguration, _ side: TLSSide, as roles: Set<TLSRole>,
        _ logger: Logger, adjust: (inout TLSSettings) -> Void = { _ in }
    ) throws(LaunchError) {
        let key = "\(side.prefix)keyStore.location"
        if configuration.encryption[side].keyStore.location == nil {
            let use =
                switch side {
                case .clients:
                    "secureClientPort, a secure port in a server line, or client.portUnification"
                case .members:
                    "sslQuorum, portUnification, admin.forceHttps or admin.portUnification"
                case .metrics: "metricsProvider.httpsPort"
                }
            throw LaunchError(
                message:
                    "\(use) asks for TLS, and \(key) is not set; name a file with this server's "
                    + "certificate and private key, or make both with: aviary init --help",
                exitCode: 2)
        }
        do throws(ConfigurationError) {
            var settings = try configuration.tlsSettings(side, exists: Files.exists)
            let record: StateFile = side == .clients ? .revokedClients : .revokedMembers
            settings.revocationRecordFile = "\(configuration.dataDir)/\(record.name)"
            adjust(&settings)
            do throws(TLSFileError) {
                try self.init(settings, as: roles)
            } catch {
                throw ConfigurationError(
                    file: configuration.file ?? "zoo.cfg", line: nil,
                    reason: "the \(side.prefix) keys: \(error)", isDenied: error.isDenied)
            }
        } catch {
            throw LaunchError(error)
        }
        for notice in notices { logger.warning("\(notice)") }
    }
}
