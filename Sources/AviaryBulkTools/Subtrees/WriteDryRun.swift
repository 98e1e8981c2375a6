import AviaryClient
import AviaryCommandLine
import AviaryText

/// Checks whether the servers would accept a set of writes, before any of them is made.
///
/// It sends one write of each kind as a `Trial`, which leaves a failed transaction in the log.
struct WriteDryRun: Sendable {
    /// The attributes that decide whether a node may be created, apart from its parent and size.
    struct Attributes: Hashable, Sendable {
        let acl: [ACL]
        let mode: CreateMode
        let ttl: Duration?

        func creation(of path: Path, _ data: [UInt8]?) -> Request<CreatedNode> {
            .create(path, data, acl: acl, mode: mode, ttl: ttl)
        }
    }

    /// A write that would fail.
    struct Refusal: Error {
        let path: Path
        /// A description of the problem, as a clause that includes the path.
        let problem: String
        /// The server's error; nil if a limit of size or work is exceeded.
        let cause: ClientError?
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

    /// A write that stands for its kind.
    private struct Sample {
        let path: Path
        /// The new node's attributes; nil for a step that advances a sequence counter.
        let attributes: Attributes?
        let place: Place
    }

    private static let childName = "aviary-rehearsal"

    /// Of consecutive siblings with the same attributes, only the first.
    private var creations: [(path: Path, attributes: Attributes)] = []
    /// The parent of the last new node, and the highest new node at or above that parent.
    private var lastParent: (path: Path?, top: Path?)
    private var created: [Path: (attributes: Attributes, top: Path)] = [:]
    private var overwrites: [(path: Path, acl: [ACL]?)] = []
    private var largest: (path: Path, byteCount: Int)?

    init(creationCount: Int) {
        created.reserveCapacity(creationCount)
    }

    /// Adds a node that does not exist. Parents come before their children.
    mutating func create(_ path: Path, _ attributes: Attributes, dataByteCount: Int) {
        let parent = path.parent
        if parent != lastParent.path || attributes != creations.last?.attributes {
            creations.append((path, attributes))
            lastParent = (parent, parent.flatMap { created[$0]?.top })
        }
        created[path] = (attributes, lastParent.top ?? path)

        // The root is its own parent, but no sibling of its children.
        if path == .root { lastParent = (nil, nil) }
        let flagBytes = attributes.ttl == nil ? 4 : 12
        noteRequest(for: path, 4 + dataByteCount + Self.byteCount(of: attributes.acl) + flagBytes)
    }

    /// - Parameter acl: nil if the ACL stays as it is.
    mutating func overwrite(_ path: Path, acl: [ACL]?, dataByteCount: Int) {
        overwrites.append((path, acl))
        noteRequest(for: path, max(4 + dataByteCount, Self.byteCount(of: acl ?? [])) + 4)
    }

    static func byteCount(of acl: [ACL]) -> Int {
        acl.reduce(4) { $0 + 12 + $1.identity.scheme.bytes.count + $1.identity.id.bytes.count }
    }

    /// Tracks the largest request. A request's size is the sum of its header, path and body.
    private mutating func noteRequest(for path: Path, _ bodyByteCount: Int) {
        let byteCount = 12 + path.bytes.count + bodyByteCount
        if byteCount > largest?.byteCount ?? 0 { largest = (path, byteCount) }
    }

    /// - Returns: the present ACL of each overwritten node that is to get another.
    /// - Throws: `Refusal`, or `ClientError` if the servers cannot be asked.
    @discardableResult
    func run(counters: ChildCounters.Plan?, _ zk: ZooKeeper) async throws -> [Path: [ACL]] {
        try await checkSize(zk)
        let (oldACLs, newACLs) = try await checkOverwrites(zk)

        var seen: Set<Kind> = []
        var trials: [Sample] = []
        func add(_ path: Path, _ attributes: Attributes?, at place: Place) {
            let base = place.standIn == nil || place.isChanging ? place.base : nil
            if seen.insert(.child(attributes, base: base, standIn: place.standIn)).inserted {
                trials.append(Sample(path: path, attributes: attributes, place: place))
            }
        }
        for (path, attributes) in creations {
            guard let parent = path.parent else { continue }
            let location =
                path == .root
                ? Place(base: .root, standIn: nil, isChanging: false)
                : place(below: parent, newACLs)
            add(path, attributes, at: location)
        }
        for (parent, _) in counters?.advances ?? [] {
            add(parent, nil, at: place(below: parent, newACLs))
        }

        try await tryWrites(trials, zk)
        return oldACLs
    }

