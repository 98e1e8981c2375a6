import AviaryClient
import AviaryCommandLine

/// Finds a parent's next sequence number without changing the tree.
///
/// No reply contains that number. ZooKeeper's follows from `cversion`, but Keeper's `cversion` also
/// counts writes to children, and starts over in a tree that was converted from ZooKeeper. The probe
/// therefore sends a `multi` that creates some sequential nodes, then nodes with evenly spaced numbers,
/// and then fails on purpose. The first name that collides gives the counter away.
struct CounterProbe {
    /// Well below the default `jute.maxbuffer`.
    private static let requestByteCount = 256 << 10
    private static let prefix = "aviary-probe-"
    private static let highest = Int64(Int32.max)

    private let parent: Path
    /// Nil until it is found.
    private(set) var counter: Int64?
    /// The range that is being searched, and those to search if the counter is not in it.
    private var ranges: [ClosedRange<Int64>]
    /// The first mark of the next request.
    private var start: Int64

    init(_ parent: Path, _ stat: Stat) {
        self.parent = parent
        let usual = stat.createdChildren
        let bound = stat.cversion > 0 ? Int64(stat.cversion) : Self.highest
        ranges = [usual...usual, 0...bound, bound...Self.highest]
        start = usual

        // No child was ever deleted or written. The root also has children that nobody created.
        if stat.cversion == 0 || stat.cversion == stat.numChildren && parent != .root {
            counter = Int64(stat.cversion)
        }
    }

    /// The next request; nil once the counter is found.
    var request: Request<MultiResults>? {
        guard counter == nil else { return nil }
        var multi = Multi()
        for _ in 0..<step {
            multi.create(parent / Self.prefix, nil, acl: ACL.openToAll, mode: .persistentSequential)
        }
        for mark in stride(from: start, to: min(start + step * width, end), by: Int(step)) {
            let digits = String(repeating: "0", count: 10 - String(mark).count) + String(mark)
            multi.create(parent / (Self.prefix + digits), nil, acl: ACL.openToAll)
        }

        // No node has both versions.
        for version: Int32 in 0...1 { multi.check(parent, version: version) }
        return .multi(multi)
    }

    /// Narrows the search with the outcome of `request`.
    mutating func take(_ outcome: Result<MultiResults, ClientError>) throws {
        if let mark = try collision(in: outcome) {
            if step == 1 { counter = mark }
            ranges[0] = max(0, mark - step + 1)...mark
            start = ranges[0].lowerBound
            return
        }

        start += step * width
        if start < end { return }
        ranges.removeFirst()
        guard let next = ranges.first else {
            throw UsageError(
                "the sequence counter of \(parent) is beyond \(Self.highest), which ZooKeeper's format cannot hold"
            )
        }
        start = next.lowerBound
    }

    /// The maximum number of marks in a request, and of sequential nodes.
    private var width: Int64 {
        Int64(max(2, Self.requestByteCount / (2 * (parent.bytes.count + 100))))
    }

    /// The distance between the marks, and so the number of sequential nodes.
    private var step: Int64 {
        let count = Int64(ranges[0].count)
        return count <= width ? 1 : min(width, Int64(Double(count).squareRoot()) + 1)
    }

    /// The marks are below this.
    private var end: Int64 { ranges[0].upperBound + step }

    /// The first of the marks that is among the next `step` sequence numbers.
    private func collision(in outcome: Result<MultiResults, ClientError>) throws(ClientError)
        -> Int64?
    {
        guard case .failure(let error) = outcome else { return nil }
        if error.refusal == .nodeExists, let index = error.failedOperation, index >= step {
            return start + (Int64(index) - step) * step
        }
        if error.refusal != .badVersion { throw error }
        return nil
    }
}
