import AviaryWire
import NIOCore

@testable import AviaryCore

/// A real core, with models of the driver, the heap and the kernel around it.
///
/// Like `ServerDriver`, it decides nothing: it measures when the core or the `UnsentBudget` asks for
/// it, and carries out the remedies.
final class ModelledServer {
    /// What the server really uses, in bytes. The core sees only the total, and only now and then.
    struct Truth {
        var total = 0
        /// The total without the free memory that a trim would return.
        var trimmed = 0
        /// That, without buffers and the sockets' queues.
        var lasting = 0
    }

    /// What the server has done to a client or a reader of the tree.
    enum Deed {
        case ended(ConnectionEnd, client: Int)
        case endedReader(OldTree.Reader)
        case refusedGrowth
    }

    /// A version of the tree that is being read.
    private struct Reading {
        let snapshot: TreeSnapshot
        var tree: OldTree
        var remainingMilliseconds: Int
    }

    static let tickMilliseconds = 250
    private static let socketBytes = 4 << 10
    /// The costs that sizing.md gives for an idle connection, for TLS, and for TLS in each direction.
    private static let connectionBytes = 8 << 10
    private static let encryptionBytes = 24 << 10
    private static let recordBufferBytes = 16 << 10
    private static let stallMilliseconds = 5000
    private static let host: ByteString = "127.0.0.1"

    var core: ServerCore
    /// Milliseconds since the start.
    private(set) var time = 0
    private(set) var truth = Truth()
    /// The truth at the last measurement, after any urgent trim.
    private(set) var measuredTruth = Truth()
    /// The highest use, without `unnoticedBytes`.
    private(set) var peakBytes = 0
    /// What the kernel has grown the receive buffers by. Input can fill that at any time.
    private(set) var receiveGrowthBytes = 0
    /// Called while `truth` still shows the reason for the deed.
    var observe: (Deed) -> Void = { _ in }

    private let limitBytes: Int
    private let scale: Int
    private let lag: Int
    private let maximumReceiveBytes: Int
    private var effects = StepEffects()
    private var now = Now(monotonicMilliseconds: 1_000_000, wallMilliseconds: 1_700_000_000_000)
    private var heap: ModelledHeap
    private var budget = UnsentBudget()
    /// At the size of a real server.
    private var receiveBudget = ReceiveBudget()
    private var allowsLongReads = false

    /// By slot.
    private var sockets: [ModelledSocket?] = []
    private var metered: [ModelledSocket] = []
    /// Sums over all sockets.
    private var socketCount = 0
    private var queuedBytes = 0
    private var connectionBytes = 0
    /// The driver's output that it has not reported, since the socket is still writable.
    private var unreportedBytes = 0

    /// The last second's input on sockets that the server does not read. It causes no event, so the
    /// server may notice it only with its timer.
    private var unnoticedBytes = 0
    /// Its parts from the ticks before this one, the oldest first.
    private var unnoticedByTick = [Int](repeating: 0, count: 1000 / tickMilliseconds)

    private var readings: [Reading] = []
    private var oldTrees: [OldTree] = []
    private var hurriesSnapshots = false
    private var unsynced: (zxid: Zxid, bytes: Int)?
    private var loggedBytes = 0
    private var unloggedFloor = 0
    private var growthRefused = 0
    /// The socket events that pass before a measurement, a trim and the end of a reader take place; nil
    /// if none is due.
    private var measurementDelay: Int?
    private var trimDelay: Int?
    private var endingDelay: Int?

    init(_ mix: MemoryMix) {
        limitBytes = mix.limitBytes
        scale = mix.scale
        lag = mix.lag
        maximumReceiveBytes = mix.maximumReceiveBytes
        heap = mix.heap

        var settings = ServerSettings()
        settings.maxClientCnxns = 0
        settings.maximumReplyBatchBytes /= mix.scale
        settings.writeWindowBytes /= mix.scale
        core = ServerCore(
            settings: settings, tree: DataTree(hashSeed: 42, extendedTypes: false),
            authentication: Authentication(digest: CoreHarness.digest), randomSeed: 7,
            sessionIDKey: SipHashKey(low: 7, high: 7), at: now)
        core.step(.started, at: now, into: &effects)
        measure()
    }

    // MARK: Time

