import AviaryWire
import DequeModule
package import NIOCore

/// A request that waits for a connection, or for room in the send window.
struct QueuedRequest<Ticket: Sendable, Watcher: Sendable>: Sendable {
    var sequence: UInt64
    var operation: Operation
    var ticket: Ticket
    var watch: NewWatch<Watcher>?
    var deadline: NIODeadline?
    var queuedAt: NIODeadline
    var pacing: Pacing

    /// The time in which the window held the request back from a responsive server does not count.
    func deadline(in window: SendWindow) -> NIODeadline? {
        deadline.map { $0 + (max(queuedAt, window.lastPromptReply) - queuedAt) }
    }
}

/// A request that awaits its reply. Replies arrive in request order.
struct SentRequest<Ticket: Sendable, Watcher: Sendable>: Sendable {
    enum Purpose: Hashable, Sendable {
        case request
        /// A setWatches request, with the ids of the persistent watches in it.
        case rearming([WatchID])
        /// An addWatch request sent by `restoreRecursiveWatch`.
        case restoring(Path)
        /// A removeWatches request.
        case removing(WatchKind, Path)
        /// A read of Keeper's feature flags.
        case features
        case closing
        case sasl
        /// A request that confirms a lock. It cannot be cancelled.
        case urgent

        init(_ operation: Operation) {
            if case .removeWatches(let request) = operation,
                let kind = WatchKind(rawValue: request.type)
            {
                self = .removing(kind, request.path)
            } else if case .getData(let path, _) = operation, path == KeeperFeatures.path {
                self = .features
            } else {
                self = .request
            }
        }
    }

    /// Internal and urgent requests repeat their predecessor's number, which keeps the requests
    /// sorted for binary search.
    var sequence: UInt64
    /// The request's number in the order of sending.
    var position: UInt64
    var writtenAt: NIODeadline
    var load = SendWindow.Load()
    /// Whether it has no earlier request to wait for.
    var isFirstInFlight = false
    var xid: Int32
    var opCode: OpCode
    var byteCount: Int
    var purpose: Purpose
    /// The driver's context for the reply; nil if the request was cancelled, has timed out or is
    /// internal.
    var ticket: Ticket?
    var watch: NewWatch<Watcher>?
    var deadline: NIODeadline?
}

/// The send time of a batch of requests, up to and including a position.
struct Departure: Sendable {
    var through: UInt64
    var time: ContinuousClock.Instant
}

struct SentCredential<Ticket: Sendable>: Sendable {
    var sequence: UInt64
    var packet: AuthPacket
    var ticket: Ticket?
    var deadline: NIODeadline?
}

/// A watch that a request sets if it succeeds.
package struct NewWatch<Watcher: Sendable>: Sendable {
    package var id: WatchID
    package var watcher: Watcher
    package var registration: WatchRegistration
    /// The server-side path, including the chroot.
    var path = Path.root

    package init(id: WatchID, watcher: Watcher, registration: WatchRegistration) {
        self.id = id
        self.watcher = watcher
        self.registration = registration
    }
}

extension ClientSession {
    typealias Queued = QueuedRequest<Ticket, Watcher>
    typealias Sent = SentRequest<Ticket, Watcher>

    /// Accepts a request. Requests are sent in call order, except for urgent ones.
    ///
    /// - Parameter isAbsolute: whether the path bypasses the chroot.
    /// - Returns: its sequence number, for `cancel`.
    package mutating func submit(
        _ operation: Operation, isAbsolute: Bool = false, ticket: Ticket,
        watch: NewWatch<Watcher>? = nil, timeout: TimeAmount? = nil, pacing: Pacing = .ordinary,
        at now: NIODeadline
    ) -> UInt64 {
        let sequence = nextSequence
        nextSequence += 1
        if let (code, detail) = refusal(of: operation, pacing) {
            effects.append(.fail(ticket, code, .notDone, detail: detail))
            return sequence
        }
        let limit = timeout ?? settings.configuration.requestTimeout.map { TimeAmount($0) }
        let deadline = limit.map { now + $0 }
        if let deadline {
            requestDeadline = requestDeadline.map { min($0, deadline) } ?? deadline
        }
        let operation = operation.resolvingACLs(default: settings.configuration.defaultACL)
        let full = isAbsolute ? operation : operation.prefixed(by: settings.servers.chroot)
        var watch = watch
        if let path = full.path { watch?.path = path }
        let request = Queued(
            sequence: sequence, operation: full, ticket: ticket, watch: watch, deadline: deadline,
            queuedAt: now, pacing: pacing)
        if pacing == .urgent { urgentSince = urgentSince ?? now }
        if phase == .connected, !hasQueuedRequests, hasRoom(for: request) {
            send(request, at: now)
        } else if pacing == .urgent {
            queuedUrgent.append(request)
        } else {
            queuedBytes += full.byteCount
            queued.append(request)
        }
        return sequence
    }

