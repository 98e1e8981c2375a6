import AviaryConfiguration
import AviaryCore
import AviaryServer
import AviaryStorage
import AviarySystem
import AviaryText
import AviaryWire
import NIOCore
import NIOHTTP1
import NIOPosix
import Synchronization
import Zab

/// The console's JSON API, with ids as strings. A visitor who is not logged in has the same read
/// access as an unauthenticated ZooKeeper client at the same address.
struct ConsoleAPI: Sendable {
    /// Longer data is truncated, unless the request has `whole=true`.
    private static let maximumDataBytes = 64 << 10
    private static let maximumPageSize = 500

    let monitor: Monitor
    private let lists = ChildLists()
    /// Reading a log or walking a tree takes a thread of the shared pool, so only one such request
    /// runs at a time.
    private let longRequests = ConnectionCount(limit: 1)
    private let subscribers: EventSubscribers
    private let authenticator: HTTPAuthenticator

    init(_ monitor: Monitor, _ logins: ConsoleLogins) {
        authenticator = HTTPAuthenticator(monitor: monitor, logins: logins)
        self.monitor = monitor
        subscribers = EventSubscribers(monitor)
    }

    /// The server's state, sent as an event every second.
    var state: AdminJSON {
        let disk = monitor.diskStatistics
        let core = monitor.read { core in
            (
                mode: core.mode, serves: core.servesClients, zxid: core.tree.lastProcessedZxid,
                nodes: core.tree.nodeCount, znodeCount: core.znodeCount,
                bytes: core.tree.approximateDataSize,
                connections: core.connectionCount, sessions: core.sessionCount,
                watches: core.watches.count,
                requests: core.statistics.packetsReceived, waiting: core.outstandingCount
            )
        }
        return .object(
            [
                ("version", .string(AviaryVersion.number)), ("mode", .string(core.mode.rawValue)),
                ("serves", .bool(core.serves)), ("zxid", .string("\(core.zxid)")),
                ("nodes", .number(core.nodes)), ("bytes", .number(core.bytes)),
                ("connections", .number(core.connections)), ("sessions", .number(core.sessions)),
                ("watches", .number(core.watches)), ("requests", .number(core.requests)),
                ("waiting", .number(core.waiting)), ("syncs", .number(disk.syncTimes.count)),
                ("syncMilliseconds", .integer(disk.syncTimes.percentile(0.99))),
                ("znodeCount", .number(core.znodeCount)),
                ("logWritable", .bool(monitor.diskFaults.log == nil)),
                ("logError", monitor.diskFaults.log.map { .string($0) } ?? .null),
                ("uptime", .integer(monitor.uptimeMilliseconds)),
            ] + monitor.names)
    }

    func events(_ request: AdminRequest) -> AdminResponse {
        let access = { @Sendable () -> EventSubscribers.Access in
            let principal = authenticator.refreshed(request.principal, of: request)
            if principal.refusalOfNodes != nil { return .none }
            if principal.isAdministrator { return .all }
            return .permitted(monitor.read { $0.reader(with: principal.identities) })
        }
        let subscribe = { @Sendable (channel: any Channel) in
            let isAdmitted = subscribers.add(channel, access: access) { state.line }
            if !isAdmitted { channel.close(promise: nil) }
        }
        return AdminResponse(stream: .events(subscribe), contentType: "text/event-stream", body: "")
    }

    // MARK: The tree

    private func identities(_ request: AdminRequest) -> [Identity] {
        request.principal.identities
    }

    private func refusal(_ error: ZooKeeperError) -> AdminResponse {
        if error == .noNode { return .error("There is no such node.", .notFound) }
        return .error(
            "The ACL of this node does not let you read it. Log in as a user that it allows, or as the superuser.",
            .forbidden)
    }

    func children(_ request: AdminRequest) -> AdminResponse {
        let path = Path(request.value("path") ?? "/")
        let found: (TreeSnapshot, NodeID)
        do throws(ZooKeeperError) {
            let own = identities(request)
            found = try monitor.read { core in
                Result<(TreeSnapshot, NodeID), ZooKeeperError> { () throws(ZooKeeperError) in
                    try core.children(at: path, for: own)
                }
            }.get()
        } catch {
            return refusal(error)
        }
        let (tree, parent) = found
        let all = lists.names(of: parent, at: path, in: tree)
        let match = ByteString(request.value("match") ?? "")
        let after = request.value("after").map { ByteString($0) }
        let limit = min(Self.maximumPageSize, request.value("limit").flatMap { Int($0) } ?? 200)
        let named = match.bytes.isEmpty ? all : all.filter { $0.name.contains(match) }
        let start =
            after.map { last in named.partitioningIndex { $0.name > last } }
            ?? request.value("start").flatMap { Int($0) } ?? 0
        let reader = monitor.read { core in core.reader(with: identities(request)) }
        let page = named.dropFirst(max(0, start)).prefix(max(0, limit)).map { child -> AdminJSON in
            guard reader.mayRead(tree.examinedACL(of: child.id)) else {
                let hidden = ["children", "bytes", "ephemeral"].map { ($0, AdminJSON.null) }
                return .object([("name", .string("\(child.name)"))] + hidden)
            }
            let stat = tree.stat(of: child.id)
            return .object([
                ("name", .string("\(child.name)")), ("children", .number(stat.numChildren)),
                ("bytes", .number(stat.dataLength)), ("ephemeral", .bool(stat.ephemeralOwner != 0)),
            ])
        }
        return .json(
            .object([
                ("path", .string("\(path)")), ("count", .number(named.count)),
                ("start", .number(max(0, start))), ("children", .array(page)),
            ]))
    }

