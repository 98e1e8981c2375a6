import AviaryWire
import NIOCore

@testable import AviaryCore

/// Runs a mix of clients against a `ModelledServer`, and checks what docs/sizing.md promises.
///
/// The checks use the model's true memory and the manual's numbers, never the core's thresholds.
final class MemorySimulation {
    /// Shares are in percent of the limit.
    enum Violation: Error {
        case limitExceeded(share: Int)
        case receiveBuffersOverBudget
        /// The server did this although it had room.
        case needless(Case, share: Int)
        case closedForOthersBuffers(lastingShare: Int)
        case closedBeforeTrim(trimmedShare: Int)
        case closedForOthersWatches
        case evictedInALoop
        case droppedWithoutStall
        case unexpected(ConnectionEnd)
        case smallRequestWaits
        case noRecovery(String)
    }

    /// Situations that some seed must reach, or the checks would prove little.
    enum Case: CaseIterable {
        case fullBuffers, waitingFrame, droppedReader
        case refusedNew, refusedResuming, refusedEvicted, evictedReturned
        case closedForWatches, closedAsLargest, endedExport, endedSnapshot, refusedGrowth
    }

    private static let recoveryMilliseconds = 2000
    private static let maximumEvictions = 5

    private(set) var cases: Set<Case> = []
    private let server: ModelledServer
    private let mix: MemoryMix
    private let requests: ModelledRequests
    private var random: SeededRandom
    /// The first one writes the tree, and then sends a small request in each tick.
    private var clients: [ModelledClient] = []
    private var violation: Violation?
    private var receiveBuffersFittedAt = 0

    convenience init(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        self.init(MemoryMix(&random), seed: random.next())
    }

    init(_ mix: MemoryMix, seed: UInt64) {
        self.mix = mix
        random = SeededRandom(seed: seed)
        server = ModelledServer(mix)
        requests = ModelledRequests(mix)
        server.observe = { [unowned self] in judge($0) }
    }

    func run() throws(Violation) {
        prepare()
        while server.time < mix.loadMilliseconds {
            step()
            try check()
        }

        for client in clients { client.leave() }
        while server.time < mix.loadMilliseconds + Self.recoveryMilliseconds { server.tick() }
        try checkRecovery()
        try check()
        server.core.checkInvariants()
    }

    // MARK: Running

    private func prepare() {
        let writer = add(MemoryMix.Crowd(habit: .idle))
        establish(writer)
        _ = ask(requests.createLarge, by: writer)
        for node in 0..<requests.nodeCount { _ = ask(requests.create(node: node), by: writer) }

        for crowd in mix.crowds {
            for _ in 0..<crowd.count {
                let client = add(crowd)
                guard crowd.isReturning else { continue }
                establish(client)
                client.leave()
            }
        }
    }

    private func add(_ crowd: MemoryMix.Crowd) -> ModelledClient {
        let client = ModelledClient(number: clients.count, crowd, of: mix, server, requests)
        clients.append(client)
        return client
    }

    private func establish(_ client: ModelledClient) {
        client.connect()
        server.sync()
        client.takeConnectResponse()
    }

    /// - Returns: the reply's error code; nil if there was no short reply at once.
    private func ask(_ request: ByteBuffer, by client: ModelledClient) -> Int32? {
        guard let socket = client.socket else { return nil }
        socket.requests = request
        socket.lastOutput = nil
        while !socket.isClosed, server.send(upTo: .max, on: socket) > 0 {}
        server.sync()
        while !socket.isClosed, server.read(upTo: .max, on: socket) > 0 {}
        // The length, the xid and the zxid precede it.
        return socket.lastOutput?.getInteger(at: 16)
    }

    private func step() {
        let time = server.time
        if time % 1000 == 0 { for reader in mix.treeReaders { server.readTree(for: reader) } }

        // Unoptimized, this is several times faster than `for`.
        var index = 0
        while index < clients.count {
            let client = clients[index]
            index += 1
            if client.wakesAt > time { continue }
            if client.socket == nil { connect(client) }
            client.act()
            if !mix.hasSlowDisk { server.sync() }
        }

        let prober = clients[0]
        if prober.isEstablished, ask(requests.exists, by: prober) != 0, prober.isEstablished {
            fail(.smallRequestWaits)
        }
        if server.core.connections.isFull { cases.insert(.fullBuffers) }
        if !server.core.connections.pool.frameWaiters.isEmpty { cases.insert(.waitingFrame) }
        server.tick()
    }

    private func connect(_ client: ModelledClient) {
        client.connect()
        guard client.socket != nil else { return }
        if client.evictionCount > 0 { cases.insert(.evictedReturned) }
        if !mix.hasSlowDisk { server.sync() }
    }

    // MARK: Checking

    private func share(_ bytes: Int) -> Int { bytes * 100 / mix.limitBytes }
    private func fail(_ found: Violation) { violation = violation ?? found }

