import AviaryConfiguration
import AviaryCore
import AviaryServer
import AviarySystem
import NIOCore
import NIOHTTP1
import Zab

/// Protects against cross-site requests, since any page in an operator's browser can reach a port
/// on localhost. Monitoring tools send none of the browser headers that are checked here.
struct BrowserGuard: Sendable {
    /// Whether the server listens only on loopback.
    let isLocal: Bool
    /// The server's configured names, in lower case.
    var names: [String] = []
    /// Whether the operator has listed all names. Until then, other machines may use any.
    var hasAllNames = false

    /// The request's `Host`, if another site may have pointed that name at this server (DNS rebinding).
    /// With TLS, the browser has checked the name against the certificate.
    func foreignHost(of request: AdminRequest) -> String? {
        guard !request.isEncrypted, hasAllNames || request.remote.isLoopback,
            let host = request.headers.first(name: "Host"), !isOwn(host)
        else { return nil }
        return host
    }

    static func advice(onForeign host: String) -> String {
        "\(HostNameList.name(in: host).prefix(256)) is not a configured name of this server. Log in as a user that "
            + "it knows, use its address, or add the name to admin.hostNames."
    }

    /// Why a request is refused; nil if it is allowed.
    func refusal(of request: AdminRequest) -> String? {
        // Prevents DNS rebinding, which would make another site's requests look same-origin.
        if isLocal, let host = request.headers.first(name: "Host"), !isOwn(host) {
            return
                "this server listens on this machine only, and \(host) is not a local name; use "
                + "localhost, or set admin.hostNames"
        }
        // Allow navigation from other sites, because a monitoring alert may link to the console.
        // The page itself holds no data, and cannot be framed.
        if request.path == "/", request.headers.first(name: "Sec-Fetch-Mode") == "navigate" {
            return nil
        }
        let site = request.headers.first(name: "Sec-Fetch-Site")
        let isForeign = site == "cross-site" || site == "same-site"
        return isForeign ? "cross-site requests are not allowed" : nil
    }

    /// Why a write is refused; nil if it is allowed. Requiring JSON blocks cross-site writes: an
    /// HTML form cannot send JSON, and another site's scripts need a CORS preflight, which this
    /// server never grants.
    func refusal(ofWrite request: AdminRequest) -> String? {
        let type = request.headers.first(name: "Content-Type") ?? ""
        guard type.lowercased().hasPrefix("application/json") else {
            return "Send JSON, with Content-Type: application/json."
        }
        return refusal(ofOrigin: request)
    }

    /// Checks the origin of a request that a page can send without a preflight.
    func refusal(ofOrigin request: AdminRequest) -> String? {
        // Browsers send Sec-Fetch-Site only to secure origins, so fall back to Origin.
        guard !request.headers.contains(name: "Sec-Fetch-Site"),
            let origin = request.headers.first(name: "Origin")
        else { return nil }
        let host = request.headers.first(name: "Host") ?? ""
        let isOwn = origin == "http://\(host)" || origin == "https://\(host)"
        return isOwn ? nil : "Cross-origin writes are not allowed."
    }

    /// - Parameter host: a host, with or without a port.
    private func isOwn(_ host: String) -> Bool {
        let name = HostNameList.name(in: host)
        return name == "localhost" || name.hasSuffix(".localhost") || names.contains(name)
            || (try? SocketAddress(ipAddress: name, port: 0)) != nil
    }
}

extension BrowserGuard {
    init(isLocal: Bool, _ configuration: ServerConfiguration) {
        let listed = configuration.admin.hostNames.map { HostNameList($0).names }
        let member = configuration.ensemble?.member(configuration.core.server)
        let others = [
            configuration.admin.address, configuration.clientPortAddress,
            configuration.encryption.secureClientPortAddress, Environment.machine.host,
        ].compactMap(\.self)
        let names: [String] = (listed ?? []) + (member?.addresses.map(\.host) ?? []) + others
        self.init(isLocal: isLocal, names: names.map(HostNameList.name), hasAllNames: listed != nil)
    }
}