    /// Advances the clock, and runs what the real server runs on its timers.
    func tick() {
        sync()
        if measurementDelay != nil { measure() }
        if endingDelay != nil { removeReadings() }
        if trimDelay != nil { trim() }
        unnoticedByTick.append(unnoticedBytes - unnoticedByTick.reduce(0, +))
        unnoticedBytes -= unnoticedByTick.removeFirst()

        time += Self.tickMilliseconds
        now.monotonicMilliseconds += Int64(Self.tickMilliseconds)
        if !readings.isEmpty { advanceReadings() }
        if core.deadline <= now.monotonicMilliseconds {
            core.step(.deadlinePassed, at: now, into: &effects)
            carryOut()
        }

        if time % 1000 == 0 { measure() }
        if time % Int(ReceiveBuffer.reviewMilliseconds) == 0 { reviewReceiveBuffers() }
        if time % 5000 == 0 {
            // Far from the limit, the server trims at every second check.
            let thresholds = MemoryThresholds(limit: limitBytes)
            let use = core.memoryUse(
                processBytes: heap.residentBytes, sockets: socketUse(), oldTrees: oldTrees)
            if thresholds.callForTrim(of: use) || time % 10_000 == 0 { trim() }
        }
        serveListed()
    }

    /// Makes the log durable.
    func sync() {
        while let (zxid, bytes) = unsynced {
            unsynced = nil
            core.step(.persisted(zxid), at: now, into: &effects)
            carryOut()
            loggedBytes += bytes
            if loggedBytes > MemoryThresholds(limit: limitBytes).step { measure() }
            serveListed()
        }
    }

    /// Begins a snapshot or an export, unless one is running.
    func readTree(for reader: OldTree.Reader) {
        if oldTrees.contains(where: { $0.reader == reader }) { return }
        let snapshot = core.tree.snapshot
        readings.append(
            Reading(
                snapshot: snapshot, tree: OldTree(snapshot, for: reader),
                remainingMilliseconds: 4000))
        oldTrees = readings.map(\.tree)
    }

    private func advanceReadings() {
        for index in readings.indices {
            let isHurried = hurriesSnapshots && readings[index].tree.reader == .snapshot
            readings[index].remainingMilliseconds -= Self.tickMilliseconds * (isHurried ? 4 : 1)
        }
        removeReadings()
    }

    private func removeReadings() {
        endingDelay = nil
        readings.removeAll { $0.remainingMilliseconds <= 0 || $0.tree.reader == .ending }
        oldTrees = readings.map(\.tree)
        updateTruth()
    }

    // MARK: The client's end of a socket

    /// - Parameter client: the number by which a `Deed` names the client.
    func connect(client: Int, isEncrypted: Bool, roundTripMicroseconds: Int) -> ModelledSocket {
        let remote = RemoteAddress(host: Self.host, port: client)
        guard let id = core.connect(from: remote, at: now, into: &effects) else {
            preconditionFailure("the number of connections has no limit")
        }
        if isEncrypted { core.secured(id, certificate: nil) }
        let socket = ModelledSocket(
            id, isEncrypted: isEncrypted, roundTripMicroseconds: roundTripMicroseconds)
        while sockets.count <= id.slot { sockets.append(nil) }
        sockets[Int(id.slot)] = socket
        socketCount += 1
        connectionBytes += Self.connectionBytes + (isEncrypted ? Self.encryptionBytes : 0)
        return socket
    }

    /// Moves up to `limit` bytes of the socket's requests into the kernel.
    ///
    /// - Returns: the number of bytes that fitted.
    func send(upTo limit: Int, on socket: ModelledSocket) -> Int {
        let fitting = min(socket.requests.readableBytes, socket.receiveBuffer.byteCount / scale)
        let count = min(limit, fitting - socket.inputBytes)
        if count <= 0 { return 0 }
        if socket.readLimit == 0 { unnoticedBytes += count }
        socket.inputBytes += count
        queue(count, on: socket)
        serve(socket)
        serveListed()
        return count
    }

    /// Takes up to `limit` bytes of output from the kernel.
    ///
    /// - Returns: the number of bytes that were there.
    func read(upTo limit: Int, on socket: ModelledSocket) -> Int {
        let count = min(limit, socket.outputBytes)
        if count == 0 { return 0 }
        socket.outputBytes -= count
        socket.readAt = time
        socket.hasProgressed = true
        queuedBytes -= count
        if socket.unsentBytes > 0 {
            flush(socket)
            serve(socket)
            serveListed()
        }
        return count
    }

    func hangUp(_ socket: ModelledSocket) {
        close(socket)
        serveListed()
    }

    // MARK: The driver

    /// Reads a socket and takes turns, for as long as the core allows it.
    private func serve(_ socket: ModelledSocket) {
        if socket.isBlocked, socket.unsentBytes == 0 { report(socket) }
        while !socket.isClosed {
            // A socket that the core has asked for is read once more, even if its long read has lapsed.
            let limit =
                allowsLongReads
                ? socket.readLimit : min(socket.readLimit, max(1, socket.leasedReadLimit))
            let count = min(socket.inputBytes, limit, LongRead.byteCount / scale)
            guard count > 0 || socket.takesMore && !socket.isBlocked else { break }

            var bytes = socket.requests.readSlice(length: count) ?? ByteBuffer()
            socket.inputBytes -= count
            queuedBytes -= count
            noteRead(count, on: socket)
            core.receive(
                &bytes, on: socket.id, takesTurn: !socket.isBlocked, at: now, into: &effects)
            takeOutbox(of: socket)
            runLateWork()
        }
        if socket.inputBytes > 0 { updateTruth() }
    }

