import AviaryConfiguration
import AviaryCore
import AviaryTLS
import AviaryWire
import Logging
import NIOCore
import Zab

/// The TLS settings for connections between members, and the rules for accepting their
/// certificates.
struct MemberTLS: Sendable {
    let context: TLSContext
    /// Whether this server uses TLS for its outgoing connections (`sslQuorum`).
    let isSpoken: Bool
    /// Whether other members may connect without TLS (`portUnification`).
    let admitsPlain: Bool
    /// Whether a certificate must be for the member's host (`ssl.quorum.hostnameVerification`).
    let comparesNames: Bool
    /// Whether servers that are not members yet may connect (`reconfigEnabled`).
    let admitsJoiners: Bool
    private let allowsUnlisted: Bool
    private let clients: TLSContext?
    /// How long a caller may take to send its first byte.
    let detectionTime: TimeAmount

    /// Reads the files that the configuration names. Nil if members do not use TLS.
    init?(
        _ configuration: ServerConfiguration, _ clients: ClientPortTLS?, _ logger: Logger
    ) throws(LaunchError) {
        let keys = configuration.encryption
        guard configuration.ensemble != nil, keys.isUsedByMembers else { return nil }
        context = try TLSContext(configuration, .members, as: [.server, .client], logger)
        isSpoken = keys.sslQuorum
        admitsPlain = keys.portUnification
        comparesNames = keys.members.hostnameVerification
        admitsJoiners = configuration.core.reconfigEnabled
        let wanted = keys.members.detectionTimeoutMilliseconds
        detectionTime = .milliseconds(Int64(wanted > 0 ? wanted : TLSKeys.defaultDetectionTime))
        allowsUnlisted = keys.allowsUnlistedServers
        self.clients = clients?.context
    }

    /// Why a caller with a trusted certificate may not use this server id; nil if it may.
    ///
    /// Deviation: Apache accepts any certificate that the CA has signed, so even a client can
    /// connect as a member and receive all data.
    func refusal(
        of peer: TLSPeer, as server: ServerID, among members: [ServerID: PeerAddress]
    ) -> String? {
        let isShared = context.authorityOfOthers(clients) != nil
        let hosts = members[server]?.hosts ?? members.values.flatMap(\.hosts)
        let isForHost = peer.isFor(oneOf: hosts)
        guard peer.allows(.server) || context.hasKeyPerRole || isForHost && !isShared else {
            return "its certificate \(peer.name) is not for servers, so it may be a client's; "
                + MemberSecurity.rolesAdvice
        }
        guard comparesNames else { return nil }
        if members[server] != nil {
            let owners = members.filter { peer.isFor(oneOf: $0.value.hosts) }.keys
            if !isForHost, let owner = owners.min() {
                return
                    "its certificate \(peer.name) is for \(peer.hosts.hostList), and server.\(server) is "
                    + "\(hosts.hostList); if it is server \(owner), correct its myid, and otherwise give it its own certificate"
            }
            return isForHost
                ? nil
                : "its certificate \(peer.name) is for \(peer.hosts.hostList), and server.\(server) is "
                    + "\(hosts.hostList); \(MemberSecurity.hostsAdvice)"
        }
        guard admitsJoiners else {
            return
                "there is no line server.\(server) here; add it, or set reconfigEnabled=true on all "
                + "members to let servers join"
        }
        if isForHost || !isShared || allowsUnlisted { return nil }
        return
            "server \(server) is not a member yet, and the CA of its certificate \(peer.name) also issues to "
            + "others; run aviary ensemble add for it, or set ssl.quorum.allowUnlistedServers=true, which gives every "
            + "such certificate all data"
    }
}

extension PeerAddress {
    /// The hosts in this member's `server.N` line.
    var hosts: [String] {
        var hosts: [String] = []
        for endpoint in quorum + election where !hosts.contains(endpoint.host) {
            hosts.append(endpoint.host)
        }
        return hosts
    }
}
