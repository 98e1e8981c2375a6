import AviaryWire
import DequeModule
import NIOCore
import Zab

/// The connections, by slot, and the limits that they share.
struct ConnectionTable: ~Copyable, Sendable {
    var slots: ContiguousArray<Connection> = []
    private var freeList = FreeList()
    /// The connections that the next `LoadReading` visits: those with traffic or an unanswered request.
    var active = SlotSet()
    /// The connections whose queue of pending requests may hold memory.
    private var queuing = SlotSet()
    private var lastGeneration: UInt32 = 0
    private(set) var count = 0
    var encryptedCount = 0
    /// False in the last part of a drain.
    var takesRequests = true
    var governor = MemoryGovernor()
    /// The number of connections from each address.
    private var countsByHost: [ByteString: Int] = [:]
    /// Connections that have not sent a connect request, in arrival order.
    private var sessionless = Backlog<(due: Int64, id: ConnectionID)>()
    let frames: FrameDecoder
    var throttle: RequestThrottle
    var buffers: BufferLedger
    var tenants: TenantTable
    /// The most memory that buffers may take now, beside the tree and its caches.
    var ceilingBytes = 0
    var pool = BufferPool()
    /// See `ServerCore.isHandedOnByAddress`.
    private let isHandedOnByAddress: any Sendable = true

    init(_ settings: ServerSettings) {
        frames = FrameDecoder(maximumLength: settings.maximumFrameLength)
        throttle = RequestThrottle(settings)
        buffers = BufferLedger(MemoryBudget(limitBytes: settings.memoryLimitBytes, settings))
        tenants = TenantTable(settings.tenants)
    }

    /// When `deadlinePassed` has work here, in monotonic milliseconds.
    var deadline: Int64 { min(sessionless.first?.due ?? .max, tenants.deadline, buffers.deadline) }

    /// Registers a connection, unless there are too many.
    mutating func connect(from remote: RemoteAddress, _ context: inout StepContext) -> ConnectionID?
    {
        if let end = refusal(of: remote, context.settings) {
            context.statistics.connectionsRejected += 1
            context.load.add(.newConnection, to: LoadSource(host: remote.host))
            context.effects.notices.append(
                .connectionEnded(EndedConnection(remote: remote, session: .none, end: end)))
            return nil
        }
        let id = add(remote: remote, at: context.now)
        let due =
            context.now.monotonicMilliseconds + context.settings.sessionlessTimeoutMilliseconds
        sessionless.append((due: due, id: id))
        return id
    }

    mutating func closeSessionless(_ context: inout StepContext) {
        while let first = sessionless.first {
            let isWaiting =
                contains(first.id) && self[first.id.slot].phase == .new
            if isWaiting && first.due > context.now.monotonicMilliseconds { return }
            sessionless.popFirst()
            if isWaiting {
                context.statistics.sessionlessConnectionsExpired += 1
                let limit = context.settings.sessionlessTimeoutMilliseconds
                close(first.id.slot, .noSessionInTime(milliseconds: limit), &context)
            }
        }
    }

    /// Queues a request behind the connection's other pending requests.
    mutating func wait(_ next: ConnectionFlow.Waiting, on slot: UInt32) {
        active.insert(slot)
        queuing.insert(slot)
        throttle.wait(next, on: &slots[Int(slot)].flow)
    }

    mutating func chargeLastWrite(_ byteCount: Int, on slot: UInt32) {
        throttle.chargeLastWrite(byteCount, on: &slots[Int(slot)].flow)
    }

    mutating func releaseIdleQueues() {
        for slot in queuing.take(below: slots.count) {
            self[slot].flow.releaseIdleQueue()
            if !self[slot].flow.waiting.isEmpty { queuing.insert(slot) }
        }
    }

    mutating func popWaiting(on slot: UInt32) -> ConnectionFlow.Waiting? {
        throttle.popWaiting(on: &slots[Int(slot)].flow)
    }

    private func count(from host: ByteString) -> Int { countsByHost[host] ?? 0 }

    /// The reason to refuse another connection from this address; nil if it is allowed.
    private func refusal(of remote: RemoteAddress, _ settings: ServerSettings) -> ConnectionEnd? {
        let limit = settings.maxClientCnxns
        if limit > 0 && count(from: remote.host) >= limit {
            return .tooManyOfAddress(limit: limit)
        }
        let limitOfAll = settings.maxCnxns
        return limitOfAll > 0 && count >= limitOfAll
            ? .tooMany(limit: limitOfAll) : nil
    }

    private mutating func add(remote: RemoteAddress, at now: Now) -> ConnectionID {
        count += 1
        countsByHost[remote.host, default: 0] += 1
        lastGeneration &+= 1
        if let slot = freeList.take(below: slots.count) {
            let id = ConnectionID(slot: slot, generation: lastGeneration)
            slots[Int(slot)] = Connection(id: id, remote: remote, at: now)
            return id
        }
        let id = ConnectionID(slot: UInt32(slots.count), generation: lastGeneration)
        slots.append(Connection(id: id, remote: remote, at: now))
        return id
    }

    /// Removes a connection. Its slot stays reserved until `vacate` is called.
    mutating func remove(_ id: ConnectionID, _ context: inout StepContext) {
        self[id.slot].noteUnanswered(&context)
        var source = self[id.slot].loadSource
        source.session = .none
        context.load.add(self[id.slot].load, to: source)
        tenants.release(self[id.slot].tenancy)
        let hadRequests = !self[id.slot].flow.waiting.isEmpty
        defer { if hadRequests { openWindow(&context) } else { grantMemory(&context) } }
        while popWaiting(on: id.slot) != nil {}
        discardBuffers(of: id.slot, &context)
        if self[id.slot].isEncrypted { encryptedCount -= 1 }
        let remote = slots[Int(id.slot)].remote
        slots[Int(id.slot)] = .vacant
        slots[Int(id.slot)].phase = .departed
        count -= 1
        let left = count(from: remote.host) - 1
        countsByHost[remote.host] = left == 0 ? nil : left
        countsByHost.releaseSpareCapacity()
    }

    mutating func vacate(_ slot: UInt32) {
        slots[Int(slot)].phase = .vacant
        slots.cutEnd { $0.phase == .vacant }
        freeList.add(slot, below: slots.count)
    }

    func contains(_ id: ConnectionID) -> Bool {
        Int(id.slot) < slots.count && slots[Int(id.slot)].id == id && slots[Int(id.slot)].exists
    }

    subscript(slot: UInt32) -> Connection {
        _read { yield slots[Int(slot)] }
        _modify { yield &slots[Int(slot)] }
    }

    mutating func resetStatistics() {
        for index in slots.indices {
            let establishedAt = slots[index].statistics.establishedAt
            slots[index].statistics = ConnectionStatistics()
            slots[index].statistics.establishedAt = establishedAt
        }
    }

    var slotsInUse: [UInt32] { all.map(\.id.slot) }

    var all: some Sequence<Connection> { slots.lazy.filter(\.exists) }
}
