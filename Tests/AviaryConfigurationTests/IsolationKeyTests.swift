import AviaryWire
import Foundation
import TestSupport
import Testing

@testable import AviaryConfiguration
@testable import AviaryCore

@Suite(.unit)
struct IsolationKeyTests {
    private static let secret = "0123456789abcdef0123456789abcdef"

    private static func secrets(_ text: String?) throws -> SessionSecrets? {
        let directory = try TemporaryDirectory()
        let file = "\(directory.path)/secret"
        try text?.write(toFile: file, atomically: false, encoding: .utf8)
        let configuration = try parse("sessionSecret.file=\(file)", "sessionSecret.step=require")
            .configuration
        defer { withExtendedLifetime(directory) {} }
        return try SessionSecrets(configuration)
    }

    @Test(arguments: [
        ("/jobs, /app,", "/app,/jobs"), ("/app/a,/app,/app,/apple", "/app,/apple"), ("/app,/", "/"),
        ("/my app", "/my app"),
    ])
    func `paths that inherit alike are listed alike`(value: String, text: String) throws {
        let (configuration, warnings) = try parse("acl.inherit=\(value)")
        #expect(configuration.core.aclInheritance.text == text && warnings.isEmpty)
    }

    @Test(arguments: [
        ("acl.inherit=", "has no value"), ("acl.inherit=,", "not a list"),
        ("acl.inherit=app", "not a list"), ("acl.inherit=/app/", "not a list"),
        ("acl.inherit=true", "not a list"), ("acl.inherit=/app /jobs", "not a list"),
        ("acl.inherit=/app/*", "not a list"), ("acl.inherit=/app:/jobs", "not a list"),
        ("acl.inherit=/app;/jobs", "not a list"), ("acl.inherit=/app # ours", "not a list"),
        ("sessionSecret.file=/s", "sessionSecret.file=/s needs sessionSecret.step"),
        ("sessionSecret.step=require", "needs sessionSecret.file"),
        ("sessionSecret.otherFile=/s", "needs sessionSecret.file"),
        ("sessionSecret.file=/s\nsessionSecret.step=required", "accept, issue, require"),
    ])
    func `keys that would protect nothing are refused`(lines: String, message: String) throws {
        let error = try #require(throws: ConfigurationError.self) { try parse(lines) }
        #expect(error.description.contains(message), "\(error)")
    }

    @Test func `a reload applies acl.inherit, and only names the secret's keys`() throws {
        var running = try parse(
            "acl.inherit=/a", "sessionSecret.file=/s", "sessionSecret.step=accept"
        ).configuration
        let expected = try parse(
            "acl.inherit=/b", "sessionSecret.file=/s", "sessionSecret.step=accept"
        ).configuration
        let edited = try parse(
            "acl.inherit=/b", "sessionSecret.file=/t", "sessionSecret.step=issue"
        ).configuration

        #expect(
            running.reload(from: edited).restartKeys == [
                "sessionSecret.file", "sessionSecret.step",
            ])
        #expect(running == expected)
    }

    /// From `printf '\\1\\200\\0\\0\\0\\0\\0\\52' | openssl dgst -sha256 -hmac SECRET`.
    @Test(arguments: [secret, secret + "\n", "\u{FEFF} 0123456789abcdef\r\n0123456789abcdef\r\n"])
    func `the password is the same HMAC however the file was saved`(text: String) throws {
        let secrets = try #require(try Self.secrets(text))
        let password = secrets.passwords.password(of: SessionID(0x0180_0000_0000_002a))
        #expect(Hexadecimal.encode(password) == "4dba21b0450e928276e53bd7f5127949")
        #expect(!secrets.text.contains(Self.secret.prefix(8)))
    }

    @Test(
        arguments: [
            (nil, "cannot be opened"), ("", "fewer than 32"),
            (secret.map { "\($0)\0" }.joined(), "not UTF-8"),
            (secret.dropFirst() + "\n", "fewer than 32"),
        ] as [(String?, String)])
    func `a missing or short secret is an error that names its key`(text: String?, message: String)
        throws
    {
        let error = try #require(throws: ConfigurationError.self) { try Self.secrets(text) }
        #expect(
            error.description.contains(message) && error.description.contains("sessionSecret.file"))
        #expect(!error.description.contains("123456789"))
    }
}
