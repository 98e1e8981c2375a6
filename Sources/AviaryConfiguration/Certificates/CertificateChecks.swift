import AviaryCore
package import AviaryTLS
import AviaryWire
import Zab

/// The requirements on one port's certificates, shared by startup, reload and
/// `aviary certificates check`.
package struct CertificateChecks: Sendable {
    private let side: TLSSide
    private let isQuorum: Bool
    private let names: [String]
    /// The setting that opens the quorum port to any trusted certificate; nil if there is no such
    /// setting.
    private let opening: String?
    private let clients: TLSContext?
    private let hasSASL: Bool

    /// - Parameter clients: the client port's context, when checking the members' keys.
    package init(
        _ configuration: ServerConfiguration, _ side: TLSSide, clients: TLSContext? = nil,
        isAdminPort: Bool = false
    ) {
        let keys = configuration.encryption
        self.side = side
        self.clients = clients
        isQuorum = side == .members && !isAdminPort
        hasSASL = keys.memberSASL.serverRequires
        let own = configuration.ensemble?.member(configuration.core.server)
        let hosts = (own?.addresses ?? []).map(\.host).filter {
            !HostText.isWildcard(canonical: $0)
        }
        names = !isQuorum || keys.members.hostnameVerification ? hosts : []
        opening =
            if !keys.members.hostnameVerification {
                "ssl.quorum.hostnameVerification=false"
            } else if keys.allowsUnlistedServers && configuration.core.reconfigEnabled {
                "ssl.quorum.allowUnlistedServers=true"
            } else {
                nil
            }
    }

    package func findings(of context: TLSContext) -> [TLSFinding] {
        ownCertificates(of: context)
            + (isQuorum ? exposure(of: context) : missingTrust(in: context))
    }

    /// The findings about rules that are stricter than Apache's.
    func obstacles(in context: TLSContext) -> [TLSFinding] {
        isQuorum
            ? ownCertificates(of: context).filter { $0.weight == .wrong }
            : missingTrust(in: context)
    }

    private func ownCertificates(of context: TLSContext) -> [TLSFinding] {
        let isClientToo = isQuorum && context.settings.clientCertificate != .none
        return context.checkOwnCertificates(
            as: isClientToo ? [.server, .client] : [.server], names: names, areEqual: isQuorum)
    }

    private func missingTrust(in context: TLSContext) -> [TLSFinding] {
        guard context.settings.clientCertificate != .none,
            context.settings.trustStore(as: .server) == nil
        else {
            return []
        }
        return [
            TLSFinding(
                .wrong,
                "every client certificate is refused, because \(side.prefix)trustStore.location is not set; name "
                    + "the clients' CA there, or /etc/ssl/certs/ca-certificates.crt for all public ones"
            )
        ]
    }

    /// Rejects reloaded TLS files if they have more errors than the files in use.
    package func checkReload(from old: TLSContext, to new: TLSContext) throws(TLSFileError) {
        let before = findings(of: old).filter { $0.weight == .wrong }
        let after = findings(of: new).filter { $0.weight == .wrong }
        if after.count > before.count, let problem = after.first(where: { !before.contains($0) }) {
            throw TLSFileError("the new", "files are refused: \(problem.text)")
        }
    }

    /// Findings about settings that let non-members into the quorum port.
    private func exposure(of context: TLSContext) -> [TLSFinding] {
        let mode = context.settings.clientCertificate
        if mode != .need {
            let text =
                "whoever reaches the quorum port may read all data: ssl.quorum.clientAuth=\(mode) lets members in "
                + "without a certificate; set quorum.auth.serverRequireSasl=true"
            return hasSASL ? [] : [TLSFinding(.wrong, text)]
        }
        guard let shared = context.authorityOfOthers(clients) else { return [] }
        let condition = opening.map { "with \($0)" } ?? "at Apache's members"
        return [
            TLSFinding(
                opening == nil ? .apache : .wrong,
                "\(shared) is trusted for clients and for members, so that \(condition) a client's certificate may "
                    + "open the ports between members, and bypass all ACLs; give members a CA "
                    + "of their own")
        ]
    }
}

extension TLSContext {
    /// A CA that the members trust and that also issues certificates to non-members.
    package func authorityOfOthers(_ clients: TLSContext?) -> String? {
        settings.trustStore(as: .server) == nil
            ? "every public CA" : clients.flatMap(authority(sharedWith:))
    }
}
