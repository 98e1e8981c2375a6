package import AviaryWire

/// The fields of a transaction, as `aviary log` and the change feed print them.
extension JSONWriter {
    /// Looked up, since describing an enum's case is slow.
    private static let typeNames = Dictionary(
        uniqueKeysWithValues: OpCode.allCases.map { ($0.rawValue, "\($0)") })

    /// - Parameter time: the header's time as text.
    package mutating func add(_ header: TxnHeader, time: String) {
        add("zxid", header.zxid)
        add("time", time)
        add("timeMilliseconds", header.time)
        add("session", header.session)
        add("cxid", header.cxid)
    }

    /// - Parameter owner: the session to name in the create of an ephemeral node; nil to name none.
    package mutating func add(_ type: OpCode, _ txn: Txn, withData: Bool, owner: SessionID? = nil) {
        add("type", Self.typeNames[type.rawValue] ?? "")
        switch txn {
        case .createSession(let timeout): add("timeoutMilliseconds", timeout)
        case .closeSession(let paths):
            if let paths { add("ephemerals", paths.map(\.description)) }
        case .create(let create):
            add("path", create.path)
            add(data: create.data, withBytes: withData)
            add("acl", create.acl)
            add("ephemeral", create.isEphemeral)
            if create.isEphemeral, let owner { add("ephemeralOwner", owner) }
            if let version = create.parentCVersion { add("parentCversion", version) }
            if type == .createTTL { add("ttlMilliseconds", create.ttlMilliseconds) }
        case .delete(let path): add("path", path)
        case .setData(let path, let data, let version):
            add("path", path)
            add(data: data, withBytes: withData)
            add("version", version)
        case .setACL(let path, let acl, let version):
            add("path", path)
            add("acl", acl)
            add("version", version)
        case .check(let path, let version):
            add("path", path)
            add("version", version)
        case .multi(let parts):
            add("refused", txn.isRefused)
            beginArray("operations")
            for part in parts {
                beginObject()
                add(part.type, part.txn, withData: withData, owner: owner)
                endObject()
            }
            endArray()
        case .error(let code): add("error", code)
        }
    }
}
