import AviaryWire
import NIOCore

@testable import AviaryCore

/// One core with a small buffer budget and a slow disk, and clients that are hard to serve. The seed
/// decides the limits, the clients' habits and their requests.
final class FlowSimulation {
    typealias Habit = PipeliningClient.Habit

    enum Violation: Error {
        case wrongReply(Habit)
        case replyOutOfOrder(Habit, xid: Int32)
        case eventOutOfOrder(Habit)
        case unfinished([Habit])
        case dropped(Habit, ConnectionEnd?)
        case expiredWhileAlive(Habit)
        case outlivedTimeout(Habit)
        case overBudget(bytes: Int)
        case buffersLeaked(bytes: Int)
        case quietClientWaits
        case rateExceeded(requests: Int)
        case mischarged(tenant: String, bytes: Int, expected: Int)
    }

    /// Situations that some seed must reach, or the checks would prove little.
    enum Case: CaseIterable {
        case pressure, readAhead, deferredReads, throttled, rateDelay, stalledClientDropped
        case expiryWithBacklog
    }

    private static let stepMilliseconds: Int64 = 50
    private static let passesPerStep = 4
    private static let loadMilliseconds: Int64 = 4000
    private static let drainMilliseconds: Int64 = 120_000
    private static let timeout: Int32 = 4000
    private static let maximumDiskMilliseconds = 100
    private static let watched = "/" + String(repeating: "w", count: 200)
    /// Indices of tenants: three by address, and the subtree of the clients that must finish.
    private static let (limited, unlimited, quiet, subtree) = (0, 1, 2, 3)

    private(set) var cases: Set<Case> = []
    private let harness: CoreHarness
    private let settings: ServerSettings
    private var random: SeededRandom
    private var clients: [PipeliningClient] = []
    private var changes: [Zxid] = []
    private var expired: Set<SessionID> = []
    private var sync: (zxid: Zxid, at: Int64)?
    private var usageAtStart: [TenantUsage] = []
    private var start: Int64 = 0

    init(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        harness = CoreHarness { Self.draw(&$0, &random) }
        settings = harness.core.settings
        self.random = random
        addClients()
        (usageAtStart, start) = (harness.core.tenantUsage.map(\.usage), time)
    }

    func run() throws(Violation) {
        while time - start < Self.loadMilliseconds || !unfinished.isEmpty {
            if time - start > Self.drainMilliseconds { throw .unfinished(unfinished.map(\.habit)) }
            try step()
        }
        try checkCharges()
        harness.core.checkInvariants()
        for client in clients { harness.core.disconnect(client.socket.id, into: &harness.effects) }
        let left = harness.core.bufferedBytes
        if left != 0 { throw .buffersLeaked(bytes: left) }
    }

    private var time: Int64 { harness.now.monotonicMilliseconds }

    private var unfinished: [PipeliningClient] {
        clients.filter {
            if $0.isSilent || $0.socket.closed != nil { return !expired.contains($0.session) }
            return !$0.isIdle || ($0.habit != .quiet && $0.eventCount < changes.count)
        }
    }

    // MARK: Setting up

    private static func draw(_ settings: inout ServerSettings, _ random: inout SeededRandom) {
        settings.tickTimeMilliseconds = 500
        settings.stallMilliseconds = 1000
        settings.maximumBufferBytes = 400_000
        // Backlogs may borrow half of what the program leaves: about 700 kB in all.
        settings.memoryLimitBytes = (48 << 20) + 1_500_000
        settings.maximumReplyBatchBytes = 10_000 + random.below(20_000)
        settings.maximumWaitingBytes = 20_000 + random.below(40_000)
        settings.outboxPieceBytes = 1000 + random.below(8000)
        settings.globalOutstandingLimit = random.below(2) == 0 ? 20 : 1000
        settings.tenants =
            ["limited", "unlimited", "quiet"].enumerated().map { index, name in
                let range = ByteString("10.0.\(index).0/24")
                return Tenant(name: name, scope: .identity(Identity(scheme: "ip", id: range)))
            } + [Tenant(name: "subtree", scope: .subtree("app"))]
        settings.tenants[limited].requestsPerSecond = 20 + random.below(60)
        settings.tenants[limited].bytesPerSecond = random.below(2) * 200_000
    }

    private func addClients() {
        let owner = harness.client()
        for path in ["/app", "/other", Self.watched] { _ = owner.create(path) }
        add(.quiet, tenants: [Self.quiet], owner)
        add(.sendsBeforeReading, tenants: [Self.unlimited, Self.subtree], owner)
        for _ in 0..<2 + random.below(5) {
            let habits: [Habit] = [
                .reads(bytesPerStep: .max), .reads(bytesPerStep: 1000 + random.below(4000)),
                .stalls(milliseconds: Int64(random.below(800))),
            ]
            let tenant = random.below(2) == 0 ? Self.limited : Self.unlimited
            add(habits[random.below(habits.count)], tenants: [tenant, Self.subtree], owner)
        }
        // These may lose their connections, so their charges cannot be predicted.
        for _ in 0..<(random.below(4) == 0 ? 30 : 1 + random.below(5)) {
            let habits: [Habit] = [
                .stalls(milliseconds: 3000), .fallsSilent(bytesPerStep: 0),
                .fallsSilent(bytesPerStep: 200),
            ]
            add(habits[random.below(habits.count)], tenants: [], owner)
        }
        owner.send(.closeSession)
        owner.disconnect()
        harness.forgetDisk()
    }

