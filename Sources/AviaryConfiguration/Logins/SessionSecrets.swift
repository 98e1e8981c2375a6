package import AviaryCore
import AviaryDigests
import AviarySystem
import AviaryTLS
import AviaryText
import AviaryWire

/// The secrets from which a server derives session passwords.
package struct SessionSecrets: Sendable {
    /// 128 bits in hexadecimal. Any client can test guesses offline, against its own session's password.
    private static let minimumLength = 32
    private static let fingerprintByteCount = 8

    private let step: SessionPasswords.Step
    private let secret: Secret<[UInt8]>
    private let other: Secret<[UInt8]>?

    /// Reads the files; nil if the configuration names none.
    package init?(_ configuration: ServerConfiguration) throws(ConfigurationError) {
        let keys = configuration.security.sessionSecret
        guard let file = keys.file, let step = keys.step else { return nil }

        self.step = step
        secret = try Self.read(file, named: SessionSecretKeys.fileKey, in: configuration)
        other = try keys.otherFile.map { file throws(ConfigurationError) in
            try Self.read(file, named: SessionSecretKeys.otherFileKey, in: configuration)
        }
    }

    package var passwords: SessionPasswords {
        SessionPasswords(
            step, keyed: Self.derivation(with: secret), other: other.map(Self.derivation))
    }

    /// The lines of `conf`, with which `aviary doctor` compares the members' secrets.
    package var text: String {
        "\(SessionSecretKeys.stepKey)=\(step.rawValue)\n"
            + "sessionSecret.fingerprint=\(Self.fingerprint(of: secret))\n"
            + (other.map { "sessionSecret.otherFingerprint=\(Self.fingerprint(of: $0))\n" } ?? "")
    }

    /// The keys whose files hold another secret than in `earlier`.
    package func keys(changedSince earlier: SessionSecrets) -> [String] {
        (secret == earlier.secret ? [] : [SessionSecretKeys.fileKey])
            + (other == earlier.other ? [] : [SessionSecretKeys.otherFileKey])
    }

    /// The start of the HMAC-SHA-256 of the id's eight bytes. Members of all releases must agree on it.
    private static func derivation(with secret: Secret<[UInt8]>) -> SessionPasswords.Derivation {
        { id in
            let message = stride(from: 56, through: 0, by: -8).map {
                UInt8(truncatingIfNeeded: id.rawValue >> $0)
            }
            let code = HashFunction.sha256.hmac(of: message, key: secret.exposed)
            return Array(code.prefix(SessionPasswords.byteCount))
        }
    }

    /// The message is longer than an id, so a fingerprint is no part of any password.
    private static func fingerprint(of secret: Secret<[UInt8]>) -> ByteString {
        let code = HashFunction.sha256.hmac(of: Array("fingerprint".utf8), key: secret.exposed)
        return Hexadecimal.encode(code.prefix(fingerprintByteCount))
    }

    private static func read(
        _ name: String, named key: String, in configuration: ServerConfiguration
    ) throws(ConfigurationError) -> Secret<[UInt8]> {
        let path = name.located(beside: configuration.file, exists: Files.exists)
        let secret = try read(path, named: key)

        // A relative path has two places, and the wrong secret would turn clients away.
        if let beside = name.placed(beside: configuration.file), Files.exists(beside),
            try read(beside, named: key) != secret
        {
            throw ConfigurationError(
                file: beside, line: nil,
                reason:
                    "differs from \(name) in the working directory; write an absolute path in \(key)"
            )
        }
        return secret
    }

    private static func read(_ path: String, named key: String) throws(ConfigurationError)
        -> Secret<[UInt8]>
    {
        // A new secret would start this member, which would then turn the others' clients away.
        let advice =
            "\(key) needs a copy of the other members' secret, or for the first of them the output "
            + "of: openssl rand -hex 32"

        let text: String
        do throws(TextFileError) {
            text = try readTextFile(path)
        } catch {
            throw ConfigurationError(
                file: path, line: nil,
                reason: error.isDenied
                    ? "\(error.reason); the server's user must be able to read \(key)"
                    : "\(error.reason); \(advice)", isDenied: error.isDenied)
        }

        // Editors and copies change line endings, which must not make the members' secrets differ.
        let secret = text.filter { !$0.isWhitespace }
        if secret.contains("\0") {
            throw ConfigurationError(file: path, line: nil, reason: "is not UTF-8 text; \(advice)")
        }
        guard secret.count >= minimumLength else {
            throw ConfigurationError(
                file: path, line: nil,
                reason: "has fewer than \(minimumLength) characters; \(advice)")
        }
        return Secret(Array(secret.utf8))
    }
}
