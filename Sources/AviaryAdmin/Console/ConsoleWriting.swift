import AviaryCore
import AviaryServer
import AviaryText
import AviaryWire
import NIOCore
import NIOHTTP1

/// The writes of an unlocked console login: changing nodes and ACLs, and closing sessions. They
/// take the same path as any client's requests.
struct ConsoleWriting: Sendable {
    /// Larger subtrees must be deleted with `aviary shell`, which works in batches.
    private static let maximumDeleted = 10_000

    let monitor: Monitor

    /// - Parameter action: returns nil if the request lacks a required field.
    static func decoding(
        _ action: @escaping @Sendable (Request) -> AdminResponse?
    ) -> @Sendable (AdminRequest) -> AdminResponse {
        { request in
            request.decodedBody(as: Request.Body.self).flatMap {
                action(Request(body: $0, principal: request.principal))
            }
                ?? .error("The request is incomplete.", .badRequest)
        }
    }

    /// The JSON of a request.
    struct Request {
        struct Body: Decodable {
            let path: String?
            /// The version that the browser last saw.
            let version: Int32?
            let data: String?
            let acl: String?
            let below: Int?
            let session: String?
        }

        let body: Body
        let principal: AdminPrincipal

        var path: Path? { body.path.map { Path($0) } }
        var data: [UInt8]? { body.data.flatMap { Base64.decode($0) } }
    }

    // MARK: Nodes

    func create(_ request: Request) -> AdminResponse? {
        guard let path = request.path, let data = request.data else { return nil }
        let persistent: Int32 = 0
        let noParent = path.parent.map { "The parent \($0.shown) does not exist. Create it first." }
        return withACL(of: request) { acl in
            let record = CreateRequest(
                path: path, data: data, acl: acl, flags: persistent, ttlMilliseconds: nil)
            return write(.create, record, request.principal, noNodeSentence: noParent)
        }
    }

    func setData(_ request: Request) -> AdminResponse? {
        guard let path = request.path, let data = request.data, let version = request.body.version
        else {
            return nil
        }
        return write(
            .setData, SetDataRequest(path: path, data: data, version: version), request.principal)
    }

    func setACL(_ request: Request) -> AdminResponse? {
        guard let path = request.path, let version = request.body.version else { return nil }
        return withACL(of: request) { acl in
            write(.setACL, SetACLRequest(path: path, acl: acl, version: version), request.principal)
        }
    }

    private func withACL(of request: Request, _ answer: ([ACL]) -> AdminResponse) -> AdminResponse {
        do {
            return answer(try ACLText.list(lines: request.body.acl ?? ""))
        } catch {
            return .error("The ACL is refused: \(error.reason).", .badRequest)
        }
    }

    /// - Parameter noNodeSentence: replaces the usual one, if the missing node is not the request's own.
    private func write(
        _ code: OpCode, _ record: some WireRecord, _ principal: AdminPrincipal,
        noNodeSentence: String? = nil
    ) -> AdminResponse {
        .later { [monitor] loop in
            InProcessClient.ask(monitor, for: principal.caller, code, record, on: loop)
                .map { outcome -> AdminResponse in
                    if case .refused(.noNode) = outcome, let noNodeSentence {
                        return .error(noNodeSentence, .conflict)
                    }
                    return Self.response(to: outcome)
                }
        }
    }

    // MARK: Deleting

    /// A node's descendants, children before their parents.
    private func paths(below path: Path, _ principal: AdminPrincipal) -> Result<
        ([Path], TreeBranch), AdminResponse
    > {
        do throws(ZooKeeperError) {
            let branch = try monitor.branch(at: path, for: principal)
            guard let paths = try branch.paths(limit: Self.maximumDeleted) else {
                return .failure(
                    .error(
                        "There are more than \(Self.maximumDeleted) nodes below this one. Delete them with: "
                            + "aviary shell deleteall \(path)", .conflict))
            }
            return .success((paths, branch))
        } catch {
            return .failure(.error(Self.sentence(error), .conflict))
        }
    }

