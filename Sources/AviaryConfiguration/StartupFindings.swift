/// What the start-up check has found in a configuration's files.
package struct StartupFindings {
    /// A server would stop at the first of these.
    package var failures: [LaunchError] = []
    package var warnings: [ConfigurationWarning] = []

    package init() {}

    package mutating func advise(
        on key: String, of configuration: ServerConfiguration, _ message: String
    ) {
        warnings.append(.init(adviceOn: key, in: configuration.file ?? "default settings", message))
    }
}
