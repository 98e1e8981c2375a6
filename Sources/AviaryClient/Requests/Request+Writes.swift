public import AviaryWire

extension Request where Reply == CreatedNode {
    /// Creates a node. Null data is not the same as empty data.
    ///
    /// `ttl` applies to the TTL modes: the node is deleted once it has no children and has been
    /// unmodified for this long.
    public static func create(
        _ path: Path, _ data: [UInt8]? = [], acl: [ACL] = ACL.clientDefault,
        mode: CreateMode = .persistent, ttl: Duration? = nil
    ) -> Request {
        let (code, request) = createRequest(path, data, acl, mode, ttl)
        return Request(.create(code, request)) { (reader, context) throws(WireError) in
            let reply = try CreateReply(from: &reader)
            return CreatedNode(
                path: reply.path.stripped(of: context.chroot), stat: reply.stat,
                sentAt: context.sentAt)
        }
    }
}

func createRequest(
    _ path: Path, _ data: [UInt8]?, _ acl: [ACL], _ mode: CreateMode, _ ttl: Duration?
) -> (OpCode, CreateRequest) {
    let code: OpCode =
        switch mode {
        case .container: .createContainer
        case .persistentWithTTL, .persistentSequentialWithTTL: .createTTL
        case .persistent, .ephemeral, .persistentSequential, .ephemeralSequential: .create2
        }
    let request = CreateRequest(
        path: path, data: data, acl: acl, flags: mode.rawValue, ttlMilliseconds: ttl?.milliseconds)
    return (code, request)
}

extension Request where Reply == Void {
    /// Deletes a node. `version` is the expected version; nil matches any.
    public static func delete(_ path: Path, version: Int32? = nil) -> Request {
        Request(.delete(VersionRequest(path: path, version: version ?? -1))) { _, _ in }
    }

    /// Waits until the server has applied all earlier commits, so that a later read sees them.
    public static func sync(_ path: Path = .root) -> Request {
        Request(.sync(path)) { _, _ in }
    }

    /// Authenticates this connection and all later ones with a credential.
    public static func addAuth(scheme: String, _ credential: [UInt8]) -> Request {
        Request(.auth(AuthPacket(scheme: ByteString(scheme), auth: credential))) { _, _ in }
    }

    /// Removes all of this session's watches of the given kind on the path.
    public static func removeWatches(_ path: Path, kind: WatchKind = .any) -> Request {
        Request(.removeWatches(WatchRequest(path: path, type: kind.rawValue))) { _, _ in }
    }
}

extension Request where Reply == ContinuousClock.Instant {
    /// A sync that returns its send time.
    static func syncTime() -> Request {
        Request(.sync(.root)) { (_, context) throws(WireError) in context.sentAt }
    }
}

extension Request where Reply == Stat {
    /// Sets a node's data. `version` is the expected version; nil matches any.
    public static func setData(
        _ path: Path, _ data: [UInt8]?, version: Int32? = nil
    ) -> Request {
        let request = SetDataRequest(path: path, data: data, version: version ?? -1)
        return Request(.setData(request)) { (reader, _) throws(WireError) in
            try Stat(from: &reader)
        }
    }

    /// Sets a node's ACL. `version` is the expected `aversion`; nil matches any.
    public static func setACL(
        _ path: Path, _ acl: [ACL], version: Int32? = nil
    ) -> Request {
        let request = SetACLRequest(path: path, acl: acl, version: version ?? -1)
        return Request(.setACL(request)) { (reader, _) throws(WireError) in
            try Stat(from: &reader)
        }
    }
}

extension Request where Reply == MultiResults {
    /// Applies the operations atomically.
    public static func multi(_ operations: Multi) -> Request {
        let request = MultiRequest(operations: operations.fencedOperations)
        var multi = Request(.multi(request)) { (reader, context) throws(WireError) in
            MultiResults(replies: try MultiReply.readList(from: &reader), context)
        }
        multi.complaint = { [handlers = operations.missingNodeHandlers] results in
            if let (index, code) = results.failure {
                if code == ZooKeeperError.noNode.rawValue { handlers[index]?() }
                return .refused(index: index, code: code)
            }
            return results.answers(request.operations) ? nil : .unreadable
        }
        return multi
    }
}

extension Request where Reply == NodeData {
    /// Reconfigures the ensemble incrementally. `joining` lists `server.N=host:port:port;port`
    /// entries, and `leaving` lists server ids.
    ///
    /// `version` is the expected configuration version; nil matches any.
    public static func reconfig(
        joining: [String], leaving: [String], version: Int64? = nil
    ) -> Request {
        reconfig(
            ReconfigRequest(
                joining: joining.isEmpty ? nil : ByteString(joining.joined(separator: ",")),
                leaving: leaving.isEmpty ? nil : ByteString(leaving.joined(separator: ",")),
                members: nil, currentConfigID: version ?? -1))
    }

    /// Replaces the ensemble's entire membership.
    public static func reconfig(members: [String], version: Int64? = nil) -> Request {
        reconfig(
            ReconfigRequest(
                joining: nil, leaving: nil,
                members: ByteString(members.joined(separator: ",")),
                currentConfigID: version ?? -1))
    }

    private static func reconfig(_ request: ReconfigRequest) -> Request {
        Request(.reconfig(request)) { (reader, _) throws(WireError) in
            NodeData(try DataReply(from: &reader))
        }
    }
}

extension Duration {
    var milliseconds: Int64 {
        let (seconds, attoseconds) = components
        return seconds.multipliedReportingOverflow(by: 1000).partialValue
            &+ attoseconds / 1_000_000_000_000_000
    }
}
