import NIOHTTP1

/// Keeps other pages that an operator has open in a browser from the admin server: an open port on localhost can
/// be reached by any of them. Programs for monitoring send none of what is looked at here.
struct BrowserGuard: Sendable {
    /// Whether the server listens to this machine only.
    let isLocal: Bool

    /// Why a request is refused; nil: it may go on.
    func refusal(of request: AdminRequest) -> String? {
        // A name that leads here for a moment only would make another page's requests look like its own.
        if isLocal, let host = request.headers.first(name: "Host"), !Self.isLocal(host) {
            return
                "this server listens on this machine only, and \(host) is none of its names; call it "
                + "localhost, or set admin.serverAddress"
        }
        // An alert may link to the console. The page itself holds no data, and cannot be framed.
        if request.path == "/", request.headers.first(name: "Sec-Fetch-Mode") == "navigate" {
            return nil
        }
        let site = request.headers.first(name: "Sec-Fetch-Site")
        let isForeign = site == "cross-site" || site == "same-site"
        return isForeign ? "cross-site requests are not allowed" : nil
    }

    /// Why a request that changes something is refused. A form cannot send JSON, and the scripts of other pages have
    /// to ask first whether they may, which this server answers to nobody.
    func refusal(ofWrite request: AdminRequest) -> String? {
        let type = request.headers.first(name: "Content-Type") ?? ""
        guard type.lowercased().hasPrefix("application/json") else {
            return "Send JSON, with Content-Type: application/json."
        }
        return refusal(ofOrigin: request)
    }

    /// Why a request is refused that a page may have sent without having to ask first.
    func refusal(ofOrigin request: AdminRequest) -> String? {
        // Browsers say whether it is the same site only where they trust the connection.
        guard !request.headers.contains(name: "Sec-Fetch-Site"),
            let origin = request.headers.first(name: "Origin")
        else { return nil }
        let host = request.headers.first(name: "Host") ?? ""
        let isOwn = origin == "http://\(host)" || origin == "https://\(host)"
        return isOwn ? nil : "Cross-origin writes are not allowed."
    }

    /// - Parameter host: with a port, or without.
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