    func node(_ request: AdminRequest) -> AdminResponse {
        let limit = request.value("whole") == "true" ? Int.max : Self.maximumDataBytes
        return withNode(request) { .json(Self.json(of: $0, at: $1, maximumDataBytes: limit)) }
    }

    /// Looks for the owner of an ephemeral node on every member.
    func owner(_ request: AdminRequest, _ survey: ConsoleSurvey) -> AdminResponse {
        withNode(request) { node, _ in
            let owner = node.stat.ephemeralOwner
            guard owner != 0 else { return .error("This node is not ephemeral.", .conflict) }
            return survey.response(OwnerReport(session: SessionID(owner)).json)
        }
    }

    /// Calls `body` if the requested node exists and the visitor may read it.
    private func withNode(
        _ request: AdminRequest, _ body: (NodeView, Path) -> AdminResponse
    ) -> AdminResponse {
        let path = Path(request.value("path") ?? "/")
        let own = identities(request)
        let found = monitor.read { core in
            Result<NodeView, ZooKeeperError> { () throws(ZooKeeperError) in
                try core.nodeView(at: path, for: own)
            }
        }
        do throws(ZooKeeperError) {
            return body(try found.get(), path)
        } catch {
            return refusal(error)
        }
    }

    private static func json(of node: NodeView, at path: Path, maximumDataBytes: Int) -> AdminJSON {
        let stat = node.stat
        let data = node.data ?? []
        var members: [(key: String, value: AdminJSON)] = [
            ("path", .string("\(path)")), ("isNull", .bool(node.data == nil)),
            ("bytes", .number(data.count)),
            ("data", .string("\(Base64.encode(Array(data.prefix(maximumDataBytes))))")),
            ("isCut", .bool(data.count > maximumDataBytes)), ("czxid", .string("\(stat.czxid)")),
            ("mzxid", .string("\(stat.mzxid)")), ("pzxid", .string("\(stat.pzxid)")),
            ("created", .integer(stat.ctime)), ("changed", .integer(stat.mtime)),
            ("version", .number(stat.version)), ("childrenVersion", .number(stat.cversion)),
            ("aclVersion", .number(stat.aversion)), ("children", .number(stat.numChildren)),
            (
                "acl",
                .array(
                    node.acl.map { entry in
                        .object([
                            ("scheme", .string("\(entry.identity.scheme)")),
                            ("id", .string("\(entry.identity.id)")),
                            ("permissions", .string(ACLText.letters(entry.permissions))),
                        ])
                    })
            ), ("watchers", .array(node.watchers.map { .string("\($0)") })),
        ]
        if stat.ephemeralOwner != 0 {
            members.append(("owner", .string("\(SessionID(stat.ephemeralOwner))")))
            if let owner = node.owner { members.append(("ownerAddress", .string(owner.text))) }
        }
        return .object(members)
    }

    func search(_ request: AdminRequest) -> AdminResponse {
        do throws(AdminResponse) {
            return walk(request, try TreeSearch(request.value("text") ?? "").response)
        } catch {
            return error
        }
    }

    func export(_ request: AdminRequest) -> AdminResponse { walk(request, TreeExport.response) }

    /// Runs `body` on a snapshot of the requested subtree. The server's lock is held only to take
    /// the snapshot, which is O(1).
    private func walk(
        _ request: AdminRequest, _ body: @escaping @Sendable (TreeBranch) -> AdminResponse
    ) -> AdminResponse {
        longRequest {
            do throws(ZooKeeperError) {
                let path = Path(request.value("path") ?? "/")
                return body(try monitor.branch(at: path, for: request.principal))
            } catch {
                return refusal(error)
            }
        }
    }

    /// Returns a node's history, even if the node has been deleted.
    func history(_ request: AdminRequest) -> AdminResponse {
        longRequest { readHistory(of: Path(request.value("path") ?? "/")) }
    }

    private func longRequest(_ body: @escaping @Sendable () -> AdminResponse) -> AdminResponse {
        .later { loop in
            let done = loop.makePromise(of: Void.self)
            let response =
                longRequests.enter(until: done.futureResult)
                ? NIOThreadPool.singleton.runIfActive(eventLoop: loop, body)
                : loop.makeSucceededFuture(.busy)
            return response.always { _ in done.succeed() }
        }
    }

