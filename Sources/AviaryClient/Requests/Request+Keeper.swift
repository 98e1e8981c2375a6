package import AviaryWire
import Synchronization

// ClickHouse Keeper's protocol extensions, which Aviary also implements. A server without them
// would close the connection, so the session sends these requests only after `ZooKeeper.supports`
// has confirmed that the server supports them. Otherwise the requests fail with `unimplemented`.

extension ZooKeeper {
    /// Whether the current server supports a feature. The server is queried once per connection.
    package func supports(
        _ feature: KeeperFeatures, timeout: Duration? = nil
    ) async throws(ClientError) -> Bool {
        if features == nil {
            do throws(ClientError) {
                try await submit(.featureFlags(), timeout: timeout).value
            } catch {
                guard error.refusal == .noNode || error.refusal == .noAuth else { throw error }
            }
        }
        return features?.contains(feature) ?? false
    }

    private var features: KeeperFeatures? { driver.state.withLock { $0.session.features } }
}

extension Request where Reply == Void {
    /// Reads Keeper's feature flags. The reply has no value, because `ClientSession` parses and
    /// stores the flags.
    fileprivate static func featureFlags() -> Request {
        Request(.getData(KeeperFeatures.path, watch: false), isAbsolute: true) { _, _ in }
    }

    /// Deletes a subtree in one transaction. A missing node is not an error.
    ///
    /// Fails with `notEmpty` if the subtree has more than `limit` nodes, or is too large for one
    /// transaction.
    package static func removeRecursive(_ path: Path, limit: UInt32 = .max) -> Request {
        let request = VersionRequest(path: path, version: Int32(bitPattern: limit))
        return Request(.removeRecursive(request)) { _, _ in }
    }
}

extension Request where Reply == ListReply {
    /// Lists the children with their stats, and optionally their data.
    ///
    /// Fails with `noAuth` if any child is unreadable, and with `badArguments` if the reply is
    /// too large for the server.
    package static func listChildren(_ path: Path, withData: Bool) -> Request {
        let details = ListRequest.Details(stats: true, data: withData)
        var request = Request(.list(ListRequest(path: path, details: details))) {
            (reader, _) throws(WireError) in try ListReply(from: &reader)
        }
        request.complaint = { list in
            let count = list.names.count
            return list.stats.count == count && list.data.count == (withData ? count : 0)
                ? nil : .unreadable
        }
        return request
    }
}

extension Operation {
    /// The Keeper extension that the server must support; nil for standard ZooKeeper requests.
    var requiredFeature: KeeperFeatures? {
        switch self {
        case .removeRecursive: .removeRecursive
        case .list: .listWithStatAndData
        default: nil
        }
    }
}

extension KeeperFeatures {
    /// Parses the reply to a read of the feature flags. A node with a nonzero czxid is an ordinary
    /// node that a client created at that path, so its data is ignored.
    init(_ header: ReplyHeader, _ reader: inout JuteReader) throws(WireError) {
        let reply = header.error == 0 ? try DataReply(from: &reader) : nil
        self.init(bytes: reply?.stat.czxid == .zero ? reply?.data ?? [] : [])
    }
}
