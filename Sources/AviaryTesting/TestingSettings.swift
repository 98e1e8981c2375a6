import AviaryConfiguration
import AviaryServer

/// Builds a testing server's configuration by generating and parsing a `zoo.cfg`.
enum TestingSettings {
    /// Defaults for tests: short ticks to allow short sessions, small files, and no limits that a
    /// test could hit by accident.
    private static let defaults = [
        "tickTime": "100", "minSessionTimeout": "200", "maxSessionTimeout": "600000",
        "initLimit": "100", "syncLimit": "50", "maxClientCnxns": "0", "preAllocSize": "64",
        "extendedTypesEnabled": "true", "4lw.commands.whitelist": "*",
        "znode.container.checkIntervalMs": "500", "admin.enableServer": "false",
        // The members share a process with the tests, which may keep all processors busy.
        "leaderTimeout": "2000",
        // Several, as on a production machine, and the same number wherever the tests run.
        "clientEventLoops": "2",
    ]

    /// - Parameters:
    ///   - settings: the test's overrides of the defaults.
    ///   - members: the `server.N` lines; empty for a standalone server.
    static func configuration(
        directory: String, port: Int, number: Int, members: [String],
        _ settings: [String: String]
    ) throws(TestingError) -> ServerConfiguration {
        var all = defaults.merging(settings) { _, given in given }
        // Use quorum mode even if the ensemble has only one member.
        if !members.isEmpty { all["standaloneEnabled"] = "false" }
        all["dataDir"] = directory
        all["clientPort"] = "\(port)"
        all["clientPortAddress"] = "127.0.0.1"
        let lines = all.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" } + members
        do throws(ConfigurationError) {
            let text = lines.joined(separator: "\n") + "\n"
            return try ZooCfg.parse(text, file: "settings", readFile: { _ in "\(number)" })
                .0
        } catch {
            throw TestingError("the settings cannot be used: \(error.description)")
        }
    }
}
