import AviaryCore
import AviaryServer
import AviaryStorage
import AviarySystem
import AviaryText
import AviaryWire
import FoundationEssentials
import NIOCore
import NIOHTTP1

/// A complete request to the admin server.
struct AdminRequest: Sendable {
    let method: HTTPMethod
    /// The path without the query. It is not percent-decoded, because Apache matches routes against
    /// the undecoded path.
    let path: String
    let query: [(name: String, value: String)]
    let headers: HTTPHeaders
    var remote = RemoteAddress(host: "", port: 0)
    var arrival = Caller.Arrival()
    var isEncrypted = false
    /// The subject of the client's certificate.
    var certificate: String?
    /// Whether the port accepted that certificate only because the configuration names its subject.
    var isGuest = false
    /// See `BrowserGuard.foreignHost`.
    var foreignHost: String?
    /// The request body; empty if the route expects no body.
    var body: [UInt8] = []
    /// The request body, if it is an uploaded snapshot.
    var upload: Upload?
    /// The requester, as authenticated by `AdminRoutes`.
    var principal: AdminPrincipal

    init(_ head: HTTPRequestHead) {
        principal = AdminPrincipal(RemoteAddress(host: "", port: 0))
        method = head.method
        headers = head.headers
        // The absolute form, as sent to a proxy (RFC 9112, 3.2.2).
        let isAbsolute = head.uri.hasPrefix("http://") || head.uri.hasPrefix("https://")
        let target =
            isAbsolute ? head.uri.drop { $0 != "/" }.dropFirst(2).drop { $0 != "/" } : head.uri[...]
        let parts = target.split(separator: "?", maxSplits: 1, omittingEmptySubsequences: false)
        path = parts[0].isEmpty ? "/" : String(parts[0])
        query = (parts.count > 1 ? parts[1] : "").split(separator: "&").map { pair in
            let sides = pair.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            return (
                Self.decoded(sides[0]), sides.count > 1 ? Self.decoded(sides[1]) : ""
            )
        }
    }

    /// The Content-Length; 0 if it is absent.
    var announcedBytes: Int { headers.first(name: "Content-Length").map { Int($0) ?? .max } ?? 0 }

    /// Decodes the body. Returns nil if it is not JSON of the given type.
    func decodedBody<Body: Decodable>(as type: Body.Type) -> Body? {
        try? JSONDecoder().decode(type, from: Data(body))
    }

    func value(_ name: String) -> String? { query.first { $0.name == name }?.value }

    /// Jetty reads `+` as a space.
    private static func decoded(_ text: Substring) -> String {
        String(text.unicodeScalars.map { $0 == "+" ? " " : Character($0) }).percentDecoded
    }
}

/// An HTTP response. It conforms to `Error` so that a refusal can be thrown.
struct AdminResponse: Error {
    /// Alternatives to a text body.
    enum Stream: Sendable {
        /// Server-sent events for as long as the connection lasts. The closure takes over the
        /// connection.
        case events(@Sendable (any Channel) -> Void)
        /// The closure writes the whole response, including its head, and closes the connection.
        case takeOver(@Sendable (any Channel, HTTPVersion) -> Void)
        case snapshot(@Sendable (any Channel) -> SnapshotContent, byteCount: Int)
        /// A deferred response.
        case answer(@Sendable (any EventLoop) -> EventLoopFuture<AdminResponse>)
    }

    var stream: Stream?
    var status: HTTPResponseStatus = .ok
    var contentType: String
    var headers: [(String, String)] = []
    var body: String

    static func text(_ body: String, status: HTTPResponseStatus = .ok) -> AdminResponse {
        AdminResponse(status: status, contentType: "text/plain; charset=utf-8", body: body)
    }

    static func json(_ value: AdminJSON, status: HTTPResponseStatus = .ok) -> AdminResponse {
        AdminResponse(status: status, contentType: "application/json", body: value.text)
    }

    /// A response in the format of Apache's commands, whose JSON ends with the keys `command` and
    /// `error`.
    static func command(
        _ name: String, _ members: [(key: String, value: AdminJSON)] = [], error: String?,
        status: HTTPResponseStatus = .ok
    ) -> AdminResponse {
        let end = [
            ("command", .string(name)), ("error", error.map { .string($0) } ?? AdminJSON.null),
        ]
        return json(.object(members + end), status: status)
    }

    /// An error response, with a sentence for the console to show.
    static func error(_ sentence: String, _ status: HTTPResponseStatus) -> AdminResponse {
        json(.object([("error", .string(sentence))]), status: status)
    }

    static func later(
        _ answer: @escaping @Sendable (any EventLoop) -> EventLoopFuture<AdminResponse>
    ) -> AdminResponse {
        AdminResponse(stream: .answer(answer), contentType: "", body: "")
    }

    static func notFound(see path: String = "/") -> AdminResponse {
        text("not found; see \(path)\n", status: .notFound)
    }

    static func tooLarge(_ limit: Int) -> AdminResponse {
        error("The request has more than \(limit) bytes.", .payloadTooLarge)
    }

    static let throttled = error(
        "Too many logins from this address have failed. Try again.", .tooManyRequests)
    static let busy = error(
        "The server is busy with other requests. Try again.", .serviceUnavailable)

    /// The response head, including the headers common to all responses.
    ///
    /// - Parameter byteCount: nil if the body ends when the connection closes.
    func head(_ version: HTTPVersion, byteCount: Int?, isKeptAlive: Bool) -> HTTPResponseHead {
        var all = HTTPHeaders(headers + Self.protection)
        all.add(name: "Content-Type", value: contentType)
        all.add(name: "Date", value: Timestamp(milliseconds: Clock.wallMilliseconds).httpText)
        if let byteCount { all.add(name: "Content-Length", value: "\(byteCount)") }
        if !isKeptAlive { all.add(name: "Connection", value: "close") }
        // The scheme is not called "digest", which browsers would mistake for HTTP Digest
        // authentication.
        if status == .unauthorized { all.add(name: "WWW-Authenticate", value: "ZooKeeper") }
        return HTTPResponseHead(
            version: byteCount == nil ? version : .http1_1, status: status, headers: all)
    }

    /// Security headers: pages load resources only from this server, and data is never run as
    /// script.
    private static let protection = [
        ("X-Content-Type-Options", "nosniff"), ("Referrer-Policy", "no-referrer"),
        ("Cache-Control", "no-store"),
        (
            "Content-Security-Policy",
            "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
                + "connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'; "
                + "require-trusted-types-for 'script'; trusted-types 'none'"
        ),
    ]
}
