package import AviaryClient
import AviaryText

/// Checks whether the servers would accept a set of writes, before any of them is made.
///
/// Rather than duplicating the servers' rules, it sends one write of each kind, in a form that
/// passes all other checks and is then certain to fail. That leaves a failed transaction in the
/// log, and changes no node.
package struct WriteDryRun: Sendable {
    /// The attributes that decide whether a node may be created, apart from its parent and size.
    package struct Attributes: Hashable, Sendable {
        package let acl: [ACL]
        package let mode: CreateMode
        package let ttl: Duration?

        package init(acl: [ACL], mode: CreateMode, ttl: Duration?) {
            self.acl = acl
            self.mode = mode
            self.ttl = ttl
        }

        package func creation(of path: Path, _ data: [UInt8]?) -> Request<CreatedNode> {
            .create(path, data, acl: acl, mode: mode, ttl: ttl)
        }
    }

    /// A write that would fail.
    package struct Refusal: Error {
        package let path: Path
        /// A description of the problem, as a clause that includes the path.
        package let problem: String
        /// The server's error; nil if a limit of size or work is exceeded.
        package let cause: ClientError?
    }

    /// The location at which a write is tried in the dry run.
    private struct Place {
        /// The nearest existing node, or the root if that is a chroot which does not exist yet.
        let base: Path
        /// If the real parent has yet to be created or given its new ACL, the dry run creates a
        /// stand-in with these attributes below `base`. Nil if `base` itself serves as the parent.
        let standIn: Attributes?
        /// Whether the real run changes the ACL of `base` first. If so, a refusal to create the
        /// stand-in under the current ACL is inconclusive.
        let isChanging: Bool
    }

    /// A class of writes that all succeed or all fail, so that only one of them has to be tried.
    private enum Kind: Hashable {
        /// A node creation; with nil attributes, a step that advances a sequence counter.
        case child(Attributes?, base: Path?, standIn: Attributes?)
        case overwrite(from: [ACL], to: [ACL]?)
    }

    private static let window = 64
    private static let childName = "aviary-rehearsal"
    /// A version that no node has in practice. It must not be -1, which matches any version.
    private static let wrongVersion = Int32.min / 2

    private var creations: [Path] = []
    private var created: [Path: (attributes: Attributes, top: Path)] = [:]
    private var overwrites: [(path: Path, acl: [ACL]?)] = []
    private var largest: (path: Path, byteCount: Int)?

    package init() {}

    /// Adds a node that does not exist. Parents come before their children.
    package mutating func create(_ path: Path, _ attributes: Attributes, dataByteCount: Int) {
        creations.append(path)
        created[path] = (attributes, path.parent.flatMap { created[$0]?.top } ?? path)
        let flagBytes = attributes.ttl == nil ? 4 : 12
        noteRequest(for: path, 4 + dataByteCount + Self.byteCount(of: attributes.acl) + flagBytes)
    }

    /// - Parameter acl: nil if the ACL stays as it is.
    package mutating func overwrite(_ path: Path, acl: [ACL]?, dataByteCount: Int) {
        overwrites.append((path, acl))
        noteRequest(for: path, max(4 + dataByteCount, Self.byteCount(of: acl ?? [])) + 4)
    }

    package static func byteCount(of acl: [ACL]) -> Int {
        acl.reduce(4) { $0 + 12 + $1.identity.scheme.bytes.count + $1.identity.id.bytes.count }
    }

    /// Tracks the largest request. A request's size is the sum of its header, path and body.
    private mutating func noteRequest(for path: Path, _ bodyByteCount: Int) {
        let byteCount = 12 + path.bytes.count + bodyByteCount
        if byteCount > largest?.byteCount ?? 0 { largest = (path, byteCount) }
    }

    /// - Throws: `Refusal`, or `ClientError` if the servers cannot be asked.
    package func run(counters: ChildCounters.Plan?, _ zk: ZooKeeper) async throws {
        try await checkSize(zk)
        var seen: Set<Kind> = []
        let newACLs = try await checkOverwrites(&seen, zk)
        for path in creations {
            guard let parent = path.parent else { continue }
            let place =
                path == .root
                ? Place(base: .root, standIn: nil, isChanging: false)
                : place(below: parent, newACLs)
            try await tryWrite(created[path]?.attributes, at: place, for: path, &seen, zk)
        }
        for (parent, _) in counters?.advances ?? [] {
            try await tryWrite(nil, at: place(below: parent, newACLs), for: parent, &seen, zk)
        }
    }

    /// Whether a new node's ACL lets this login set its data.
    package func maySetData(ofCreated path: Path, _ zk: ZooKeeper) async throws(ClientError) -> Bool
    {
        guard let (attributes, top) = created[path], let base = top.parent else { return false }
        var multi = Multi()
        multi.create(base / Self.childName, attributes)
        multi.setData(base / Self.childName, nil)
        guard let error = await failure(of: multi, zk) else { return true }
        if error.refusal == nil { throw error }
        return false
    }

    private func place(below parent: Path, _ newACLs: [Path: [ACL]]) -> Place {
        let base = created[parent]?.top.parent ?? parent
        let changed = newACLs[parent].map { Attributes(acl: $0, mode: .persistent, ttl: nil) }
        return Place(
            base: base, standIn: created[parent]?.attributes ?? changed,
            isChanging: newACLs[base] != nil)
    }

    /// - Parameter attributes: the new node's attributes; nil for a step that advances a sequence
    ///   counter.
    private func tryWrite(
        _ attributes: Attributes?, at place: Place, for path: Path, _ seen: inout Set<Kind>,
        _ zk: ZooKeeper
    ) async throws {
        let base = place.standIn == nil || place.isChanging ? place.base : nil
        guard seen.insert(.child(attributes, base: base, standIn: place.standIn)).inserted else {
            return
        }
        // Nothing exists in a new chroot, so the first node is the chroot itself.
        var child = created[.root] == nil ? place.base / Self.childName : .root
        var multi = Multi()
        if let standIn = place.standIn {
            multi.create(child, standIn)
            child = child / Self.childName
        }
        multi.create(
            child, attributes ?? Attributes(acl: ACL.openToAll, mode: .persistent, ttl: nil))
        if attributes == nil { multi.delete(child) }
        guard let error = await failure(of: multi, zk) else { return }
        let isStandInRefused = error.failedOperation == 0 && error.refusal == .noAuth
        if place.isChanging, isStandInRefused || error.refusal == .quotaExceeded { return }
        let action = attributes == nil ? "advance the sequence counter of" : "create"
        throw Self.refusal(error, to: action, path)
    }

    private func checkSize(_ zk: ZooKeeper) async throws {
        guard let (path, byteCount) = largest else { return }
        let total = byteCount + (zk.chroot?.bytes.count ?? 0)
        let problem = "\(path.shown) needs a request of \(total) bytes"
        let limit = zk.configuration.maximumRequestBytes
        if total > limit {
            throw Refusal(path: path, problem: "\(problem), and the limit is \(limit)", cause: nil)
        }
        if try await !zk.acceptsRequest(byteCount: byteCount) {
            throw Refusal(
                path: path,
                problem:
                    "\(problem), and the server closed the connection at that length; check its jute.maxbuffer",
                cause: nil)
        }
    }

    /// - Returns: the new ACLs of the nodes whose ACL will change.
    private func checkOverwrites(
        _ seen: inout Set<Kind>, _ zk: ZooKeeper
    ) async throws -> [Path: [ACL]] {
        var changing: [Path: [ACL]] = [:]
        for start in stride(from: 0, to: overwrites.count, by: Self.window) {
            let batch = overwrites[start...].prefix(Self.window).map {
                ($0.path, $0.acl, zk.submit(.getACL($0.path)))
            }
            for (path, acl, read) in batch {
                var live: [ACL] = []
                do throws(ClientError) {
                    live = try await read.value.acl
                } catch {
                    // A client that may not read the ACL may not set it either; the dry-run write
                    // below reports that.
                    guard error.refusal == .noAuth || error.refusal == .noNode else { throw error }
                }
                if let acl, Set(acl) != Set(live) { changing[path] = acl }
                guard seen.insert(.overwrite(from: live, to: acl)).inserted else { continue }
                var multi = Multi()
                multi.setData(path, nil)
                if let error = await failure(of: multi, zk) {
                    throw Self.refusal(error, to: "overwrite", path)
                }
                guard let acl else { continue }
                do {
                    _ = try await zk.submit(.setACL(path, acl, version: Self.wrongVersion)).value
                } catch {
                    if error.refusal == .badVersion { continue }
                    throw Self.refusal(error, to: "set the ACL of", path)
                }
            }
        }
        return changing
    }

    /// Sends the operations, followed by two checks that cannot both succeed.
    ///
    /// - Returns: nil if only the checks failed.
    private func failure(of operations: Multi, _ zk: ZooKeeper) async -> ClientError? {
        var multi = operations
        multi.check(.root, version: 0)
        multi.check(.root, version: 1)
        do {
            _ = try await zk.submit(.multi(multi)).value
        } catch {
            if error.failedOperation ?? 0 < operations.count { return error }
        }
        return nil
    }

    private static func refusal(_ error: ClientError, to action: String, _ path: Path) -> any Error
    {
        guard error.refusal != nil || error.code == .invalidArgument else { return error }
        let reason =
            switch error.refusal {
            case .noAuth: "this login lacks the permission"
            case .invalidACL: "its ACL is not valid for these servers or this login"
            case .noNode where path == .root: "the parent of the chroot does not exist"
            case .noChildrenForEphemerals: "an ephemeral node cannot have children"
            case .unimplemented: "a time to live needs extendedTypesEnabled=true"
            case .quotaExceeded: "a quota is used up"
            default: error.detail ?? error.message
            }
        return Refusal(
            path: path, problem: "cannot \(action) \(path.shown): \(reason)", cause: error)
    }
}

extension Multi {
    package mutating func create(_ path: Path, _ attributes: WriteDryRun.Attributes) {
        create(path, nil, acl: attributes.acl, mode: attributes.mode, ttl: attributes.ttl)
    }
}