    private func readHistory(of path: Path) -> AdminResponse {
        let clients = monitor.read { $0.connectionViews }
        let history: NodeHistory
        do throws(StorageError) {
            let logs = monitor.settings.logDirectory
            history = try NodeHistory(of: path, in: logs)
        } catch {
            return .error("The log cannot be read: \(error)", .internalServerError)
        }
        let changes = history.changes.map { kind, header -> AdminJSON in
            let client = clients.first { $0.session == header.session }
            return .object([
                ("kind", .string(kind.rawValue)), ("zxid", .string("\(header.zxid)")),
                ("time", .integer(header.time)), ("session", .string("\(header.session)")),
                ("address", client.map { .string($0.remote.text) } ?? .null),
            ])
        }
        return .json(
            .object([("changes", .array(changes)), ("isWhole", .bool(history.isWhole))]))
    }

    // MARK: Clients

    /// Only administrators see the clients' authenticated identities.
    func sessions(for principal: AdminPrincipal) -> AdminJSON {
        let views = monitor.read { $0.connectionViews }
        let ephemerals = monitor.ephemerals(for: principal)
        let counts = Dictionary(uniqueKeysWithValues: ephemerals.map { ($0.session, $0.paths) })
        return .object([
            (
                "sessions",
                .array(
                    views.filter { $0.session != .none }.map { view in
                        let statistics = view.statistics
                        let identities = view.identities.filter {
                            principal.isAdministrator || $0.scheme == "ip"
                        }
                        let paths = counts[view.session] ?? []
                        return .object([
                            ("session", .string("\(view.session)")),
                            ("address", .string(view.remote.text)),
                            ("encrypted", .bool(view.isEncrypted)),
                            ("identities", .array(identities.map { .string($0.consoleText) })),
                            ("timeout", .number(view.timeoutMilliseconds)),
                            ("since", .integer(statistics.establishedAt)),
                            ("last", .string(statistics.lastOperation?.shortName ?? "")),
                            ("requests", .number(statistics.received)),
                            ("latency", .double(statistics.latency.average.toFourDecimals)),
                            ("ephemerals", .number(paths.count)),
                            ("paths", .array(paths.prefix(100).map { .string("\($0)") })),
                        ])
                    })
            ), ("tenants", TenantUsageReport(monitor: monitor).json),
        ])
    }

    func watches(for principal: AdminPrincipal) -> AdminJSON {
        let watches = monitor.watchedPaths.filter { monitor.isVisible($0.path, to: principal) }
            .map {
                (
                    path: $0.path, modes: WatchModes($0.watchers.map(\.modes)),
                    sessions: $0.watchers.map(\.session)
                )
            }
        let mostWatched = watches.sorted {
            ($1.sessions.count, $0.path) < ($0.sessions.count, $1.path)
        }
        let kinds: [(WatchModes, String)] = [
            (.data, "data"), (.child, "children"), (.persistent, "persistent"),
            (.persistentRecursive, "recursive"),
        ]
        let paths = mostWatched.prefix(Self.maximumPageSize).map { path, modes, sessions in
            AdminJSON.object([
                ("path", .string("\(path)")), ("count", .number(sessions.count)),
                ("kinds", .texts(kinds.filter { modes.contains($0.0) }.map(\.1))),
                ("sessions", .texts(sessions.sorted().prefix(20).map { "\($0)" })),
            ])
        }
        return .object([("count", .number(watches.count)), ("paths", .array(paths))])
    }
}

/// Caches sorted child lists until they change, because large ones are fetched page by page.
private final class ChildLists: Sendable {
    private struct List: Sendable {
        let path: Path
        let changedAt: Zxid
        let version: Int32
        let names: [(name: ByteString, id: NodeID)]
    }

    private static let maximumLists = 8
    private let kept = Mutex<[List]>([])

    func names(
        of parent: NodeID, at path: Path, in tree: TreeSnapshot
    ) -> [(name: ByteString, id: NodeID)] {
        let stat = tree.stat(of: parent)
        let known = kept.withLock { lists in
            lists.first {
                $0.path == path && $0.changedAt == stat.pzxid && $0.version == stat.cversion
            }
        }
        if let known { return known.names }
        let names = tree.childNames(of: parent)
        kept.withLock { lists in
            lists.removeAll { $0.path == path }
            if lists.count >= Self.maximumLists { lists.removeFirst() }
            lists.append(
                List(path: path, changedAt: stat.pzxid, version: stat.cversion, names: names))
        }
        return names
    }
}

extension ByteString {
    fileprivate func contains(_ other: ByteString) -> Bool {
        let (own, wanted) = (bytes, other.bytes)
        guard wanted.count <= own.count else { return false }
        return (0...(own.count - wanted.count)).contains { start in
            own[start..<start + wanted.count].elementsEqual(wanted)
        }
    }
}

extension Identity {
    /// The identity without its password hash.
    fileprivate var consoleText: String {
        "\(scheme):\(digestUser ?? id)"
    }
}