    private func refusal(of operation: Operation, _ pacing: Pacing) -> (ClientError.Code, String?)?
    {
        if case .ended(let reason) = phase { return (reason, endingDetail) }
        if closeDeadline != nil || drain == .unreachable { return (.closed, nil) }
        if pacing == .urgent { return nil }
        guard outstanding < settings.configuration.maximumOutstanding,
            queuedBytes + outbox.readableBytes <= settings.configuration.maximumQueuedBytes
        else { return (.queueFull, nil) }
        return operation.complaint.map { (.invalidArgument, $0) }
    }

    /// Fails the request as cancelled, and withdraws it if it has not been sent.
    package mutating func cancel(_ sequence: UInt64) {
        withdraw(sequence, .cancelled)
    }

    mutating func withdraw(_ sequence: UInt64, _ code: ClientError.Code) {
        if let index = index(of: sequence, in: sent, by: \.sequence) {
            if sent[index].purpose != .urgent { abandonSent(at: index, code) }
        } else if let index = index(of: sequence, in: queued, by: \.sequence) {
            let request = queued.remove(at: index)
            queuedBytes -= request.operation.byteCount
            fail(request, code)
        } else if let index = sentCredentials.firstIndex(where: { $0.sequence == sequence }) {
            guard let ticket = sentCredentials[index].ticket else { return }
            sentCredentials[index].ticket = nil
            effects.append(.fail(ticket, code, .notDone, detail: nil))
        }
    }

    /// Fails a sent request. Its reply is ignored.
    mutating func abandonSent(at index: Int, _ code: ClientError.Code) {
        guard let ticket = sent[index].ticket.take() else { return }
        let outcome: ClientError.Outcome = sent[index].opCode.changesData ? .unknown : .notDone
        effects.append(.fail(ticket, code, outcome, detail: nil))
    }

    mutating func fail(_ request: Queued, _ code: ClientError.Code) {
        let detail = code == .timedOut && phase != .connected ? unreachability : nil
        effects.append(.fail(request.ticket, code, .notDone, detail: detail))
    }

    private func index<Requests: RandomAccessCollection<Element>, Element>(
        of sequence: UInt64, in requests: Requests, by number: (Element) -> UInt64
    ) -> Int? where Requests.Index == Int {
        let index = requests.partitioningIndex { number($0) >= sequence }
        return index < requests.endIndex && number(requests[index]) == sequence ? index : nil
    }

    /// Returns the bytes to write to the connection, and records their send time.
    ///
    /// `time` comes from a clock that keeps running during system sleep, because the servers'
    /// session timers keep running too.
    package mutating func takeOutbox(at time: ContinuousClock.Instant) -> ByteBuffer {
        takenThrough = lastPosition
        if departures.last.map({ $0.through < takenThrough }) ?? true {
            departures.append(Departure(through: takenThrough, time: time))
        }
        let taken = outbox
        outbox = ByteBuffer()
        return taken
    }

    /// The send time of the request being answered; nil if it was never sent.
    mutating func departure(of position: UInt64) -> ContinuousClock.Instant? {
        while let first = departures.first, first.through < position { departures.removeFirst() }
        return departures.first?.time
    }
}

// MARK: sending

