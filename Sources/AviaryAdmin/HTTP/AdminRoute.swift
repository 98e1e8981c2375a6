import NIOHTTP1

/// One row of the admin server's table.
struct AdminRoute: Sendable {
    /// Who may call it.
    enum Role: String, Sendable {
        /// Anybody. It is answered on the event loop, so that no other request can delay it.
        case probe
        case anyone
        /// Whoever could send requests on the client port. ACLs apply.
        case reader
        /// A login that is unlocked for writing. ACLs apply.
        case writer
        /// The superuser, or a user whom the ACL of `/` names with all permissions.
        case administrator
        /// Both of the last two.
        case writingAdministrator
    }

    enum Body: Sendable, Hashable {
        /// One that is sent anyway is dropped.
        case none
        case json(maximumBytes: Int)
        /// Goes to a file.
        case snapshot

        /// A name and a password.
        static let small = json(maximumBytes: 16 << 10)
        /// A node's data takes a third more as JSON.
        static let large = json(maximumBytes: 4 << 20)
    }

    /// GET includes HEAD.
    let method: HTTPMethod
    /// With `*` at the end, every path that begins with it.
    let path: String
    let role: Role
    let body: Body
    /// The name of one of Apache's commands, whose refusals have that form.
    let command: String?
    let handler: @Sendable (AdminRequest) -> AdminResponse

    init(
        _ method: HTTPMethod, _ path: String, _ role: Role, body: Body = .none,
        command: String? = nil,
        _ handler: @escaping @Sendable (AdminRequest) -> AdminResponse
    ) {
        self.method = method
        self.path = path
        self.role = role
        self.body = body
        self.command = command
        self.handler = handler
    }

    func refusal(_ reason: String, _ status: HTTPResponseStatus) -> AdminResponse {
        command.map { .command($0, error: reason, status: status) } ?? .error(reason, status)
    }
}
