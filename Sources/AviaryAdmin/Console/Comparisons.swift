import AviaryConfiguration
import AviaryCore
import AviaryServer
import AviaryStorage
import AviarySystem
import AviaryText
import AviaryWire
import NIOHTTP1
import NIOPosix
import Synchronization
import Zab

/// Compares the tree at two points in time, or with another server's, for the console. One
/// comparison runs at a time, on a thread that no client depends on. The page polls until its
/// result is ready.
final class Comparisons: Sendable {
    private struct Query: Hashable, Sendable {
        /// A zxid such as `0x1f`, or a time.
        let from: String
        /// The point to compare with; empty for the current tree.
        let to: String
    }

    private struct State {
        var isBusy = false
        /// Completed results, each removed once it has been returned. `at` is in monotonic
        /// milliseconds.
        var answers: [(query: Query, answer: AdminResponse, at: Int64)] = []
    }

    /// How long a result is kept, in milliseconds. This is short because a waiting page polls again
    /// immediately, and the same query may have a different result later.
    private static let maximumWait: Int64 = 10_000
    /// The size limit of a compared tree. Up to two trees are loaded at once, so larger trees would
    /// take memory that clients need.
    private static let maximumTreeBytes = 96 << 20
    private static let bytesPerSecond = 64 << 20

    private let monitor: Monitor
    private let state = Mutex(State())

    init(_ monitor: Monitor) {
        self.monitor = monitor
    }

    func compareMoments(_ request: AdminRequest) -> AdminResponse {
        let query = Query(from: request.value("from") ?? "", to: request.value("to") ?? "")
        let now = Clock.now.monotonicMilliseconds
        let (answer, isNext) = state.withLock { state -> (AdminResponse?, Bool) in
            state.answers.removeAll { now - $0.at > Self.maximumWait }
            if let index = state.answers.firstIndex(where: { $0.query == query }) {
                return (state.answers.remove(at: index).answer, false)
            }
            defer { state.isBusy = true }
            return (nil, !state.isBusy)
        }
        if let answer { return answer }
        if isNext { NIOThreadPool.singleton.submit { _ in self.work(on: query) } }
        return .json(.object([("isReady", .bool(false))]))
    }

    private func work(on query: Query) {
        let answer = Self.answer { () throws(StorageError) in try compare(query) }
        state.withLock { state in
            state.isBusy = false
            state.answers.append((query, answer, Clock.now.monotonicMilliseconds))
        }
    }

    private static func answer(_ body: () throws(StorageError) -> AdminJSON) -> AdminResponse {
        do throws(StorageError) {
            return .json(try body())
        } catch {
            return .error("\(error.message).", .badRequest)
        }
    }

    /// Compares another server's snapshot with this server's tree at the same zxid.
    func compareUpload(_ request: AdminRequest) -> AdminResponse {
        guard let upload = request.upload else {
            return .error(
                "Another snapshot is being sent, or dataDir cannot be written; try again soon.",
                .serviceUnavailable)
        }
        let isFree = state.withLock { state in
            defer { state.isBusy = true }
            return !state.isBusy
        }
        guard isFree else {
            return .error("Another comparison is running; try again soon.", .serviceUnavailable)
        }
        return .later { loop in
            NIOThreadPool.singleton.runIfActive(eventLoop: loop) {
                defer { self.state.withLock { $0.isBusy = false } }
                return Self.answer { () throws(StorageError) in
                    try self.compare(upload)
                }
            }
        }
    }

    // MARK: Trees

    private func liveTree() throws(StorageError) -> TreeSnapshot {
        guard let tree = monitor.read({ $0.isTreeLoaded ? $0.tree.snapshot : nil }) else {
            throw StorageError(
                .missing, "this member is replacing its tree; try again when it serves")
        }
        return tree
    }

    private func compare(_ query: Query) throws(StorageError) -> AdminJSON {
        try checkSize()
        let first = try tree(at: try Self.target(query.from))
        let second =
            query.to.isEmpty
            ? try liveTree()
            : try tree(at: try Self.target(query.to))
        return differences(of: first, at: first.zxid, and: second)
    }

    private func compare(
        _ upload: Upload
    ) throws(StorageError) -> AdminJSON {
        let files = try upload.files()
        try checkSize()
        var restoration = Restoration(Restoration.Settings(recovery: recoverySettings))
        let other = try restoration.prepare(snapshots: files, logs: files).snapshot
        let last = restoration.recovery.start?.reach ?? other.newestVisibleZxid
        return differences(
            of: other, at: last, and: try tree(at: .zxid(last)))
    }