extension ClientSession {
    mutating func send(_ request: Queued, at now: NIODeadline) {
        if case .auth(let packet) = request.operation {
            sendCredential(packet, request, at: now)
            return
        }
        if let feature = request.operation.requiredFeature, features?.contains(feature) != true {
            effects.append(.fail(request.ticket, .refused(.unimplemented), .notDone, detail: nil))
            return
        }
        prepareUpload(of: request.operation, at: now)
        xid = xid == .max ? 1 : xid + 1
        let (start, previouslySent) = (outbox.writerIndex, lastSent)
        let byteCount = write(request.operation, xid: xid, at: now)
        if let detail = complaint(aboutByteCount: byteCount, at: now) {
            outbox.moveWriterIndex(to: start)
            lastSent = previouslySent
            effects.append(.fail(request.ticket, .invalidArgument, .notDone, detail: detail))
            return
        }
        if let watch = request.watch {
            watches.beginAdding(watch.registration.kind, at: watch.path)
        }
        var load = SendWindow.Load(requestBytes: byteCount)
        switch request.pacing {
        case .ordinary: load.unsizedReplies = request.operation.mayHaveLargeReply ? 1 : 0
        case .expecting(let replyBytes): load.replyBytes = replyBytes
        case .urgent: load = SendWindow.Load()
        }
        window.sent(load, at: now, allowance: windowAllowance)
        lastPosition += 1
        let isUrgent = request.pacing == .urgent
        sent.append(
            Sent(
                sequence: isUrgent ? sent.last?.sequence ?? 0 : request.sequence,
                position: lastPosition, writtenAt: now, load: load, isFirstInFlight: sent.isEmpty,
                xid: xid,
                opCode: request.operation.opCode, byteCount: byteCount,
                purpose: isUrgent ? .urgent : Sent.Purpose(request.operation),
                ticket: request.ticket, watch: request.watch, deadline: request.deadline(in: window)
            ))
        if let watch = request.watch, watch.registration.kind == .data {
            restoreRecursiveWatch(at: watch.path, at: now)
        }
    }

    /// Returns the reason to reject a request of this size; nil if the request may be sent.
    private mutating func complaint(aboutByteCount byteCount: Int, at now: NIODeadline) -> String? {
        guard byteCount <= settings.configuration.maximumRequestBytes else {
            return settings.configuration.lengthComplaint
        }
        return requestLimit.complaint(
            aboutByteCount: byteCount, at: now, duration: negotiatedTimeout)
    }

    /// Sends an internal request.
    mutating func send(_ operation: Operation, purpose: Sent.Purpose, at now: NIODeadline) {
        xid = xid == .max ? 1 : xid + 1
        let byteCount = write(operation, xid: xid, at: now)
        lastPosition += 1
        sent.append(
            Sent(
                sequence: sent.last?.sequence ?? 0, position: lastPosition, writtenAt: now,
                xid: xid, opCode: operation.opCode,
                byteCount: byteCount, purpose: purpose))
    }

    mutating func sendCredential(
        _ packet: AuthPacket, _ request: Queued? = nil, at now: NIODeadline
    ) {
        write(.auth(packet), xid: SpecialXid.auth, at: now)
        sentCredentials.append(
            SentCredential(
                sequence: request?.sequence ?? 0, packet: packet, ticket: request?.ticket,
                deadline: request?.deadline))
    }

    /// - Returns: the request's length without its length prefix, which is the value that servers
    ///   compare with `jute.maxbuffer`.
    @discardableResult
    mutating func write(_ operation: Operation, xid: Int32, at now: NIODeadline) -> Int {
        let start = outbox.beginFrame()
        outbox.writeMultipleIntegers(xid, operation.opCode.rawValue)
        operation.write(to: &outbox)
        outbox.endFrame(start)
        lastSent = now
        return outbox.writerIndex - start - 4
    }

    /// - Parameter blame: why the oldest request caused the failure; nil if it did not.
    mutating func failSent(_ code: ClientError.Code, blame: String? = nil) {
        var blame = blame
        while let request = sent.popFirst() {
            let detail = blame.take() ?? endingDetail
            guard let ticket = request.ticket else { continue }
            let wasTaken = request.position <= takenThrough
            let outcome: ClientError.Outcome =
                request.opCode.changesData && wasTaken ? .unknown : .notDone
            effects.append(.fail(ticket, code, outcome, detail: detail))
        }
        while let request = sentCredentials.popFirst() {
            guard let ticket = request.ticket else { continue }
            effects.append(.fail(ticket, code, .notDone, detail: nil))
        }
    }

    mutating func failQueued(_ code: ClientError.Code, detail: String? = nil) {
        queuedBytes = 0
        while let request = queuedUrgent.popFirst() ?? queued.popFirst() {
            effects.append(.fail(request.ticket, code, .notDone, detail: detail))
        }
    }
}

extension WatchRegistration {
    /// The watcher type in the wire protocol.
    var kind: WatchKind {
        switch self {
        case .exists, .data: .data
        case .children: .children
        case .persistent: .persistent
        case .recursive: .persistentRecursive
        }
    }

    /// The list that the watch belongs in, given the reply's error code.
    func list(_ error: Int32) -> WatchList {
        switch self {
        case .exists: error == 0 ? .data : .exist
        case .data: .data
        case .children: .child
        case .persistent: .persistent
        case .recursive: .recursive
        }
    }
}
