import AviaryConfiguration
import AviaryServer
import Logging

/// Reads the configuration again, on SIGHUP.
struct Reloader: Sendable {
    let source: ConfigurationSource
    /// The level of `--log-level`, which applies unless the file sets one.
    let defaultLevel: Logger.Level
    let level: SharedLogLevel

    func applyLogLevel(of configuration: ServerConfiguration) {
        level.value = Logger.Level(rawValue: configuration.minimumLogLevel) ?? defaultLevel
    }

    func reload(_ server: Server, _ logger: Logger) async {
        // The operator is waiting for the result, whatever the log level is.
        var logger = logger
        logger.logLevel = .notice
        guard source.zooCfg != nil else {
            return logger.notice(
                "SIGHUP: nothing to reload, since the server was started without a zoo.cfg")
        }
        do throws(ConfigurationError) {
            let (configuration, warnings) = try source.read()
            for warning in warnings { logger.log(warning) }
            applyLogLevel(of: configuration)
            let ignored = await server.reload(configuration)
            logger.notice(
                "SIGHUP: reloaded the tenants, the feed's grants and the log level",
                metadata: ["level": "\(level.value)"])
            if ignored.isEmpty { return }
            logger.warning(
                "SIGHUP: other keys have changed, and are not applied until a restart",
                metadata: ["keys": "\(ignored.joined(separator: ","))"])
        } catch {
            logger.error(
                "SIGHUP: the configuration is invalid, so nothing was changed",
                metadata: ["reason": "\(error.description)"])
        }
    }
}