    private func check() throws(Violation) {
        if let violation { throw violation }
        if server.peakBytes > mix.limitBytes {
            throw .limitExceeded(share: share(server.peakBytes))
        }

        // A loan goes back after the next measurement and review.
        let roomBytes = max(mix.limitBytes / 32 * 5, mix.limitBytes - server.truth.lasting)
        if server.receiveGrowthBytes <= roomBytes { receiveBuffersFittedAt = server.time }
        if server.time - receiveBuffersFittedAt > 3000 { throw .receiveBuffersOverBudget }
    }

    private func judge(_ deed: ModelledServer.Deed) {
        switch deed {
        case .ended(let end, let number):
            let client = clients[number]
            judge(end, of: client)
            client.retry(after: end, at: server.time + 1 + random.below(1000))
        case .endedReader(let reader):
            let isSnapshot = reader == .snapshot
            require(isSnapshot ? .endedSnapshot : .endedExport, from: isSnapshot ? 90 : 87)
        case .refusedGrowth:
            if isTreeWithinShare { require(.refusedGrowth, from: 87) }
        }
    }

    private func judge(_ end: ConnectionEnd, of client: ModelledClient) {
        switch end {
        case .outOfMemory where client.session == .none: require(.refusedNew, from: 78)
        case .outOfMemory: require(.refusedResuming, from: 90)
        case .noRoomForWatches: judgeRefusal(ofEvicted: client)
        case .watchMemory: judgeEviction(of: client)
        case .memoryExhausted: judgeLastResort()
        case .unreadReplies:
            cases.insert(.droppedReader)
            if server.time - (client.socket?.readAt ?? 0) < 5000 { fail(.droppedWithoutStall) }
        case .unfinishedRequest:
            // A client has stalled if it takes 4 s to send 48 KiB. It sends at the end of each tick.
            let milliseconds = 4000 - ModelledServer.tickMilliseconds
            guard case .uploading(let rate) = client.crowd.habit,
                rate * milliseconds / 1000 < 48 << 10
            else { return fail(.droppedWithoutStall) }
        default: fail(.unexpected(end))
        }
    }

    private func judgeEviction(of client: ModelledClient) {
        require(.closedForWatches, from: 87)
        if client.evictionCount >= Self.maximumEvictions { fail(.evictedInALoop) }

        // This is below seven eighths, because the server can leave out only the buffers that it counts.
        let lastingShare = share(server.measuredTruth.lasting)
        if lastingShare < 80 { fail(.closedForOthersBuffers(lastingShare: lastingShare)) }
    }

    private func judgeRefusal(ofEvicted client: ModelledClient) {
        cases.insert(.refusedEvicted)

        // Watches that seemed to fit and did not need more room the next time.
        let neededBytes = client.watchBytes * min(2, client.evictionCount)
        let used = share(max(server.truth.lasting, server.measuredTruth.lasting) + neededBytes)
        if used < 75 { fail(.needless(.refusedEvicted, share: used)) }
    }

    private func judgeLastResort() {
        require(.closedAsLargest, from: 95)

        let trimmedShare = share(server.measuredTruth.trimmed)
        if trimmedShare < 87 { fail(.closedBeforeTrim(trimmedShare: trimmedShare)) }
        if share(server.measuredTruth.lasting) >= 95, clients.contains(where: hasManyWatches) {
            fail(.closedForOthersWatches)
        }
    }

    /// Whether another node fits the tree's share of the limit, after the writes in flight.
    private var isTreeWithinShare: Bool {
        let inFlightBytes = server.core.connections.throttle.outstandingCost
        let bytes = server.core.tree.memoryBytes + inFlightBytes + 2 * requests.nodeBytes
        return bytes < server.core.memoryBudget.treeBytes ?? .max
    }

    private func hasManyWatches(_ client: ModelledClient) -> Bool {
        client.socket.map { share(server.core.database.watches.memory[$0.id.slot]) >= 10 } ?? false
    }

    /// Notes a deed that needs the use to have reached this share of the limit, now or when it was measured.
    private func require(_ situation: Case, from needed: Int) {
        cases.insert(situation)
        let used = share(max(server.truth.total, server.measuredTruth.total))
        if used < needed { fail(.needless(situation, share: used)) }
    }

    private func checkRecovery() throws(Violation) {
        if server.core.bufferedBytes > 0 { throw .noRecovery("buffers are left") }
        let client = add(MemoryMix.Crowd(habit: .idle))
        establish(client)
        guard client.isEstablished else { throw .noRecovery("a new session is refused") }
        guard ask(requests.upload, by: client) == 0 else { throw .noRecovery("an upload waits") }
        if isTreeWithinShare, ask(requests.create("/last"), by: client) != 0 {
            throw .noRecovery("the tree may not grow")
        }
    }
}
