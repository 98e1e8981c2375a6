import AviaryConfiguration
import AviaryCore
import AviaryDigests
import AviaryWire
import NIOCore
import Synchronization

/// SASL authentication between members (`quorum.auth.*`).
final class MemberSASL: Sendable {
    private struct Passwords {
        /// The credentials for outgoing connections; nil if this server does not send a password.
        let own: SASLUsers.Login?
        let accepted: [ByteString: ByteString]
    }

    private let passwords: Mutex<Passwords>
    /// See `Server.setMemberFallback`.
    private let fallback = Mutex<SASLUsers.Login?>(nil)
    /// The hosts of servers that are about to be added. Kerberos logins from these hosts are
    /// accepted as if the servers were already members.
    private let expectedHosts = Mutex<[String]>([])
    /// Whether callers have to authenticate.
    private let isRequired: Bool
    /// The Kerberos settings; nil unless a JAAS section uses Kerberos.
    let kerberos: MemberKerberos.Settings?

    private static let fallbackUser = "aviary-fallback"
    /// Source: SecurityUtils.QUORUM_HOSTNAME_PATTERN and QuorumAuth, ZooKeeper 3.9.5.
    private static let realm = "zk-quorum-sasl-md5"
    private static let digestURI = "zookeeper-quorum/zk-quorum-sasl-md5"

    /// Reads the JAAS file. Nil if members do not use SASL.
    init?(_ configuration: ServerConfiguration) throws(LaunchError) {
        let keys = configuration.encryption.memberSASL
        guard configuration.ensemble != nil, keys.isEnabled,
            let file = configuration.security.jaasFile
        else { return nil }
        do throws(ConfigurationError) {
            let text = try SASLPolicy.read(file)
            let properties = configuration.security.javaProperties.exposed
            let accepted = try SASLUsers.parse(
                jaas: text, section: keys.serverSection, file: file, properties: properties,
                isForMembers: true)
            let kerberos = try MemberKerberos.Settings(configuration)
            let own =
                keys.learnerRequires && kerberos?.tickets == nil
                ? try SASLUsers.login(
                    jaas: text, section: keys.learnerSection, file: file, properties: properties)
                : nil
            self.kerberos = kerberos
            passwords = Mutex(Passwords(own: own, accepted: accepted))
            isRequired = keys.serverRequires
        } catch {
            throw LaunchError(error)
        }
    }

    /// Replaces the passwords for new links. `own` is ignored if this server does not log in with a
    /// password.
    func replacePasswords(own: SASLUsers.Login, accepted: [ByteString: ByteString]) {
        passwords.withLock { $0 = Passwords(own: $0.own == nil ? nil : own, accepted: accepted) }
    }

    func setFallback(password: String?) {
        fallback.withLock { login in
            login = password.map { SASLUsers.Login(user: Self.fallbackUser, password: $0) }
        }
    }

    func expect(hosts: [String]) { expectedHosts.withLock { $0 = hosts } }

    func expects(_ host: String) -> Bool { expectedHosts.withLock { $0.contains(host) } }

    func acceptance(isElection: Bool) -> AcceptedMember {
        var passwords = passwords.withLock { $0.accepted }
        if !passwords.isEmpty, let login = fallback.withLock({ $0 }) {
            passwords.merge([ByteString(login.user): ByteString(login.password)]) { own, _ in own }
        }
        let exchange = DigestMD5(
            passwords: passwords, nonce: SASLPolicy.makeNonce(), realm: Self.realm,
            digestURI: Self.digestURI)
        return AcceptedMember(
            passwords.isEmpty ? nil : exchange, isRequired: isRequired, isElection: isElection)
    }

    /// Begins the exchange for an outgoing connection. Returns nil if this server does not log in
    /// with a password.
    func call() -> CallingMember? { passwords.withLock { $0.own }.map(Self.call) }

    /// Begins the exchange with a member that has refused `call`. Returns nil without a fallback.
    func callWithFallback() -> CallingMember? { fallback.withLock { $0 }.map(Self.call) }

    private static func call(as login: SASLUsers.Login) -> CallingMember {
        CallingMember(
            DigestMD5Client(
                user: login.user, password: login.password,
                clientNonce: String(decoding: SASLPolicy.makeNonce(), as: UTF8.self),
                digestURI: digestURI, namesAuthorization: true))
    }
}
