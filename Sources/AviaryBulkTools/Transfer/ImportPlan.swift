package import AviaryClient
import AviaryCommandLine
import AviaryText
import FoundationEssentials

/// An import whose whole file has been validated against the live tree and by a dry run on the
/// servers.
package struct ImportPlan {
    package struct Options: Sendable {
        let overwrites: Bool
        let skipsCounters: Bool
        package let isDryRun: Bool

        package init(overwrites: Bool, skipsCounters: Bool, isDryRun: Bool) {
            self.overwrites = overwrites
            self.skipsCounters = skipsCounters
            self.isDryRun = isDryRun
        }
    }

    package enum Failure: Error {
        case message(String)
        /// A request has failed before the first write.
        case request(ClientError)
        case write(SubtreeWriter.Failure)
        case counters(ChildCounters.Failure)
    }

    private struct Entry: Sendable {
        let target: Path
        /// The index of an earlier entry for the parent.
        let parent: Int?
        let isRepeated: Bool
        let lineNumber: Int
        /// The line's hash, to detect a change to the file after it was validated.
        let lineHash: Int
        let attributes: WriteDryRun.Attributes
        /// Whether the ACL replaces an existing node's. Not for the root, nor for a line without one, whose
        /// default would open the node.
        var replacesACL: Bool
        let isExported: Bool
        /// Nil if the data is null, or is not kept in memory.
        let data: [UInt8]?
        let dataByteCount: Int
        var exists = false

        var newACL: [ACL]? { replacesACL ? attributes.acl : nil }
    }

    /// The data that is kept in memory: this much in all, plus about as much for each node as its path takes. Other data is decoded
    /// again when its node is written.
    private static let keptBytes = (base: 8 << 20, perNode: 256)

    private let file: ExportFile<Failure>
    private let client: ZooKeeper
    private let decoder = JSONDecoder()
    /// Whether the file may be from version 0.1.
    private var isOld = true
    private var entries: [Entry] = []
    /// The present ACL of each node that gets another.
    private var oldACLs: [Path: [ACL]] = [:]
    private var counters: ChildCounters.Plan?
    private var notes: [String] = []

    package typealias Counts = (created: Int, replaced: Int)

    /// Validates a file, and imports it.
    @concurrent
    package static func run(
        file: String, below top: Path, _ client: ZooKeeper, _ options: Options,
        note: @Sendable (String) async -> Void
    ) async throws(Failure) -> Counts {
        let plan = try await ImportPlan(
            try ExportFile(file) { Failure.message($0) }, below: top, client, options)
        for text in plan.notes { await note(text) }
        if !options.isDryRun { try await plan.carryOut() }
        let replaced = plan.entries.count { $0.exists }
        return (plan.entries.count - replaced, replaced)
    }

    private init(
        _ file: ExportFile<Failure>, below top: Path, _ client: ZooKeeper, _ options: Options
    ) async throws(Failure) {
        self.file = file
        self.client = client
        let wanted = try read(below: top)

        do { try await findExisting() } catch { throw .request(error) }
        if !options.overwrites,
            let first = entries.first(where: { $0.exists && $0.target != .root })
        {
            throw .message(
                "\(first.target) exists already; nothing was imported. Use another path, or --overwrite"
            )
        }
        try await checkParents()

        do {
            let created = entries.compactMap { $0.exists ? nil : $0.target }
            if !options.skipsCounters {
                counters = try await wanted.plan(afterCreating: created, client)
            }
            await keepClosedNodes()
            oldACLs = try await dryRun.run(counters: counters, client)
        } catch {
            throw failure(error)
        }

        notes += counters?.notes ?? []
        for entry in entries where entry.exists {
            guard let old = oldACLs[entry.target], entry.newACL?.opens(old) == true else {
                continue
            }
            notes.append(
                "warning: \(entry.target.shown) \(options.isDryRun ? "would be" : "is") opened to every client by the file's ACL"
            )
        }
    }

    // MARK: Checking

    /// Parses every line.
    ///
    /// - Returns: the sequence counters that the imported nodes need.
    private mutating func read(below top: Path) throws(Failure) -> ChildCounters {
        try file.rewind()
        while isOld, let line = try file.next() { isOld = ExportedNode.isOld(line.bytes) }
        try file.rewind()

        var counters = ChildCounters()
        var shared: Set<WriteDryRun.Attributes> = []
        var indices: [Path: Int] = [:]
        var room = Self.keptBytes.base
        var doubtful: String?
        while let line = try file.next() {
            let node = try decode(line)
            let target = node.target(below: top)
            if !target.isValid, let complaint = PathComplaint.about(target.description) {
                throw file.error(at: line.number, complaint)
            }
            if node.isDoubtful, doubtful == nil { doubtful = node.path }
            counters.add(
                target, createdChildren: node.createdChildren, isContainer: node.kind == .container)

            let byteCount = node.data?.count ?? 0
            room += Self.keptBytes.perNode
            let keepsData = byteCount <= room
            if keepsData { room -= byteCount }

            // Most lines have the parent and the attributes of the one before, which saves looking them up.
            let parent = target.parent.flatMap { path in
                if let last = entries.last?.parent, entries[last].target == path {
                    last
                } else {
                    indices[path]
                }
            }
            let attributes =
                node.attributes == entries.last?.attributes
                ? entries[entries.count - 1].attributes
                : shared.insert(node.attributes).memberAfterInsert
            let isRepeated = indices.updateValue(entries.count, forKey: target) != nil
            entries.append(
                Entry(
                    target: target, parent: parent, isRepeated: isRepeated, lineNumber: line.number,
                    lineHash: line.hash, attributes: attributes,
                    replacesACL: target != .root && node.acl != nil, isExported: node.isExported,
                    data: keepsData ? node.data : nil,
                    dataByteCount: byteCount))
        }

        if entries.isEmpty { throw .message("\(file.name) has no nodes in it") }
        if let doubtful {
            notes.append(
                "\(file.name) is read as an export of version 0.1, with base64 in \"data\", as for "
                    + "\(doubtful); if that is text, add \"format\":2 to its line")
        }
        return counters
    }

    private func decode(_ line: ExportFile<Failure>.Line) throws(Failure) -> ExportedNode {
        do {
            return try ExportedNode(line.bytes, isOld: isOld, decoder)
        } catch {
            throw file.error(at: line.number, error.message)
        }
    }

    /// Skips the nodes whose parent is known to be missing.
    private mutating func findExisting() async throws(ClientError) {
        var isMissing = [Bool](repeating: false, count: entries.count)
        try await client.forEach(
            entries.indices,
            request: { index -> Request<Stat?>? in
                if let parent = entries[index].parent, isMissing[parent] { isMissing[index] = true }
                return isMissing[index] ? nil : .exists(entries[index].target)
            },
            receive: { index, outcome throws(ClientError) in
                isMissing[index] = try outcome.get() == nil
            })
        for index in entries.indices { entries[index].exists = !isMissing[index] }
    }

    /// Each new node must be listed once, and after its parent unless the parent already exists.
    private func checkParents() async throws(Failure) {
        let repeated = entries.firstIndex { $0.isRepeated && !$0.exists }

        var asked: Set<Path> = []
        try await client.forEach(
            entries[..<(repeated ?? entries.count)],
            request: { entry -> Request<Stat?>? in
                // In a new chroot the root itself does not exist yet. Its parent is outside the chroot,
                // so only the dry run can check it.
                let isOrphan = !entry.exists && entry.parent == nil && entry.target != .root
                guard isOrphan, let parent = entry.target.parent, asked.insert(parent).inserted
                else { return nil }
                return .exists(parent)
            },
            receive: { entry, outcome throws(Failure) in
                if case .failure(let error) = outcome { throw .request(error) }
                guard case .success(nil) = outcome, let parent = entry.target.parent else { return }
                throw refusal(
                    at: entry,
                    "\(parent.shown) does not exist, and the file does not create it before \(entry.target.shown)"
                )
            })

        guard let repeated else { return }
        throw refusal(
            at: entries[repeated], "\(entries[repeated].target.shown) is in the file twice")
    }

    /// See `ClosedNodes`. A line that somebody wrote by hand means its ACL literally.
    private mutating func keepClosedNodes() async {
        var atStake: [(index: Int, live: [ACL])] = []
        await client.forEach(
            entries.indices.filter {
                entries[$0].exists && entries[$0].isExported && entries[$0].newACL == ACL.openToAll
            },
            request: { Request.getACL(entries[$0].target) },
            receive: { index, outcome in
                // The dry run reports a node whose ACL cannot be read.
                guard case .success(let node) = outcome,
                    ClosedNodes.isAtStake(node.acl, replacedBy: ACL.openToAll)
                else { return }
                atStake.append((index, node.acl))
            })
        if atStake.isEmpty { return }

        let closed = await ClosedNodes(client)
        for (index, live) in atStake {
            let target = entries[index].target
            let absolute = Path((client.chroot?.bytes ?? []) + target.bytes)
            guard closed.keepsACL(live, of: absolute, insteadOf: ACL.openToAll) else { continue }
            entries[index].replacesACL = false
            notes.append(closed.note(on: target))
        }
    }

    private var dryRun: WriteDryRun {
        var dryRun = WriteDryRun(creationCount: entries.count { !$0.exists })
        for entry in entries {
            let (target, byteCount) = (entry.target, entry.dataByteCount)
            if entry.exists {
                dryRun.overwrite(target, acl: entry.newACL, dataByteCount: byteCount)
            } else {
                dryRun.create(target, entry.attributes, dataByteCount: byteCount)
            }
        }
        return dryRun
    }

    private func refusal(at entry: Entry?, _ problem: String) -> Failure {
        let text = "\(problem); nothing was imported"
        return entry.map { file.error(at: $0.lineNumber, text) } ?? .message(text)
    }

    private func failure(_ error: any Error) -> Failure {
        guard let found = error as? WriteDryRun.Refusal else {
            return (error as? ClientError).map(Failure.request) ?? .message("\(error)")
        }
        return refusal(at: entries.first { $0.target == found.path }, found.problem)
    }

    // MARK: Writing

    private func carryOut() async throws(Failure) {
        let progress = Progress()
        defer { progress.finish() }

        let byteCount = entries.reduce(0) {
            $0 + write(of: $1, nil).byteCount(dataBytes: $1.dataByteCount, client)
        }
        var writer: SubtreeWriter
        do { writer = try await SubtreeWriter(client, byteCount: byteCount) } catch {
            throw .request(error)
        }

        try file.rewind()
        for (index, entry) in entries.enumerated() {
            let data: [UInt8]?
            do {
                data = try nextData(for: entry)
            } catch let problem {
                do { try await writer.finish() } catch { throw .write(error) }
                throw problem
            }
            do { try await writer.add(write(of: entry, data)) } catch { throw .write(error) }
            progress.show("importing: \(Words.count(entries.count - index, "node")) left")
        }
        do { try await writer.finish() } catch { throw .write(error) }
        progress.finish()

        do { try await counters?.apply(client) } catch { throw .counters(error) }
    }

    private func nextData(for entry: Entry) throws(Failure) -> [UInt8]? {
        guard let line = try file.next(), line.hash == entry.lineHash else {
            throw file.error(
                at: entry.lineNumber,
                "the file has changed during the import, which stopped before this line")
        }
        return entry.data == nil && entry.dataByteCount > 0 ? try decode(line).data : entry.data
    }

    private func write(of entry: Entry, _ data: [UInt8]?) -> SubtreeWriter.Write {
        let kind: SubtreeWriter.Write.Kind =
            entry.exists
            ? .overwrite(acl: oldACLs[entry.target] == nil ? nil : entry.newACL, expected: nil)
            : .create(entry.attributes, version: 0)
        return SubtreeWriter.Write(path: entry.target, data: data, kind: kind)
    }
}

extension ExportFile.Line {
    fileprivate var hash: Int {
        var hasher = Hasher()
        hasher.combine(contentsOf: bytes)
        return hasher.finalize()
    }
}
