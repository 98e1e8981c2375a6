import AviaryConfiguration
import NIOHTTP1

/// One entry of the admin server's routing table.
struct AdminRoute: Sendable {
    enum Body: Sendable, Hashable {
        /// Any body that is sent is discarded.
        case none
        case json(maximumBytes: Int)
        /// The body is a snapshot, which is streamed to a file.
        case snapshot

        /// Enough for a name and a password.
        static let small = json(maximumBytes: 16 << 10)
        /// Enough for a node's data, which base64 expands by a third.
        static let large = json(maximumBytes: 4 << 20)
    }

    /// The HTTP method. A GET route also matches HEAD.
    let method: HTTPMethod
    /// A trailing `*` matches every path with that prefix.
    var path: String
    /// Decides who may call the route.
    let action: Action
    /// Whether the route is answered on the event loop, so that no other request can delay it.
    let isProbe: Bool
    let body: Body
    /// The command's name, if the route is one of Apache's commands. Refusals then use Apache's
    /// response format.
    let command: String?
    let handler: @Sendable (AdminRequest) -> AdminResponse

    init(
        _ method: HTTPMethod, _ path: String, isProbe: Bool = false, body: Body = .none,
        command: String? = nil,
        _ handler: @escaping @Sendable (AdminRequest) -> AdminResponse
    ) {
        guard let action = Action(route: "\(method.rawValue) \(path)") else {
            preconditionFailure("\(path) has no row in Action")
        }
        self.action = action
        self.method = method
        self.path = path
        self.isProbe = isProbe
        self.body = body
        self.command = command
        self.handler = handler
    }

    func refusal(_ reason: String, _ status: HTTPResponseStatus) -> AdminResponse {
        command.map { .command($0, error: reason, status: status) } ?? .error(reason, status)
    }
}