    /// Checks the tree's size in order to fail early; recovery would enforce the same limit.
    private func checkSize() throws(StorageError) {
        let bytes = monitor.read { $0.tree.estimatedMemoryBytes }
        if bytes > Self.maximumTreeBytes { throw .treeTooLarge }
    }

    private func differences(
        of first: TreeSnapshot, at zxid: Zxid, and second: TreeSnapshot
    ) -> AdminJSON {
        var list = DifferenceList()
        TreeDifference.forEachNode(of: first, and: second) { path, one, other in
            list.add(path, one, first.acls, other, second.acls)
        }
        return .object(
            [
                ("isReady", .bool(true)), ("from", .string("\(zxid)")),
                ("to", .string("\(second.zxid)")),
            ] + list.members)
    }

    private func files(
        _ directory: KeyPath<ServerConfiguration, String>
    ) throws(StorageError) -> ReadOnlyFiles<PosixFiles> {
        let path = monitor.settings[keyPath: directory]
        var pace = Pace(bytesPerSecond: Self.bytesPerSecond)
        return ReadOnlyFiles(
            try PosixFiles(reading: "\(path)/\(Recovery.versionDirectory)")
        ) { pace.wrote($0) }
    }

    private var recoverySettings: Recovery.Settings {
        var settings = Recovery.Settings(hashSeed: .random(in: 1...UInt64.max))
        settings.extendedTypes = true
        settings.maximumTreeBytes = Self.maximumTreeBytes
        settings.keepsOrphans = monitor.settings.ensemble != nil
        return settings
    }

    private static func target(_ moment: String) throws(StorageError) -> Restoration.Target {
        if moment.hasPrefix("0x"), let zxid = UInt64(moment.dropFirst(2), radix: 16) {
            return .zxid(Zxid(Int64(bitPattern: zxid)))
        }
        if let time = Timestamp(moment) { return .time(time.milliseconds) }
        throw StorageError(
            .failed,
            "Enter a zxid (0x1f) or a time in UTC (2026-11-21 04:46)")
    }

    private func tree(at target: Restoration.Target) throws(StorageError) -> TreeSnapshot {
        var settings = Restoration.Settings(recovery: recoverySettings)
        settings.target = target
        var restoration = Restoration(settings)
        let tree = try restoration.prepare(
            snapshots: try files(\.dataDir), logs: try files(\.dataLogDir))
        return tree.snapshot
    }
}

/// The differences that a page shows, and how many there are of each kind.
private struct DifferenceList {
    private enum Kind: String {
        case added, removed, changed
    }

    private struct Item {
        let kind: Kind
        let path: Path
        let before: TreeSnapshot.Node?
        let after: TreeSnapshot.Node?
        let hasOtherACL: Bool
    }

    private static let maximumItems = 300
    private static let maximumDataBytes = 4 << 10

    private var items: [Item] = []
    private var counts: [Kind: Int] = [:]

    /// Compares a node in the two trees; nil means that the node is absent from that tree.
    mutating func add(
        _ path: Path, _ one: TreeSnapshot.Node?, _ acls: ACLTable, _ other: TreeSnapshot.Node?,
        _ otherACLs: ACLTable
    ) {
        // Skip nodes where only the children changed, since the children are listed separately.
        let isAlike =
            one.map { [$0.stat.czxid, $0.stat.mzxid] }
            == other.map { [$0.stat.czxid, $0.stat.mzxid] }
        let list = one.map { acls[$0.acl] }
        let otherList = other.map { otherACLs[$0.acl] }
        if isAlike && list == otherList { return }
        let kind: Kind = one == nil ? .added : other == nil ? .removed : .changed
        counts[kind, default: 0] += 1
        guard items.count < Self.maximumItems else { return }
        items.append(
            Item(
                kind: kind, path: path, before: one, after: other,
                hasOtherACL: kind == .changed && list != otherList))
    }

    var members: [(key: String, value: AdminJSON)] {
        let list = items.map { item -> AdminJSON in
            .object([
                ("kind", .string(item.kind.rawValue)), ("path", .string("\(item.path)")),
                ("before", Self.data(of: item.before)), ("after", Self.data(of: item.after)),
                ("hasOtherACL", .bool(item.hasOtherACL)),
            ])
        }
        let numbers = [Kind.added, .removed, .changed].map {
            kind -> (key: String, value: AdminJSON) in
            (kind.rawValue, .number(counts[kind] ?? 0))
        }
        return numbers + [("differences", .array(list))]
    }

    /// A prefix of the node's data; null if the node or its data is absent.
    private static func data(of node: TreeSnapshot.Node?) -> AdminJSON {
        guard let data = node?.data else { return .null }
        return .string("\(Base64.encode(Array(data.prefix(maximumDataBytes))))")
    }
}