    private func serveListed() {
        while !effects.clients.isEmpty {
            let id = effects.clients.removeFirst()
            guard core.isListed(id), let socket = sockets[Int(id.slot)] else { continue }
            if socket.isBlocked { report(socket) } else { takeOutbox(of: socket) }
            serve(socket)
        }
    }

    private func takeOutbox(of socket: ModelledSocket) {
        let outbox = core.takeOutbox(of: socket.id, at: now)
        (socket.readLimit, socket.leasedReadLimit) = (outbox.readLimit, outbox.leasedReadLimit)
        if outbox.next != .close { allowsLongReads = outbox.allowsLongReads }
        switch outbox.next {
        case .takeMore: socket.takesMore = true
        case .read, .wait: socket.takesMore = false
        case .close:
            carryOut()
            return close(socket)
        }

        if outbox.bytes.readableBytes > 0 { write(outbox.bytes, to: socket) }
        if !socket.isBlocked, socket.unsentBytes > (64 << 10) / scale { return report(socket) }
        carryOut()
    }

    private func report(_ socket: ModelledSocket) {
        if !socket.isBlocked { unreportedBytes -= socket.unsentBytes }
        socket.isBlocked = socket.unsentBytes > 0
        let report = BacklogReport(
            unsentBytes: socket.unsentBytes, hasProgressed: socket.hasProgressed)
        socket.hasProgressed = false
        core.report(report, of: socket.id, at: now, into: &effects)
        takeOutbox(of: socket)
    }

    private func close(_ socket: ModelledSocket) {
        socket.isClosed = true
        sockets[Int(socket.id.slot)] = nil
        socketCount -= 1
        queuedBytes -= socket.inputBytes + socket.outputBytes
        if !socket.isBlocked { unreportedBytes -= socket.unsentBytes }
        connectionBytes -= Self.connectionBytes + (socket.isEncrypted ? Self.encryptionBytes : 0)
        connectionBytes -= socket.touchedInputBytes + socket.touchedOutputBytes
        receiveBudget.release(socket.receiveBuffer)
        receiveGrowthBytes -= (socket.receiveBuffer.byteCount - BufferFloor.socketBytes) / scale

        core.disconnect(socket.id, into: &effects)
        carryOut()
    }

    /// Follows each step of the core.
    private func carryOut() {
        core.endRun(into: &effects)
        if !effects.disk.isEmpty {
            for case .append(let run) in effects.disk {
                unsynced = (run.last, (unsynced?.bytes ?? 0) + run.byteCount)
            }
            effects.disk.removeAll()
        }
        updateTruth()
        announce()
        if core.isMeasurementDue(above: &unloggedFloor) { measure() }
    }

    private func announce() {
        if core.context.statistics.growthRefused > growthRefused {
            growthRefused = core.context.statistics.growthRefused
            observe(.refusedGrowth)
        }
        if effects.notices.isEmpty { return }
        for case .connectionEnded(let ended) in exchange(&effects.notices, with: []) {
            observe(.ended(ended.end, client: ended.remote.port))
        }
    }

    // MARK: The kernel

    private func queue(_ byteCount: Int, on socket: ModelledSocket) {
        queuedBytes += byteCount
        if !socket.isMetered {
            socket.isMetered = true
            metered.append(socket)
        }
    }

    private func noteRead(_ byteCount: Int, on socket: ModelledSocket) {
        touch(&socket.touchedInputBytes, byteCount, on: socket)
        if budget.noteTraffic(byteCount: byteCount) { measurementDelay = measurementDelay ?? lag }

        if socket.receiveBuffer.noteRead(byteCount * scale, at: Int64(time) * 1000) {
            let kernel = resizing(socket)
            receiveBudget.grow(&socket.receiveBuffer, kernel)
        }
        let kernel = resizing(socket)
        receiveBudget.reclaim(&socket.receiveBuffer, kernel)
    }

    private func reviewReceiveBuffers() {
        for case let socket? in sockets where socket.receiveBuffer.isBorrowed {
            let kernel = resizing(socket)
            receiveBudget.review(&socket.receiveBuffer, hasInput: socket.inputBytes > 0, kernel)
        }
    }

    private func resizing(_ socket: ModelledSocket) -> ReceiveBudget.Resize {
        { [self, formerBytes = socket.receiveBuffer.byteCount] wantedBytes in
            let byteCount = min(wantedBytes, maximumReceiveBytes * scale)
            receiveGrowthBytes += byteCount / scale - formerBytes / scale
            return byteCount
        }
    }