    /// The new nodes, among these, whose ACL lets this login set their data.
    func writable(among paths: [Path], _ zk: ZooKeeper) async throws -> Set<Path> {
        let trials = paths.compactMap { path -> (path: Path, multi: Multi)? in
            guard let (attributes, top) = created[path], let base = top.parent else { return nil }
            var multi = Multi()
            multi.create(base / Self.childName, attributes)
            multi.setData(base / Self.childName, nil)
            return (path, multi)
        }

        var writable = Set(trials.map { $0.path })
        try await Self.rehearse(
            trials, zk, operations: { $0.multi },
            failed: { trial, error in
                if error.refusal == nil { throw error }
                writable.remove(trial.path)
            })
        return writable
    }

    private func place(below parent: Path, _ newACLs: [Path: [ACL]]) -> Place {
        let base = created[parent]?.top.parent ?? parent
        let changed = newACLs[parent].map { Attributes(acl: $0, mode: .persistent, ttl: nil) }
        return Place(
            base: base, standIn: created[parent]?.attributes ?? changed,
            isChanging: newACLs[base] != nil)
    }

    private func tryWrites(_ trials: [Sample], _ zk: ZooKeeper) async throws {
        try await Self.rehearse(
            trials, zk, operations: operations(of:),
            failed: { trial, error in
                let isStandInRefused = error.failedOperation == 0 && error.refusal == .noAuth
                if trial.place.isChanging, isStandInRefused || error.refusal == .quotaExceeded {
                    return
                }
                let action = trial.attributes == nil ? "advance the sequence counter of" : "create"
                throw Self.refusal(error, to: action, trial.path)
            })
    }

    private func operations(of trial: Sample) -> Multi {
        // Nothing exists in a new chroot, so the first node is the chroot itself.
        var child = created[.root] == nil ? trial.place.base / Self.childName : .root
        var multi = Multi()
        if let standIn = trial.place.standIn {
            multi.create(child, standIn)
            child = child / Self.childName
        }
        multi.create(
            child, trial.attributes ?? Attributes(acl: ACL.openToAll, mode: .persistent, ttl: nil))
        if trial.attributes == nil { multi.delete(child) }
        return multi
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

    /// - Returns: the present ACLs that will be replaced, and the new ones that have other entries.
    private func checkOverwrites(_ zk: ZooKeeper) async throws -> (
        old: [Path: [ACL]], new: [Path: [ACL]]
    ) {
        var old: [Path: [ACL]] = [:]
        var new: [Path: [ACL]] = [:]
        var seen: Set<Kind> = []
        var trials: [(path: Path, acl: [ACL]?)] = []
        try await zk.forEach(
            overwrites, request: { Request.getACL($0.path) },
            receive: { overwrite, outcome throws(ClientError) in
                // A client that may not read the ACL may not set it either; the trial below reports that.
                var live: [ACL] = []
                switch outcome {
                case .success(let node): live = node.acl
                case .failure(let error):
                    guard error.refusal == .noAuth || error.refusal == .noNode else { throw error }
                }

                let acl = overwrite.acl == live ? nil : overwrite.acl
                if let acl {
                    old[overwrite.path] = live
                    if Set(acl) != Set(live) { new[overwrite.path] = acl }
                }
                if seen.insert(.overwrite(from: live, to: acl)).inserted {
                    trials.append((overwrite.path, acl))
                }
            })

        try await Self.rehearse(
            trials, zk,
            operations: { trial in
                var multi = Multi()
                multi.setData(trial.path, nil)
                return multi
            },
            failed: { trial, error in
                throw Self.refusal(error, to: "overwrite", trial.path)
            })

        try await zk.forEach(
            trials, byteCount: { Self.byteCount(of: $0.acl ?? []) },
            request: { trial in
                trial.acl.map { Request.setACL(trial.path, $0, version: Trial.wrongVersion) }
            },
            receive: { trial, outcome in
                guard case .failure(let error) = outcome, error.refusal != .badVersion else {
                    return
                }
                throw Self.refusal(error, to: "set the ACL of", trial.path)
            })
        return (old, new)
    }

    /// Tries each item's operations, and calls `failed` for those that would fail.
    private static func rehearse<Item>(
        _ items: [Item], _ zk: ZooKeeper, operations: (Item) -> Multi,
        failed: (Item, ClientError) throws -> Void
    ) async throws {
        let trials = items.map { (item: $0, multi: operations($0)) }
        try await zk.forEach(
            trials, request: { Trial.request($0.multi) },
            receive: { trial, outcome in
                guard case .failure(let error) = outcome else { return }
                if !Trial.hasPassed(trial.multi, failingWith: error) {
                    try failed(trial.item, error)
                }
            })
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
    mutating func create(_ path: Path, _ attributes: WriteDryRun.Attributes) {
        create(path, nil, acl: attributes.acl, mode: attributes.mode, ttl: attributes.ttl)
    }
}
