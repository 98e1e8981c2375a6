import AviaryConfiguration
import AviaryCore
import AviaryDigests
import AviarySystem
import AviaryText
import AviaryWire

extension Authentication {
    /// Reads the files that the configuration names.
    ///
    /// - Parameters:
    ///   - certificates: whether clients can present certificates.
    ///   - membersUseJAAS: whether the JAAS file may contain only sections for quorum members.
    ///   - kerberos: begins a Kerberos login; nil if Kerberos is disabled.
    ///   - warn: receives warnings for the operator.
    init(
        _ security: SecurityConfiguration, certificates: Bool = false,
        membersUseJAAS: Bool = false, kerberos: (@Sendable () -> any KerberosExchange)? = nil,
        warn: (String) -> Void
    ) throws(ConfigurationError) {
        let algorithm = security.digestAlgorithm
        let digest = Digest(superDigest: security.superDigest.map { ByteString($0.exposed) }) {
            bytes in
            Base64.encode(algorithm.hash(bytes))
        }
        let names = (security.ensembleAuthName ?? "").split(separator: ",")
            .map { String($0).trimmed }
        var sasl = try SASLPolicy(security, isNeeded: !membersUseJAAS, warn: warn)
        sasl.beginKerberos = kerberos
        self.init(
            digest: security.digestEnabled ? digest : nil,
            sasl: sasl,
            x509: X509Policy(
                superUser: security.x509SuperUser.map { ByteString($0) },
                isInACLs: certificates || security.providers.contains(.x509)),
            ensembleNames: security.providers.contains(.ensemble)
                ? names.map { ByteString($0) } : nil)
    }
}

extension SASLPolicy {
    fileprivate init(
        _ security: SecurityConfiguration, isNeeded: Bool, warn: (String) -> Void
    ) throws(ConfigurationError) {
        self.init()
        var passwords: [ByteString: ByteString] = [:]
        if let file = security.jaasFile {
            let text = try Self.read(file)
            let section = security.jaasSection
            // Many JAAS files have only a client section. Apache's server then starts without SASL.
            let hasSection = try SASLUsers.has(section: section, jaas: text, file: file)
            if hasSection || security.needsJAASSection {
                passwords = try SASLUsers.parse(
                    jaas: text, section: section, file: file,
                    properties: security.javaProperties.exposed)
            } else if isNeeded {
                warn("\(file) has no section \(section), so that clients cannot log in by SASL")
            }
        }
        if let file = security.saslUsersFile {
            let own = try SASLUsers.parse(lines: try Self.read(file), file: file, warn: warn)
            passwords.merge(own) { _, own in own }
        }
        if let password = security.saslSuperPassword, !passwords.isEmpty {
            passwords["super"] = ByteString(password.exposed)
        }
        if !passwords.isEmpty {
            let passwords = passwords
            begin = { DigestMD5(passwords: passwords, nonce: Self.makeNonce()) }
        }
        isInACLs = security.providers.contains(.sasl)
        superUsers = security.superUsers.map { ByteString($0) }
        anyUser = security.letAnySaslUserDoX.map { ByteString($0) }
        keepsRefused = security.allowSaslFailedClients
    }

    static func read(_ file: String, mayBeLatin1: Bool = false) throws(ConfigurationError) -> String
    {
        do throws(TextFileError) {
            return try readTextFile(file, mayBeLatin1: mayBeLatin1)
        } catch {
            throw ConfigurationError(
                file: file, line: nil, reason: error.reason, isDenied: error.isDenied)
        }
    }

    static func makeNonce() -> [UInt8] {
        // Each random number costs a system call, so all of its bytes are used.
        let words = (0..<4).map { _ in UInt64.random(in: 0...UInt64.max) }
        let nonceBytes = 30
        let random = (0..<nonceBytes).map {
            UInt8(truncatingIfNeeded: words[$0 / 8] >> ($0 % 8 * 8))
        }
        return Base64.encode(random).bytes
    }
}
