package import AviaryClient

/// Creates and overwrites nodes in multis, and stops at a refusal.
///
/// A multi that overwrites is the only request in flight, so no node after a refused one loses its data. No multi can set an ACL, so
/// the ACLs follow their nodes' data, many at a time.
package struct SubtreeWriter {
    struct Write {
        enum Kind {
            /// A version above 0 is reached by setting the data that often.
            case create(WriteDryRun.Attributes, version: Int32)
            /// `acl` is nil if the ACL stays. With `expected`, the write fails if the node has other versions.
            case overwrite(acl: [ACL]?, expected: Stat?)
        }

        let path: Path
        let data: [UInt8]?
        let kind: Kind
    }

    /// The first failure, and the nodes that were written nevertheless.
    package struct Failure: Error {
        package let cause: ClientError
        fileprivate let counts: Counts

        /// A clause that reports the state of the tree.
        package var progress: String {
            var text =
                "nodes written before stopping: \(counts.created) created, \(counts.overwritten) overwritten"
            if counts.withoutACL > 0 {
                text += " (the ACL of \(counts.withoutACL) of them may still be the old one)"
            }
            if counts.unknown > 0 { text += ", and possibly \(counts.unknown) more" }
            return text
        }
    }

    fileprivate struct Counts {
        var created = 0
        var overwritten = 0
        /// The overwritten nodes whose `setACL` has failed.
        var withoutACL = 0
        /// The nodes whose request got no reply.
        var unknown = 0
    }

    /// The limit for one multi, and for all that are in flight. So only creations of large nodes have several in flight.
    private static let maximumNodes = 1000

    private let zk: ZooKeeper
    private let maximumBatchBytes: Int
    private var batch: [Write] = []
    /// The batch's creations that need their parent's new ACL first: it may permit them, and they may inherit it.
    private var deferred: [Write] = []
    /// The ACLs of the nodes whose data is written.
    private var dueACLs: [(path: Path, acl: [ACL], version: Int32?)] = []
    /// The nodes whose new children are deferred.
    private var unfinished: Set<Path> = []
    private var batchBytes = 0
    private var window: RequestWindow<[Write], Void>
    private var nodesInFlight = 0
    private var counts = Counts()
    private var failure: ClientError?

    /// - Parameter byteCount: the sum of `Write.byteCount` for all writes.
    init(_ zk: ZooKeeper, byteCount: Int) async throws(ClientError) {
        self.zk = zk
        window = RequestWindow(zk)
        maximumBatchBytes = try await zk.acceptedRequestBytes(upTo: byteCount)
    }

    /// Adds a write. Parents come before their children.
    mutating func add(_ write: Write) async throws(Failure) {
        let byteCount = write.byteCount(dataBytes: write.data?.count ?? 0, zk)
        let isFull = batch.count + deferred.count == Self.maximumNodes
        if isFull || batchBytes + byteCount > maximumBatchBytes { try await flush() }
        batchBytes += byteCount

        if !write.isOverwrite, !unfinished.isEmpty, let parent = write.path.parent,
            unfinished.contains(parent)
        {
            deferred.append(write)
            unfinished.insert(write.path)
        } else {
            batch.append(write)
            if case .overwrite(_?, _) = write.kind { unfinished.insert(write.path) }
        }
    }

    /// Waits until everything is written.
    mutating func finish() async throws(Failure) {
        try await flush()
        await settle()
        await setACLs()
        try checkFailure()
    }

    private mutating func flush() async throws(Failure) {
        let (writes, later, byteCount) = (batch, deferred, batchBytes)
        (batch, deferred, batchBytes) = ([], [], 0)

        let canOverlap = later.isEmpty && !writes.contains { $0.isOverwrite }
        if !canOverlap || window.isFull || nodesInFlight + writes.count > Self.maximumNodes {
            await settle()
        }
        if !canOverlap {
            await write(writes)
        } else if failure == nil, !writes.isEmpty {
            submit(writes, byteCount: byteCount)
            nodesInFlight += writes.count
        }

        // Each node whose data is written gets its ACL, also after a refusal.
        if failure != nil || !later.isEmpty || dueACLs.count >= Self.maximumNodes {
            await setACLs()
            await write(later)
        }
        try checkFailure()
    }

    private func checkFailure() throws(Failure) {
        if let failure { throw Failure(cause: failure, counts: counts) }
    }

    /// A lone write needs no multi, which would make it longer than the dry run has checked.
    private mutating func submit(_ writes: [Write], byteCount: Int = 0) {
        let first = writes[0]
        switch first.kind {
        case .create(let attributes, version: 0) where writes.count == 1:
            let request = attributes.creation(of: first.path, first.data)
            window.submit(request, for: writes, byteCount: byteCount) { _ in }
        case .overwrite(_, let expected) where writes.count == 1:
            let request = Request.setData(first.path, first.data, version: expected?.version)
            window.submit(request, for: writes, byteCount: byteCount) { _ in }
        case .create, .overwrite:
            var multi = Multi()
            for write in writes { write.add(to: &multi) }
            window.submit(Request.multi(multi), for: writes, byteCount: byteCount) { _ in }
        }
    }

    /// Writes and waits, unless something has failed.
    private mutating func write(_ writes: [Write]) async {
        guard failure == nil, !writes.isEmpty else { return }
        submit(writes)
        await settle()
    }

    /// Waits for the requests in flight.
    ///
    /// A refused multi has changed nothing, and is sent again in halves. That writes the nodes before the refused one, and gets past any
    /// limit that only the multi as a whole exceeds. Only the first failure says anything: a request behind it may have been refused for
    /// lack of its parent, and so is sent again.
    private mutating func settle() async {
        var failed: [(writes: [Write], error: ClientError)] = []
        while !window.isEmpty {
            for (writes, outcome) in await window.take() {
                if case .failure(let error) = outcome {
                    failed.append((writes, error))
                    if error.outcome == .unknown { counts.unknown += writes.count }
                } else {
                    for write in writes { noteWritten(write) }
                }
            }
        }
        nodesInFlight = 0

        for (index, (writes, error)) in failed.enumerated() where failure == nil {
            if index > 0, error.refusal != nil {
                await write(writes)
            } else if writes.count == 1 {
                failure = ClientError(
                    error.code, error.outcome, operation: error.operation, path: writes[0].path,
                    failedOperation: error.failedOperation, detail: error.detail)
            } else if error.refusal == nil {
                failure = error
            } else {
                await write(Array(writes[..<(writes.count / 2)]))
                await write(Array(writes[(writes.count / 2)...]))
            }
        }
    }

    private mutating func noteWritten(_ write: Write) {
        switch write.kind {
        case .create: counts.created += 1
        case .overwrite(let acl, let expected):
            counts.overwritten += 1
            if let acl { dueACLs.append((write.path, acl, expected?.aversion)) }
        }
    }

    private mutating func setACLs() async {
        var errors: [ClientError] = []
        await zk.forEach(
            dueACLs, byteCount: { WriteDryRun.byteCount(of: $0.acl) },
            request: { Request.setACL($0.path, $0.acl, version: $0.version) },
            receive: { _, outcome in
                if case .failure(let error) = outcome { errors.append(error) }
            })

        (dueACLs, unfinished) = ([], [])
        counts.withoutACL += errors.count
        failure = failure ?? errors.first
    }
}

