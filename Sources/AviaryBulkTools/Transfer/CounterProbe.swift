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

    let zk: ZooKeeper
    let parent: Path

    func counter(_ stat: Stat) async throws -> Int64 {
        // No child was ever deleted or written. The root also has children that nobody created.
        if stat.cversion == 0 || stat.cversion == stat.numChildren && parent != .root {
            return Int64(stat.cversion)
        }
        let usual = stat.createdChildren
        let highest = Int64(Int32.max)
        let bound = stat.cversion > 0 ? Int64(stat.cversion) : highest
        for range in [usual...usual, 0...bound, bound...highest] {
            if let found = try await search(range) { return found }
        }
        throw UsageError(
            "the sequence counter of \(parent) is beyond \(highest), which ZooKeeper's format cannot hold"
        )
    }

    private func search(_ range: ClosedRange<Int64>) async throws(ClientError) -> Int64? {
        let width = Int64(max(2, Self.requestByteCount / (2 * (parent.bytes.count + 100))))
        let count = Int64(range.count)
        let step = count <= width ? 1 : min(width, Int64(Double(count).squareRoot()) + 1)
        for start in stride(
            from: range.lowerBound, to: range.upperBound + step, by: Int(step * width))
        {
            let marks = Array(
                stride(
                    from: start, to: min(start + step * width, range.upperBound + step),
                    by: Int(step)))
            guard let mark = try await collision(of: Int(step), with: marks) else { continue }
            return step == 1 ? mark : try await search(max(0, mark - step + 1)...mark)
        }
        return nil
    }

    /// The first of the marks that is among the next `count` sequence numbers.
    private func collision(of count: Int, with marks: [Int64]) async throws(ClientError) -> Int64? {
        var multi = Multi()
        for _ in 0..<count {
            multi.create(parent / Self.prefix, nil, acl: ACL.openToAll, mode: .persistentSequential)
        }
        for mark in marks {
            let digits = String(repeating: "0", count: 10 - String(mark).count) + String(mark)
            multi.create(parent / (Self.prefix + digits), nil, acl: ACL.openToAll)
        }
        // No node has both versions.
        for version: Int32 in 0...1 { multi.check(parent, version: version) }
        do {
            _ = try await zk.submit(.multi(multi)).value
        } catch {
            if error.refusal == .nodeExists, let index = error.failedOperation, index >= count {
                return marks[index - count]
            }
            if error.refusal != .badVersion { throw error }
        }
        return nil
    }
}
