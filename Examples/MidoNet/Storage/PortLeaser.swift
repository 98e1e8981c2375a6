import AviaryClient
import AviaryRecipes

/// Gives flows the source ports with which they leave through one address of a router, on one of the hosts
/// that the router spans.
///
/// No two flows to the same destination get the same port, on whichever hosts they are: each host has
/// blocks of ports for itself. So a flow costs the ensemble nothing while there is room in a block.
public actor PortLeaser {
    private struct Block {
        let lease: BlockLeases.Lease
        /// Offsets of ports.
        var used: [Endpoint: Set<Int>] = [:]
        /// When its last flow ended.
        var idleSince = ContinuousClock.now
        /// Where to look for a port first: one that was just given back rests.
        var next = 0

        mutating func takePort(to destination: Endpoint, in ports: ClosedRange<Int>) -> Int? {
            let used = used[destination] ?? []
            if used.count == blockSize { return nil }
            let first = lease.block * blockSize
            let offsets = (next..<next + blockSize).lazy.map { $0 % blockSize }
            let free = offsets.first { !used.contains($0) && ports.contains(first + $0) }
            guard let free else { return nil }
            self.used[destination, default: []].insert(free)
            next = free + 1
            return first + free
        }
    }

    private static let blockSize = 64

    private let leases: BlockLeases
    private let grant: Grant
    private let ports: ClosedRange<Int>
    private var blocks: [Int: Block] = [:]
    /// The block to try first.
    private var lastUsed = 0
    /// Destinations that wait for the next block.
    private var starved: Set<Endpoint> = []
    /// Many flows that find no port wait for one block.
    private var arrival: Task<Void, any Error>?

    private init(_ leases: BlockLeases, _ grant: Grant, _ ports: ClosedRange<Int>) {
        self.leases = leases
        self.grant = grant
        self.ports = ports
    }

    /// Runs `body`, which is cancelled before others can have its ports; all its flows end with it.
    ///
    /// - Parameter idle: for how long a block is kept that has no flows.
    public static func withLeaser<Result: Sendable>(
        _ zk: ZooKeeper, host: String, root: Path, router: String, address: String,
        ports: ClosedRange<Int> = 1024...65535, idle: Duration = .seconds(300),
        _ body: @escaping @Sendable (PortLeaser) async throws -> Result
    ) async throws -> Result {
        let leases = BlockLeases(zk, at: root / "nat" / router / address)
        // The blocks are this session's: while it surely has one node, it surely has them all.
        let claim = ExclusiveClaim(
            zk, at: root.store("state") / host / "Router" / router / "nat-\(address)")
        return try await claim.run(host) { grant in
            let leaser = PortLeaser(leases, grant, ports)
            do {
                let result = try await withThrowingTaskGroup(of: Result.self) { group in
                    group.addTask {
                        while true { try await leaser.releaseIdleBlocks(after: idle) }
                    }
                    group.addTask { try await body(leaser) }
                    defer { group.cancelAll() }
                    guard let result = try await group.next() else { throw CancellationError() }
                    return result
                }
                try await leaser.releaseAll()
                return result
            } catch {
                try await leaser.releaseAll()
                throw error
            }
        }
    }

    /// A port for a new flow. Waits only where another block is needed.
    ///
    /// - Throws: `BlockLeases.Exhausted` if other hosts have all the rest, `RecipeError.lockLost` if they
    ///   may have the blocks of this one too.
    public func takePort(to destination: Endpoint) async throws -> Int {
        while true {
            try grant.check()
            if let port = findPort(to: destination) { return port }
            let arrival = arrival ?? Task { try await takeBlock() }
            self.arrival = arrival
            try await arrival.value
        }
    }

    /// Ends a flow.
    public func release(_ port: Int, to destination: Endpoint) {
        let block = port / Self.blockSize
        blocks[block]?.used[destination]?.remove(port % Self.blockSize)
        if blocks[block]?.used[destination]?.isEmpty == true {
            blocks[block]?.used[destination] = nil
            blocks[block]?.idleSince = .now
        }
    }

    private func findPort(to destination: Endpoint) -> Int? {
        if let port = blocks[lastUsed]?.takePort(to: destination, in: ports) { return port }
        // All blocks were just searched in vain.
        if starved.contains(destination) { return nil }
        for number in Array(blocks.keys) {
            guard let port = blocks[number]?.takePort(to: destination, in: ports) else { continue }
            lastUsed = number
            return port
        }
        starved.insert(destination)
        return nil
    }

    private func takeBlock() async throws {
        defer { (arrival, starved) = (nil, []) }
        let numbers = ports.lowerBound / Self.blockSize..<ports.upperBound / Self.blockSize + 1
        let lease = try await leases.take(from: numbers)
        blocks[lease.block] = Block(lease: lease)
        lastUsed = lease.block
    }

    private func releaseIdleBlocks(after idle: Duration) async throws {
        try await Task.sleep(for: idle / 5)
        for number in Array(blocks.keys) {
            // Looked up afresh: a flow may have begun while the previous block was returned.
            guard let block = blocks[number], block.used.isEmpty, block.idleSince + idle < .now
            else { continue }
            blocks[number] = nil
            try await leases.release(block.lease)
        }
    }

    private func releaseAll() async throws {
        // One that is on its way is to be given back too.
        _ = await arrival?.result
        for block in blocks.values { try await leases.release(block.lease) }
        blocks = [:]
    }
}
