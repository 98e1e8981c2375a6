import NIOHTTP1

/// Protects against cross-site requests, since any page in an operator's browser can reach a port
/// on localhost. Monitoring tools send none of the browser headers that are checked here.
struct BrowserGuard: Sendable {
    /// Whether the server listens only on loopback.
    let isLocal: Bool

    /// Why a request is refused; nil if it is allowed.
    func refusal(of request: AdminRequest) -> String? {
        // Prevents DNS rebinding, which would make another site's requests look same-origin.
        if isLocal, let host = request.headers.first(name: "Host"), !Self.isLocal(host) {
            return
                "this server listens on this machine only, and \(host) is not a local name; use "
                + "localhost, or set admin.serverAddress"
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
    private static func isLocal(_ host: String) -> Bool {
        let name: Substring
        if host.first == "[" {
            name = host.dropFirst().prefix { $0 != "]" }
        } else {
            name = host.prefix { $0 != ":" }
        }
        return ["localhost", "::1"].contains(name.lowercased()) || isLoopbackAddress(name)
            || name.lowercased().hasSuffix(".localhost")
    }

    private static func isLoopbackAddress(_ name: Substring) -> Bool {
        let parts = name.split(separator: ".", omittingEmptySubsequences: false)
        return parts.count == 4 && parts[0] == "127" && parts.allSatisfy { UInt8($0) != nil }
    }
}
