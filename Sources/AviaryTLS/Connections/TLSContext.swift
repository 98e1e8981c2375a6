import AviaryWire
import CCertificates
import NIOCore
import NIOSSL
import Synchronization

/// The keys and certificates of one TLS endpoint. `refresh` reloads changed files; established
/// connections stay open unless their certificate is revoked.
package final class TLSContext: Sendable {
    private struct Material {
        let contexts: [TLSRole: NIOSSLContext]
        let keys: [TLSRole: KeyEntry]
        /// By this endpoint's own role.
        let verifiers: [TLSRole: CertificateVerifier]
        let notices: [String]
        let revocations: RevocationList?
        let loaded: LoadedCertificates
        /// The files' metadata when they were read.
        let stamps: [FileStamp?]
        /// Why the latest reload failed.
        var reloadFailure: TLSFileError?
    }

    package let settings: TLSSettings
    let roles: Set<TLSRole>
    private let material: Mutex<Material>
    private let connections = OpenConnections()
    package let clientExpiries = ClientExpiries()

    /// How long to wait for the peer's close_notify.
    private static let closingLimit = TimeAmount.seconds(1)

    /// - Parameter roles: whether this process uses the files as a client, a server or both.
    package convenience init(_ settings: TLSSettings, as roles: Set<TLSRole>) throws(TLSFileError) {
        self.init(settings, roles, try Self.read(settings, roles, revoked: Self.recorded(settings)))
    }

    private init(_ settings: TLSSettings, _ roles: Set<TLSRole>, _ material: Material) {
        self.settings = settings
        self.roles = roles
        self.material = Mutex(material)
    }

    /// Notices about the files, for the operator.
    package var notices: [String] { material.withLock { $0.notices } }

    /// The certificate presented to peers; nil for a client without one.
    package var certificate: CertificateFacts? {
        (own(.server) ?? own(.client)).map { CertificateFacts($0.certificate) }
    }

    /// Whether there are different certificates for the client and server roles.
    package var hasKeyPerRole: Bool { own(.client)?.certificate != own(.server)?.certificate }

    package var hasFailedReload: Bool { material.withLock { $0.reloadFailure != nil } }

    /// The size of the revocation lists in use.
    package var revocationByteCount: Int { material.withLock { $0.revocations?.byteCount ?? 0 } }

    /// How many previously loaded revocations are missing from the current lists.
    package var missingRevocationCount: Int {
        material.withLock { $0.revocations?.missingCount ?? 0 }
    }

    /// All revocations in force, one per line.
    package var revocationRecord: String { revoked.map { $0.line + "\n" }.sorted().joined() }

    package var loaded: LoadedCertificates { material.withLock { $0.loaded } }

    private var revoked: Set<Revocation> {
        material.withLock { $0.revocations }.map { $0.entries.union($0.retained) } ?? []
    }

    /// What verifies the peers of this endpoint in a role; for a role that it lacks, in its only one.
    func verifier(as role: TLSRole) -> CertificateVerifier {
        material.withLock { material in
            guard let verifier = material.verifiers[role] ?? material.verifiers.values.first else {
                preconditionFailure("an endpoint has a role")
            }
            return verifier
        }
    }

    private func isRevoked(_ chain: [TLSCertificate]) -> Bool {
        roles.contains { verifier(as: $0).isRevoked(chain) }
    }

    func own(_ role: TLSRole) -> KeyEntry? { material.withLock { $0.keys[role] } }

    /// Reads the files again if one of them has changed. Blocks.
    ///
    /// - Parameter check: throws to reject the new contents.
    /// - Returns: whether new material was loaded. After a failure the old material stays in use
    ///   and every call retries, but the same error is thrown only once.
    package func refresh(
        check: (TLSContext) throws(TLSFileError) -> Void = { _ in }
    ) throws(TLSFileError) -> Bool {
        let stamps = Self.stamps(settings, roles)
        if material.withLock({ $0.stamps == stamps && $0.reloadFailure == nil }) { return false }
        do throws(TLSFileError) {
            let candidate = TLSContext(
                settings, roles, try Self.read(settings, roles, revoked: revoked))
            do throws(TLSFileError) {
                try check(candidate)
            } catch {
                refreshTrust(check: check)
                throw error
            }
            let next = candidate.material.withLock { $0 }
            material.withLock { $0 = next }
            return true
        } catch {
            if material.withLock({ exchange(&$0.reloadFailure, with: error) }) == error {
                return false
            }
            throw error
        }
    }

    /// Reloads only the trust store and revocation lists, after a full reload was rejected. Without
    /// this, members that receive a new CA and new certificates together would each wait forever
    /// for the others to trust the new CA.
    private func refreshTrust(check: (TLSContext) throws(TLSFileError) -> Void) {
        let current = material.withLock { $0 }
        // Errors are ignored, because the caller reports why the full reload failed.
        guard current.stamps != Self.stamps(settings, roles),
            var next = try? Self.read(settings, roles, revoked: revoked, keeping: current.keys),
            (try? check(TLSContext(settings, roles, next))) != nil
        else { return }
        next.reloadFailure = current.reloadFailure
        material.withLock { [next] in $0 = next }
    }

    /// Closes the connections whose peer certificate is now revoked.
    ///
    /// - Returns: the subject of each closed connection's certificate.
    package func closeRevoked() -> [String] { connections.close(where: isRevoked) }

    /// Remembers an established connection for `closeRevoked`.
    ///
    /// - Returns: false if a reload during its handshake has revoked the certificate.
    func track(_ channel: any Channel, chain: [TLSCertificate]) -> Bool {
        guard settings.revocationFile != nil else { return true }
        connections.add(channel, chain: chain)
        return !isRevoked(chain)
    }

    /// Returns the context and its verifier from the same reload, because a resumed TLS session
    /// must be checked by the verifier that checked its original handshake.
    func context(for role: TLSRole) -> (NIOSSLContext, CertificateVerifier) {
        material.withLock {
            guard let context = $0.contexts[role], let verifier = $0.verifiers[role] else {
                preconditionFailure("no context was created for this role")
            }
            return (context, verifier)
        }
    }

    // MARK: Reading

    private static func stamps(_ settings: TLSSettings, _ roles: Set<TLSRole>) -> [FileStamp?] {
        let stores = TLSRole.allCases.filter(roles.contains).flatMap {
            [settings.keyStore(as: $0), settings.trustStore(as: $0)].compactMap { $0 }
        }
        let paths = stores.flatMap(\.paths) + [settings.revocationFile].compactMap { $0 }
        return paths.map(FileBytes.stamp)
    }

    private static func recorded(_ settings: TLSSettings) throws(TLSFileError) -> Set<Revocation> {
        guard settings.revocationFile != nil, let path = settings.revocationRecordFile,
            FileBytes.stamp(path) != nil
        else { return [] }
        let lines = String(decoding: try FileBytes.read(path), as: UTF8.self).split(
            whereSeparator: \.isNewline)
        let entries = lines.compactMap(Revocation.init(line:))
        guard entries.count == lines.count else {
            throw TLSFileError(
                path,
                "has a line that is not a serial number and an issuer; correct it, or remove the file"
            )
        }
        return Set(entries)
    }

    private static func read(
        _ settings: TLSSettings, _ roles: Set<TLSRole>, revoked: Set<Revocation>,
        keeping kept: [TLSRole: KeyEntry]? = nil
    ) throws(TLSFileError) -> Material {
        // Stat before reading, so that a file that changes meanwhile is reloaded next time.
        let stamps = stamps(settings, roles)
        let ordered = TLSRole.allCases.filter(roles.contains)
        let keyStores = try readOnce(ordered.map(settings.keyStore(as:)), with: KeyStore.init)
        let trustStores = try readOnce(ordered.map(settings.trustStore(as:)), with: TrustStore.init)

        // A server does not default to the system's CAs, because those CAs certify hosts, not
        // client identities.
        let trust = trustStores.map { $0 ?? (roles == [.server] ? TrustStore.none : .system) }
        let issuers = trust.flatMap(\.certificates).uniqued()
        var revocations: RevocationList?
        if let path = settings.revocationFile {
            revocations = try RevocationList(path, issuers: issuers)
            revocations?.retain(revoked, path, issuers: issuers)
        }

        var keys: [TLSRole: KeyEntry] = [:]
        var contexts: [TLSRole: NIOSSLContext] = [:]
        var verifiers: [TLSRole: CertificateVerifier] = [:]
        for (index, role) in ordered.enumerated() {
            keys[role] = kept?[role] ?? keyStores[index]?.entry(for: role)
            verifiers[role] = CertificateVerifier(trust: trust[index], revocations: revocations)
            do {
                contexts[role] = try context(role, settings, keys[role], trust[index])
            } catch {
                throw TLSFileError(
                    settings.keyStore(as: role)?.path ?? "", "cannot be used for TLS: \(error)")
            }
        }

        let notices = keyStores.flatMap { $0?.notices ?? [] } + trust.flatMap(\.notices)
        return Material(
            contexts: contexts, keys: keys, verifiers: verifiers,
            notices: notices.uniqued() + (revocations?.notices ?? []), revocations: revocations,
            loaded: LoadedCertificates(
                own: keys[.server]?.certificate,
                trusted: trustStores.flatMap { $0?.certificates ?? [] }.uniqued(),
                revoked: revocations?.entries ?? []), stamps: stamps)
    }

    /// Reads each role's store. A file that serves both roles is read once, so that they agree.
    private static func readOnce<Store>(
        _ files: [StoreFile?], with read: (StoreFile) throws(TLSFileError) -> Store
    ) throws(TLSFileError) -> [Store?] {
        var stores: [StoreFile: Store] = [:]
        for case let file? in files where stores[file] == nil { stores[file] = try read(file) }
        return files.map { $0.flatMap { stores[$0] } }
    }

    private static let signatureAlgorithms: [SignatureAlgorithm] = [
        .ecdsaSecp256R1Sha256, .rsaPssRsaeSha256, .rsaPkcs1Sha256, .ecdsaSecp384R1Sha384,
        .rsaPssRsaeSha384, .rsaPkcs1Sha384, .ecdsaSecp521R1Sha512, .rsaPssRsaeSha512,
        .rsaPkcs1Sha512,
        .ed25519, .rsaPkcs1Sha1,
    ]
    /// The maximum total size of the announced CA names, because clients limit the size of the
    /// CertificateRequest message.
    private static let maximumCANameBytes = 8192

    /// The CAs to announce in the CertificateRequest message. Clients choose their certificate by
    /// these names, and send none if its issuer is not listed. The list must therefore contain
    /// either every issuer or no names at all.
    private static func announcedCAs(in trust: TrustStore) -> [TLSCertificate] {
        let all = trust.certificates
        let isComplete = all.allSatisfy { $0.fields.is_ca || !trust.issuers(of: $0).isEmpty }
        return isComplete && all.reduce(0, { $0 + $1.subject.count }) <= maximumCANameBytes
            ? all : []
    }

    private static func context(
        _ role: TLSRole, _ settings: TLSSettings, _ own: KeyEntry?, _ trust: TrustStore
    ) throws -> NIOSSLContext {
        var configuration = TLSConfiguration.makeClientConfiguration()
        configuration.certificateChain =
            try own?.chain.map { .certificate(try NIOSSLCertificate($0)) } ?? []
        configuration.privateKey = own.map { .privateKey($0.key) }
        configuration.verifySignatureAlgorithms = signatureAlgorithms
        // TLS 1.2 accepts a server's P-521 certificate only if the client has offered that curve.
        if role == .client {
            configuration.curves = [.x25519_MLKEM768, .x25519, .secp256r1, .secp384r1, .secp521r1]
        }
        // Used only for the CA name list; `CertificateVerifier` verifies every chain.
        let named = role == .server && settings.sendsCANames ? announcedCAs(in: trust) : []
        configuration.trustRoots = .certificates(try named.map { try NIOSSLCertificate($0) })
        configuration.sendCANameList = true
        configuration.certificateVerification = .noHostnameVerification
        if role == .server {
            switch settings.clientCertificate {
            case .need: break
            case .want: configuration.certificateVerification = .optionalVerification
            case .none: configuration.certificateVerification = .none
            }
        }
        configuration.shutdownTimeout = closingLimit
        configuration.renegotiationSupport = .none
        var versions = settings.versions
        if !settings.cipherSuites.isEmpty {
            let old = settings.cipherSuites.filter { !TLSSettings.suitesOf13.contains($0) }
            if old.isEmpty {
                versions.remove(.tls12)
            } else {
                configuration.cipherSuites = old.joined(separator: ":")
            }
            if old.count == settings.cipherSuites.count { versions.remove(.tls13) }
        }
        configuration.minimumTLSVersion = versions.contains(.tls12) ? .tlsv12 : .tlsv13
        configuration.maximumTLSVersion = versions.contains(.tls13) ? .tlsv13 : .tlsv12
        return try NIOSSLContext(configuration: configuration)
    }
}