extension SubtreeWriter.Write {
    /// More than the headers of an operation take in a request, a reply or a transaction.
    private static let operationBytes = 100
    /// Room for the logins that the server stores in place of an `auth` entry.
    private static let loginBytes = 1024

    fileprivate var isOverwrite: Bool {
        if case .overwrite = kind { true } else { false }
    }

    /// The room that the write needs in a multi, if its data has this length.
    func byteCount(dataBytes: Int, _ zk: ZooKeeper) -> Int {
        let stepBytes = Self.operationBytes + path.bytes.count + (zk.chroot?.bytes.count ?? 0)
        switch kind {
        case .create(let attributes, let version):
            let loginCount = attributes.acl.count {
                $0.identity.scheme.bytes.elementsEqual("auth".utf8)
            }
            let aclBytes = WriteDryRun.byteCount(of: attributes.acl) + loginCount * Self.loginBytes
            return (1 + Int(version)) * stepBytes + aclBytes + dataBytes
        case .overwrite(let acl, _):
            return stepBytes + (acl.map(WriteDryRun.byteCount(of:)) ?? 0) + dataBytes
        }
    }

    fileprivate func add(to multi: inout Multi) {
        switch kind {
        case .create(let attributes, version: 0):
            multi.create(
                path, data, acl: attributes.acl, mode: attributes.mode, ttl: attributes.ttl)
        case .create(let attributes, let version):
            multi.create(path, attributes)
            for _ in 1..<version { multi.setData(path, nil) }
            multi.setData(path, data)
        case .overwrite(_, let expected): multi.setData(path, data, version: expected?.version)
        }
    }
}
