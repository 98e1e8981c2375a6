import AviaryWire
import NIOCore

@testable import AviaryCore

/// Follows its habit, and comes back with its session when it has lost its connection.
final class ModelledClient {
    let number: Int
    let crowd: MemoryMix.Crowd
    private(set) var socket: ModelledSocket?
    private(set) var session = SessionID.none
    private(set) var isEstablished = false
    /// The most watches that it has sent on one connection, by the core's estimate.
    private(set) var watchBytes = 0
    private(set) var evictionCount = 0
    /// When it has something to do next.
    private(set) var wakesAt: Int

    private var startsAt: Int
    private var evictedAt = 0
    private let server: ModelledServer
    private let requests: ModelledRequests
    /// The batches of requests on this connection, and on all.
    private var batchCount = 0
    private var totalBatchCount = 0
    /// In bytes a tick.
    private var sendLimit: Int
    private var readLimit = Int.max

    init(
        number: Int, _ crowd: MemoryMix.Crowd, of mix: MemoryMix, _ server: ModelledServer,
        _ requests: ModelledRequests
    ) {
        self.number = number
        self.crowd = crowd
        self.server = server
        self.requests = requests
        startsAt = crowd.startMilliseconds
        wakesAt = crowd.arrivalMilliseconds
        sendLimit = mix.limitBytes / 8
        switch crowd.habit {
        case .reading(_, let rate): readLimit = rate * ModelledServer.tickMilliseconds / 1000
        case .uploading(let rate): sendLimit = rate * ModelledServer.tickMilliseconds / 1000
        default: break
        }
    }

    /// Does one tick's work on its connection.
    func act() {
        if !isEstablished { takeConnectResponse() }
        guard isEstablished, let socket else { return }

        if case .visiting = crowd.habit {
            leave()
            wakesAt = server.time + 1000
            return
        }
        guard server.time >= startsAt else {
            wakesAt = startsAt
            return
        }

        let isDone = send(on: socket)
        var left = readLimit
        while !socket.isClosed, case let count = server.read(upTo: left, on: socket), count > 0 {
            left -= count
        }
        if isDone, !socket.isClosed, !isOwedReplies(on: socket) { wakesAt = .max }
    }

    func connect() {
        let socket = server.connect(
            client: number, isEncrypted: crowd.isEncrypted,
            roundTripMicroseconds: crowd.roundTripMicroseconds)
        self.socket = socket
        batchCount = 0
        socket.requests = requests.handshake(of: session)
        _ = server.send(upTo: .max, on: socket)
    }

    func takeConnectResponse() {
        guard let socket, let response = socket.lastOutput else { return }
        // The length, the protocol's version and the timeout precede it.
        session = SessionID(response.getInteger(at: 12, as: Int64.self) ?? 0)
        isEstablished = true
        _ = server.read(upTo: .max, on: socket)
    }

    /// Call when the server has closed or refused the connection.
    func retry(after end: ConnectionEnd, at time: Int) {
        socket = nil
        isEstablished = false
        wakesAt = time

        if case .watchMemory = end {
            evictionCount += 1
            evictedAt = time
        }
        if case .leaking = crowd.habit, case .noRoomForWatches = end, time - evictedAt > 2000 {
            session = .none
            startsAt = time
            watchBytes = 0
            evictionCount = 0
        }
    }

    /// Hangs up, and keeps the session.
    func leave() {
        if let socket, !socket.isClosed { server.hangUp(socket) }
        socket = nil
        isEstablished = false
        if case .visiting = crowd.habit { session = .none }
    }

    private func isOwedReplies(on socket: ModelledSocket) -> Bool {
        socket.outputBytes > 0 || server.core.connections[socket.id.slot].flow.pause != nil
            || !server.core.connections[socket.id.slot].flow.waiting.isEmpty
    }

    /// - Returns: whether it has nothing more to send on this connection.
    private func send(on socket: ModelledSocket) -> Bool {
        var left = sendLimit
        while !socket.isClosed {
            if socket.requests.readableBytes == 0 {
                guard batchCount < plannedBatchCount else { return !isEndless }
                socket.requests = nextBatch()
                batchCount += 1
                totalBatchCount += 1
            }
            let count = server.send(upTo: left, on: socket)
            if count == 0 { break }
            left -= count
        }
        return false
    }

    private var isEndless: Bool {
        switch crowd.habit {
        case .leaking, .filling, .overwriting: true
        case .idle, .visiting, .reading, .uploading, .watching: false
        }
    }

    /// The number of batches that this connection should have sent by now.
    private var plannedBatchCount: Int {
        let elapsed = server.time - startsAt
        switch crowd.habit {
        case .idle, .visiting: return 0
        case .reading: return 1
        case .uploading: return 2
        case .watching(let bytes): return bytes / requests.watchBatchBytes
        case .leaking(let rate): return rate * elapsed / 1000 / requests.watchBatchBytes
        case .filling(let rate), .overwriting(let rate):
            return rate * elapsed / 1000 / requests.nodeBytes - (totalBatchCount - batchCount)
        }
    }

    private func nextBatch() -> ByteBuffer {
        switch crowd.habit {
        case .idle, .visiting: preconditionFailure("it sends no requests")
        case .reading(let count, _): return requests.reads(count: count)
        case .uploading: return requests.upload
        case .watching, .leaking:
            watchBytes = max(watchBytes, (batchCount + 1) * requests.watchBatchBytes)
            return requests.watches(client: number, batch: batchCount)
        case .filling: return requests.create("/new-\(number)-\(totalBatchCount)")
        case .overwriting: return requests.overwrite(node: totalBatchCount)
        }
    }
}
