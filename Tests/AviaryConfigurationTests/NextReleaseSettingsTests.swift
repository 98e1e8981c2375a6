import TestSupport
import Testing

@testable import AviaryConfiguration
@testable import AviarySystem

/// What ZooKeeper 3.10 adds to `zoo.cfg`.
@Suite(.unit)
struct NextReleaseSettingsTests {
    /// Member 1, with these client addresses in its line.
    private func member(
        _ clients: String, _ lines: String..., dynamicFile: String = "zoo.cfg.dynamic"
    )
        throws -> (configuration: ServerConfiguration, warnings: [ConfigurationWarning])
    {
        let files = [
            "/data/myid": "1",
            dynamicFile: "server.1=a:1:2;\(clients)\nserver.2=b:1:2\nserver.3=c:1:2",
        ]
        let basics = [
            "dataDir=/data", "initLimit=5", "syncLimit=2", "dynamicConfigFile=\(dynamicFile)",
        ]
        return try ZooCfg.parse((basics + lines).joined(separator: "\n"), file: "zoo.cfg") {
            path throws(TextFileError) in
            guard let text = files[path] else { return try noFiles(path) }
            return text
        }
    }

    @Test func `a member's line sets its secure port, with or without a plaintext one`() throws {
        let both = try member("2181;10.0.0.1:2281").configuration
        #expect(both.clientPort == 2181)
        #expect(both.encryption.secureClientPort == 2281)
        #expect(both.encryption.secureClientPortAddress == "10.0.0.1")
        let secure = try member(";2281", "secureClientPortAddress=127.0.0.1").configuration
        #expect(secure.clientPort == -1)
        #expect(secure.encryption.secureClientPortAddress == "127.0.0.1")
    }

    @Test(arguments: [
        "secureClientPort=2282", "secureClientPort=2281\nsecureClientPortAddress=10.0.0.2",
    ])
    func `a secure address that contradicts the line is refused`(lines: String) {
        let error = #expect(throws: ConfigurationError.self) { try member(";10.0.0.1:2281", lines) }
        #expect(error?.reason.contains("contradicts") == true)
    }

    @Test func `a committed secure port does not keep a member without keys from starting`() throws
    {
        let (configuration, warnings) = try member(
            "2181;2281", dynamicFile: "zoo.cfg.dynamic.100000005")
        #expect(configuration.encryption.secureClientPort == -1)
        #expect(warnings.map(\.key) == ["ssl.keyStore.location"])
    }

    @Test(arguments: [
        ("2", "2"), ("0x10", "16"), ("30m", "30m"), ("120M", "2"), ("90s", "90s"),
        ("1500MS", "1500ms"),
        ("12h", "12"), ("1d", "24"), ("0m", "0"), ("-5s", "0"),
    ])
    func `a purge interval takes a unit, by default hours`(written: String, shown: String) throws {
        let configuration = try parse("autopurge.purgeInterval=\(written)").configuration
        let setting = ConfigurationKey.named("autopurge.purgeInterval")?.setting
        #expect(setting?.text(in: configuration) == shown)
    }

    @Test(arguments: ["m", "1.5h", "30 m", "30min", "1h30m", "99999999999d"])
    func `a malformed or overflowing purge interval is refused`(written: String) {
        #expect(throws: ConfigurationError.self) { try parse("autopurge.purgeInterval=\(written)") }
    }

    @Test func `an HTTPS port for metrics closes the default HTTP port`() throws {
        #expect(try parse("metricsProvider.httpsPort=7443").configuration.admin.metricsPort == -1)
        #expect(try parse().configuration.admin.metricsPort == 7000)
    }
}
