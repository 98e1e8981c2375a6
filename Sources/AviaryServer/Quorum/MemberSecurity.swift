import AviaryConfiguration
import AviaryCore
import AviaryTLS
import AviaryWire
import Logging
import NIOCore
import Zab

/// The security requirements for links between members, and the messages logged when a peer fails
/// them. Confined to the links' event loop.
final class MemberSecurity {
    /// Whether a caller may use a given server id. Logs the reason if not.
    typealias Admission = (ServerID) -> Bool

    /// The TLS settings; nil if members do not use TLS.
    let tls: MemberTLS?
    /// The SASL settings; nil if members do not use SASL.
    let sasl: MemberSASL?
    /// The Kerberos state; nil if members do not use Kerberos.
    let kerberos: MemberKerberos?
    var members: [ServerID: PeerAddress] {
        didSet {
            kerberos?.members = members
            trackAddresses()
        }
    }
    let addresses: AddressBook
    /// Counts and throttles failed logins.
    weak var driver: ServerDriver?
    private let own: ServerID
    private let logger: Logger
    /// The members that this server has reached, by IP address.
    private var found: [String: Set<ServerID>] = [:]
    private var notices: [String: Notices] = [:]

    /// Rate-limits the warnings about one caller: a repeated reason is logged once a minute, and
    /// all reasons together a few times a minute.
    private struct Notices {
        private var reason = ""
        private var pace = NoticePace(perMinute: 1)
        private var allReasons = NoticePace()

        mutating func level(_ reason: String) -> Logger.Level {
            if reason != self.reason {
                self.reason = reason
                pace = NoticePace(perMinute: 1)
            }
            return pace.level() == .warning ? allReasons.level() : .debug
        }
    }

    /// The maximum number of callers whose log messages are rate-limited separately.
    private static let maximumNotices = 64

    init(
        own: ServerID, _ tls: MemberTLS?, _ sasl: MemberSASL?, members: [ServerID: PeerAddress],
        on loop: any EventLoop, logger: Logger
    ) {
        self.own = own
        self.tls = tls
        self.sasl = sasl
        self.members = members
        self.logger = logger
        addresses = AddressBook(on: loop, logger: logger)
        kerberos = sasl?.kerberos.map {
            MemberKerberos(
                $0, own: own, members: members, isExpected: { sasl?.expects($0) == true }, on: loop,
                logger: logger)
        }
        trackAddresses()
    }

    private func trackAddresses() {
        addresses.track(members.values.filter { $0.id != own }.flatMap(\.hosts))
    }

    // MARK: Certificates

    /// The requirements for a caller's certificate before its server id is known.
    func expectationOfCallers(_ tls: MemberTLS) -> TLSExpectation {
        let isAnyone = !tls.comparesNames || tls.admitsJoiners
        let hosts = members.keys.sorted().flatMap { members[$0]?.hosts ?? [] }
        return TLSExpectation(roles: [.client], names: isAnyone ? nil : hosts)
    }

    /// The requirements for the certificate of a server that this one connects to.
    func expectation(of server: ServerID, at host: String, _ tls: MemberTLS) -> TLSExpectation {
        let hosts = members[server]?.hosts ?? [host]
        return TLSExpectation(roles: [.server], names: tls.comparesNames ? hosts : nil)
    }

    /// - Parameter peer: nil if the caller presented no certificate and none is required.
    func admission(of peer: TLSPeer?, on channel: any Channel) -> Admission {
        guard let tls, let peer else { return { _ in true } }
        return { [self] server in
            guard let reason = tls.refusal(of: peer, as: server, among: members) else {
                return true
            }
            driver?.countRefusedCredential()
            refuse(server, channel, reason)
            return false
        }
    }

    // MARK: Logging

    static let rolesAdvice =
        "members connect to each other, so they need a certificate for both clientAuth and serverAuth, or a key store with one "
        + "for each, or the second in ssl.quorum.client.keyStore.location"
    static let hostsAdvice =
        "give it a certificate for that host, or set ssl.quorum.hostnameVerification=false here"

    /// Describes a failed TLS handshake, with a remedy.
    ///
    /// - Parameter isCaller: whether the other side initiated the connection.
    func text(of failure: TLSFailure, isCaller: Bool) -> String {
        let (settings, role) = (tls?.context.settings, isCaller ? TLSRole.server : .client)
        let keyStore = settings?.keyStore(as: role)?.path ?? "the key store"
        let trustStore =
            settings?.trustStore(as: role)?.path ?? "the key ssl.quorum.trustStore.location"
        let advice: String? =
            switch failure.cause {
            case .hosts: Self.hostsAdvice
            case .roles: Self.rolesAdvice
            case .issuer:
                "give it a certificate from the members' CA; add its CA to \(trustStore) only if that CA issues to members alone"
            case .certificate: "replace the file that its ssl.quorum.keyStore.location names"
            case .ownCertificate:
                "its log says why; the certificate is in \(keyStore) (ssl.quorum.keyStore.location)"
            case .nothingInCommon:
                "compare ssl.quorum.enabledProtocols and ssl.quorum.ciphersuites of both"
            case .plain, .silence:
                isCaller
                    ? nil
                    : "if it does not take TLS yet, set portUnification=true there before sslQuorum=true "
                        + "here"
            case .other: nil
            }
        return "it \(failure)" + (advice.map { "; \($0)" } ?? "")
    }

    /// Rejects a member that uses TLS when this server does not.
    func refuseTLS(_ channel: any Channel) {
        refuse(
            nil, channel,
            "it speaks TLS, and this server does not; set portUnification=true and the ssl.quorum. keys "
                + "here before sslQuorum=true there")
    }

    /// Rejects a plaintext member when this server requires TLS.
    func refusePlain(_ channel: any Channel) {
        refuse(
            nil, channel,
            "it does not speak TLS; set portUnification=true here until sslQuorum=true is set on all "
                + "members")
    }

    static let unexpectedSASL =
        "it authenticates by SASL, and this server does not; set quorum.auth.enableSasl=true here before "
        + "quorum.auth.learnerRequireSasl=true there"

    /// Logs why a member is rejected.
    ///
    /// - Parameter server: nil if the member has not sent its id.
    func refuse(
        _ server: ServerID?, _ channel: any Channel, _ reason: String,
        level: Logger.Level = .warning
    ) {
        let address = channel.remoteAddress?.ipAddress ?? "unknown"
        let key = server.map { "\($0)" } ?? address
        if notices[key] == nil && notices.count >= Self.maximumNotices { notices = [:] }
        var metadata: Logger.Metadata = ["remote": "\(channel.remote)", "reason": "\(reason)"]
        if let peer = server.map({ "\($0)" }) ?? candidates(at: address) {
            metadata["peer"] = "\(peer)"
        }
        logger.log(
            level: min(level, notices[key, default: Notices()].level(reason)),
            "rejected a member's connection", metadata: metadata)
    }

    // MARK: Members by address

    /// Records the address at which a member was reached.
    func note(_ server: ServerID, on channel: any Channel) {
        guard members[server] != nil, let address = channel.remoteAddress?.ipAddress else { return }
        found[address, default: []].insert(server)
    }

    /// The members at an address, as far as is known without a DNS lookup.
    private func candidates(at address: String) -> String? {
        let listed = members.values.filter { $0.hosts.contains(address) }.map(\.id)
        let all = (found[address] ?? []).union(listed).filter { members[$0] != nil }
            .subtracting([own])
        return all.isEmpty ? nil : all.sorted().map(\.description).joined(separator: " or ")
    }
}