    private func write(_ bytes: ByteBuffer, to socket: ModelledSocket) {
        let count = bytes.readableBytes
        touch(&socket.touchedOutputBytes, count, on: socket)
        if budget.noteTraffic(byteCount: count) { measurementDelay = measurementDelay ?? lag }

        if socket.outputBytes == 0 { socket.readAt = time }
        socket.lastOutput = count < 256 ? bytes : nil
        socket.unsentBytes += count
        if !socket.isBlocked { unreportedBytes += count }
        flush(socket)
    }

    private func flush(_ socket: ModelledSocket) {
        let room = min(budget.unsentLimitBytes, (4 << 20) / scale) - socket.outputBytes
        let count = max(0, min(socket.unsentBytes, room))
        socket.unsentBytes -= count
        if !socket.isBlocked { unreportedBytes -= count }
        socket.outputBytes += count
        queue(count, on: socket)
    }

    private func touch(_ touchedBytes: inout Int, _ byteCount: Int, on socket: ModelledSocket) {
        guard socket.isEncrypted, byteCount > 1024 else { return }
        let more = max(0, min(byteCount, Self.recordBufferBytes) - touchedBytes)
        touchedBytes += more
        connectionBytes += more
    }

    private func socketUse() -> SocketUse {
        var (all, busy) = ([SocketUse.Queues](), [ModelledSocket]())
        while let socket = metered.popLast() {
            socket.isMetered = !socket.isClosed && socket.inputBytes + socket.outputBytes > 0
            guard socket.isMetered else { continue }
            var queues = SocketUse.Queues(of: socket.id)
            queues.input = socket.inputBytes
            queues.output = socket.outputBytes
            queues.isStalled = time - socket.readAt >= Self.stallMilliseconds
            all.append(queues)
            busy.append(socket)
        }
        metered = busy
        return SocketUse(socketCount: socketCount, queues: all)
    }

    // MARK: Memory

    private func updateTruth() {
        let use = core.memoryUse(processBytes: nil, oldTrees: oldTrees)
        let bufferBytes = use.buffers * heap.bufferPercent / 100 + unreportedBytes
        let lastingBytes = use.tree - use.treeSavings + use.caches + use.oldTrees + connectionBytes
        heap.hold(
            watchBytes: use.watches * heap.watchPercent / 100,
            otherBytes: lastingBytes + bufferBytes)

        truth.total = heap.residentBytes + socketCount * Self.socketBytes + queuedBytes
        truth.trimmed = truth.total - heap.trimmableBytes
        truth.lasting = truth.trimmed - bufferBytes - queuedBytes
        if truth.total - unnoticedBytes > peakBytes {
            peakBytes = truth.total - unnoticedBytes
        }
    }

    private func runLateWork() {
        if let delay = measurementDelay {
            if delay == 0 { measure() } else { measurementDelay = delay - 1 }
        }
        if let delay = endingDelay {
            if delay == 0 { removeReadings() } else { endingDelay = delay - 1 }
        }
        if let delay = trimDelay {
            if delay == 0 { trim() } else { trimDelay = delay - 1 }
        }
    }

    private func trim() {
        trimDelay = nil
        heap.trim()
        updateTruth()
    }

    private func measure() {
        measurementDelay = nil
        loggedBytes = 0
        updateTruth()
        measuredTruth = truth
        let use = socketUse()
        budget.record(use, limitBytes: limitBytes)

        let remedies = core.limitMemory(
            to: limitBytes, usedBytes: heap.residentBytes, sockets: use, oldTrees: oldTrees,
            at: now, into: &effects
        ) {
            heap.trim()
            measuredTruth.total = measuredTruth.trimmed
            return heap.residentBytes
        }

        // The core takes the sockets' floors for real ones, so only the rest of its room is to scale.
        let floorBytes = socketCount * BufferFloor.socketBytes
        receiveBudget.room = ReceiveBudget.Room(
            thresholds: MemoryThresholds(limit: limitBytes * scale),
            byteCount: (core.receiveRoom.byteCount + floorBytes) * scale - floorBytes)

        // A trim walks the whole heap, and so takes longer than a measurement.
        if remedies.trims { trimDelay = trimDelay ?? 8 * (1 + lag) }
        hurriesSnapshots = remedies.hurriesSnapshots
        if !remedies.endedReaders.isEmpty { end(remedies.endedReaders) }
        announce()
    }

    private func end(_ readers: [OldTree.Reader]) {
        for index in readings.indices where readers.contains(readings[index].tree.reader) {
            observe(.endedReader(readings[index].tree.reader))
            readings[index].tree.reader = .ending
        }
        endingDelay = endingDelay ?? lag
        oldTrees = readings.map(\.tree)
    }
}
