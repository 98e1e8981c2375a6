import AviaryConfiguration
import AviaryServer
import Logging

/// Reads the configuration again, on SIGHUP or for `aviary reload`.
struct Reloader: Sendable {
    let source: ConfigurationSource
    /// The level of `--log-level`, which applies unless the file sets one.
    let defaultLevel: Logger.Level
    let level: SharedLogLevel

    func applyLogLevel(of configuration: ServerConfiguration) {
        level.value = Logger.Level(rawValue: configuration.minimumLogLevel) ?? defaultLevel
    }

    /// - Parameter cause: begins each line in the log.
    func reload(_ server: Server, cause: String, _ logger: Logger) async -> WordReply {
        // The operator is waiting for the result, whatever the log level is.
        var logger = logger
        logger.logLevel = .notice
        guard source.zooCfg != nil else {
            let reason = "nothing to reload, since the server was started without a zoo.cfg"
            logger.notice("\(cause): \(reason)")
            return WordReply(error: reason)
        }
        do throws(ConfigurationError) {
            let (configuration, fileWarnings) = try source.read()
            let secrets = checkSecrets(of: server, in: configuration)
            let warnings = fileWarnings + secrets.warnings
            for warning in warnings { logger.log(warning) }
            applyLogLevel(of: configuration)
            let result = await server.reload(configuration)
            let ignored = Set(result.restartKeys + secrets.changedKeys).sorted()
            logger.notice(
                "\(cause): reloaded the tenants, the feed's grants and the log level, as well as administrators, admin.nodeAccess, acl.inherit, enforceQuota and blockedIdentities",
                metadata: [
                    "level": "\(level.value)",
                    "administrators": "\(configuration.administratorCount)",
                    "nodeAccess": "\(configuration.admin.nodeAccess?.rawValue ?? "unset")",
                ])
            if !ignored.isEmpty {
                logger.warning(
                    "\(cause): other keys have changed, and are not applied until a restart",
                    metadata: ["keys": "\(ignored.joined(separator: ","))"])
            }
            var reply = WordReply()
            reply.isChanged = result.isChanged
            reply.restartKeys = ignored
            reply.warnings = warnings.filter { !$0.isNote }.map { "\($0.key) \($0.message)" }
            return reply
        } catch {
            let result = "the configuration is invalid, so nothing was changed"
            logger.error("\(cause): \(result)", metadata: ["reason": "\(error.description)"])
            return WordReply(error: "\(result): \(error.description)")
        }
    }

    /// An unusable secret is only a warning: it must not keep a reload from removing an administrator.
    private func checkSecrets(of server: Server, in configuration: ServerConfiguration)
        -> (changedKeys: [String], warnings: [ConfigurationWarning])
    {
        do {
            return (try server.changedSecretKeys(in: configuration), [])
        } catch {
            let warning = ConfigurationWarning(
                adviceOn: "sessionSecret", in: error.file,
                "has a file that would stop the next start: \(error.description)")
            return ([], [warning])
        }
    }
}