    private func add(_ habit: Habit, tenants: [Int], _ owner: TestClient) {
        let network = tenants.first ?? settings.tenants.count
        let client = harness.client(timeout: Self.timeout, host: ByteString("10.0.\(network).1"))
        var path = Self.watched
        if habit != .quiet {
            path = "\(tenants.isEmpty ? "/other" : "/app")/\(clients.count)"
            _ = owner.create(path)
            _ = client.ask(.addWatch) {
                $0.writeText(Self.watched)
                $0.writeInteger(Int32(0))
            }
        }
        clients.append(
            PipeliningClient(habit, client, path: path, tenants: tenants, seed: random.next()))
    }

    // MARK: Running

    private func step() throws(Violation) {
        harness.now.monotonicMilliseconds += Self.stepMilliseconds
        if let sync, sync.at <= time {
            self.sync = nil
            harness.core.step(.persisted(sync.zxid), at: harness.now, into: &harness.effects)
        }
        if harness.core.deadline <= time {
            harness.core.step(.deadlinePassed, at: harness.now, into: &harness.effects)
        }
        try carryOutEffects()
        let order = clients.filter { $0.socket.closed == nil }.shuffled(using: &random)
        for client in order {
            try client.read(at: time, changes: changes)
            client.plan(at: time, mayBegin: time - start < Self.loadMilliseconds)
        }
        for _ in 0..<Self.passesPerStep {
            for client in order {
                client.send()
                client.socket.poll()
            }
            try carryOutEffects()
        }
        if sync == nil, let last = harness.unpersisted.last {
            sync = (last, time + Int64(random.below(Self.maximumDiskMilliseconds)))
            let quiet = clients[0].session
            changes += harness.appended.filter { $0.header.session == quiet }.map(\.header.zxid)
            harness.forgetDisk()
        }
        for client in clients { try check(client) }
        try checkLimits()
    }

    private func carryOutEffects() throws(Violation) {
        while !harness.effects.clients.isEmpty {
            for id in exchange(&harness.effects.clients, with: []) {
                clients.first { $0.socket.id == id }?.socket.wake()
            }
        }
        for case .sessionExpired(let session, _) in harness.effects.notices {
            guard let client = clients.first(where: { $0.session == session }) else { continue }
            guard client.isSilent || client.socket.closed != nil else {
                throw .expiredWhileAlive(client.habit)
            }
            if !client.socket.isWritable { cases.insert(.expiryWithBacklog) }
            expired.insert(session)
        }
        harness.carry(&harness.effects)
    }

    // MARK: Checking

    /// The longest that a write takes: the sync in progress, its own, and the steps around them.
    private static let commitMilliseconds =
        2 * Int64(maximumDiskMilliseconds) + 2 * stepMilliseconds

    private func check(_ client: PipeliningClient) throws(Violation) {
        let socket = client.socket
        if let (end, closedAt) = socket.closed, !expired.contains(client.session) {
            guard case .unreadReplies = end, client.tenants.isEmpty,
                closedAt - client.readAt >= settings.stallMilliseconds
            else { throw .dropped(client.habit, end) }
            cases.insert(.stalledClientDropped)
        }
        let due = socket.heardAt + Int64(Self.timeout) + settings.tickTimeMilliseconds
        let isOver = expired.contains(client.session) && socket.closed != nil
        if time > due + Self.commitMilliseconds, !isOver { throw .outlivedTimeout(client.habit) }
        if client.habit == .quiet, !client.isIdle,
            time - (client.pipelineBegunAt ?? time) > Self.commitMilliseconds
        {
            throw .quietClientWaits
        }
        if socket.readAheadBytes > 0 { cases.insert(.readAhead) }
    }

    private func checkLimits() throws(Violation) {
        // The drivers' buffers are measured here, and not taken from the core's accounts.
        var bytes =
            harness.core.connections.throttle.outstandingCost
            + harness.core.connections.buffers.usage.queued
        for socket in clients.map(\.socket) where socket.closed == nil {
            let slot = socket.id.slot
            bytes += socket.unsentBytes + socket.readAheadBytes
            bytes += harness.core.connections[slot].flow.outbox.readableBytes
            if !harness.core.connections[slot].flow.overdue.isEmpty { cases.insert(.deferredReads) }
        }
        let ceiling = harness.core.memoryBudget.ceilingBytes(
            treeBytes: harness.core.tree.memoryBytes)
        if bytes > ceiling { throw .overBudget(bytes: bytes) }
        if harness.core.connections.isFull { cases.insert(.pressure) }
        if !harness.core.connections.throttle.waiters.isEmpty { cases.insert(.throttled) }
        // A burst of one second, and what each connection gets even above the rate.
        let limited = clients.filter { $0.tenants.contains(Self.limited) }
        let elapsed = Int(time - start)
        let allowed =
            settings.tenants[Self.limited].requestsPerSecond * (elapsed + 1000) / 1000
            + limited.count * (elapsed * 8 / Int(Self.timeout) + 1)
        let requests = limited.reduce(0) { $0 + $1.traffic.requests }
        if requests > allowed { throw .rateExceeded(requests: requests) }
    }

    private func checkCharges() throws(Violation) {
        for (index, (tenant, usage)) in harness.core.tenantUsage.enumerated() {
            let traffic = clients.filter { $0.tenants.contains(index) }.map(\.traffic)
            let bytes = usage.bytes - usageAtStart[index].bytes
            let requests = usage.requests - usageAtStart[index].requests
            let expected = traffic.reduce(0) { $0 + $1.bytes }
            guard bytes == expected, requests == traffic.reduce(0, { $0 + $1.requests }) else {
                throw .mischarged(tenant: tenant.name, bytes: bytes, expected: expected)
            }
            if usage.delayedRequests > 0 { cases.insert(.rateDelay) }
        }
    }
}