    /// Counts the descendants that deleting a node would remove, and the ephemeral ones among those
    /// that the visitor may read.
    func below(_ request: AdminRequest) -> AdminResponse {
        switch paths(below: Path(request.value("path") ?? "/"), request.principal) {
        case .success(let (paths, branch)):
            var ephemerals = 0
            _ = branch.walk { path, node in
                if path != branch.path, node.clientStat.ephemeralOwner != 0 { ephemerals += 1 }
                return .descend
            }
            return .json(
                .object([("count", .number(paths.count)), ("ephemerals", .number(ephemerals))]))
        case .failure(let refusal): return refusal
        }
    }

    /// Deletes a subtree in one transaction, if it still has the number of descendants that the
    /// browser expects.
    func delete(_ request: Request) -> AdminResponse? {
        guard let path = request.path, let version = request.body.version,
            let count = request.body.below
        else { return nil }
        let own = VersionRequest(path: path, version: version)
        if count == 0 { return write(.delete, own, request.principal) }
        switch paths(below: path, request.principal) {
        case .failure(let refusal): return refusal
        case .success(let (paths, _)) where paths.count != count:
            return .error(
                "There are \(paths.count) nodes below it now, and not \(count). Nothing was deleted.",
                .conflict)
        case .success(let (paths, _)):
            let anyVersion: Int32 = -1
            let requests = paths.map { VersionRequest(path: $0, version: anyVersion) } + [own]
            return write(
                .multi, MultiRequest(operations: requests.map { .delete($0) }), request.principal)
        }
    }

    // MARK: Sessions

    func close(_ request: Request) -> AdminResponse? {
        guard let text = request.body.session, text.hasPrefix("0x"),
            let number = UInt64(text.dropFirst(2), radix: 16)
        else { return nil }
        let session = SessionID(Int64(bitPattern: number))
        let principal = request.principal
        // A learner tracks only its own clients' sessions, but its tree has all global ones.
        let isKnown = monitor.read { $0.hasSession(session) || $0.tree.sessions[session] != nil }
        guard isKnown else { return .error("This session has expired or was closed.", .notFound) }
        return .later { [monitor] loop in
            InProcessClient.close(session, monitor, for: principal.caller, on: loop).map {
                outcome in
                monitor.audit(
                    .closeSession, of: session, by: principal.caller, isSuccess: outcome == .done)
                return Self.response(to: outcome)
            }
        }
    }

    // MARK: Outcomes

    private static func response(to outcome: InProcessClient.Outcome) -> AdminResponse {
        switch outcome {
        case .done: .json(.object([]))
        case .refused(.noAuth):
            .json(
                .object([
                    ("error", .string(sentence(.noAuth))),
                    ("advice", .string("Log in as a user that it allows, or as the superuser.")),
                ]), status: .conflict)
        case .refused(let error): .error(sentence(error), .conflict)
        case .tooLarge: .error("This is larger than jute.maxbuffer allows.", .payloadTooLarge)
        case .noSession:
            .error("The server is not serving requests. Nothing was changed.", .serviceUnavailable)
        case .noAnswer:
            .error(
                "The request timed out, but may still be applied. Check before you retry.",
                .gatewayTimeout)
        }
    }

    private static func sentence(_ error: ZooKeeperError) -> String {
        switch error {
        case .badVersion:
            "Somebody has changed this node since you read it. Reload it before you write."
        case .noAuth: "The ACL does not let you do this."
        case .noNode: "There is no such node."
        case .nodeExists: "The node already exists."
        case .notEmpty: "The node has children now. Nothing was deleted."
        case .invalidACL:
            "Invalid ACL: unknown scheme or malformed id."
        case .noChildrenForEphemerals: "Ephemeral nodes have no children."
        case .quotaExceeded: "Quota exceeded."
        case .badArguments: "Invalid path."
        case .notReadOnly: "The server has lost quorum and is in read-only mode."
        default: "The server refuses it: \(error)."
        }
    }
}
