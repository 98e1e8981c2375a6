import AviaryConfiguration
import AviaryCore
import AviarySockets
package import AviaryStorage
import AviarySystem
import AviaryWire
import Dispatch
package import NIOCore
import Synchronization

/// The framing of a stream on its connection. Its functions are called on the channel's event loop.
package protocol StreamOutput: Sendable {
    var channel: any Channel { get }
    func send(_ bytes: ByteBuffer) -> EventLoopFuture<Void>
    /// Sends the last line. The stream then closes the channel.
    func end(with error: FeedError) -> EventLoopFuture<Void>
}

/// Drives one `FeedStream`. It reads the next batch only when the socket has taken the last, so a slow
/// reader costs one batch of memory, and delays nobody.
package final class ChangeStream: Sendable {
    /// Used only on the feed's queue.
    private struct State {
        var stream: FeedStream
        var slots: [ChangeFeed.Slot]
        var chargedBytes = 0
        /// When the caller's rights are checked again, in monotonic milliseconds.
        var reviewDue: Int64
    }

    /// How often a stream that is current looks for new transactions. Polling keeps the write path free
    /// of the feed, and lets a busy stream read in batches.
    private static let pollInterval = DispatchTimeInterval.milliseconds(20)
    private static let reviewMilliseconds: Int64 = 1000
    private static let pieceByteCount = 64 << 10
    /// A reader that acknowledges no byte for this long is disconnected.
    static let stallLimit = TimeAmount.seconds(60)

    private let monitor: Monitor
    private let caller: Caller
    private let output: any StreamOutput
    private let state: Mutex<State>
    private var driver: ServerDriver { monitor.driver }

    private init(
        _ state: State, for caller: Caller, to output: any StreamOutput, _ monitor: Monitor
    ) {
        self.monitor = monitor
        self.caller = caller
        self.output = output
        self.state = Mutex(state)
    }

    /// Admits and starts a stream, or sends its refusal. Call on the channel's event loop.
    package static func start(
        _ query: FeedQuery, for caller: Caller, to output: any StreamOutput, _ monitor: Monitor
    ) {
        // A reader whose machine has gone would otherwise keep its slot for a quarter of an hour.
        let timeout = SocketOptionValue(2 * stallLimit.nanoseconds / 1_000_000)
        output.channel.setOption(.userTimeout, value: timeout).whenFailure { _ in }
        monitor.feed.queue.async {
            do throws(FeedError) {
                let state = try admit(query, caller, monitor)
                ChangeStream(state, for: caller, to: output, monitor).step()
            } catch {
                monitor.driver.execute(on: output.channel.eventLoop) { end(output, with: error) }
            }
        }
    }

    /// Sends the last line, and closes the channel. Call on its event loop.
    package static func end(_ output: any StreamOutput, with error: FeedError) {
        output.channel.watchForStall(of: output.end(with: error), limit: stallLimit) {
            output.channel.closeWithReset()
        }.whenComplete { _ in
            output.channel.close(promise: nil)
        }
    }

    // MARK: Access

    private static func admit(
        _ query: FeedQuery, _ caller: Caller, _ monitor: Monitor
    ) throws(FeedError) -> State {
        let (format, cursor) = (try query.format(), try query.cursor())
        let slot: ChangeFeed.Slot = format == .backup ? .backup : .changes
        var refusal = Self.refusal(of: caller, format, monitor)
        if refusal == nil, !monitor.feed.take(slot) {
            refusal = FeedError(
                .busy, "this member already has \(slot.limit) such streams; try another member")
        }
        monitor.audit(
            format == .backup ? .backup : .changes, path: ByteString(format.path.bytes), by: caller,
            isSuccess: refusal == nil)
        if let refusal { throw refusal }
        let now = Clock.now
        return State(
            stream: FeedStream(format, after: cursor, at: now), slots: [slot],
            reviewDue: now.monotonicMilliseconds + reviewMilliseconds)
    }

    private static func refusal(
        of caller: Caller, _ format: FeedStream.Format, _ monitor: Monitor
    ) -> FeedError? {
        do {
            try monitor.authorize(
                format == .backup ? .backUp : .follow, at: format.path, by: caller)
            return nil
        } catch {
            return FeedError(error)
        }
    }

    // MARK: Reading

    /// Call on the feed's queue.
    private func step() {
        if driver.isStopped { return }
        guard output.channel.isActive else { return finish() }
        do throws(FeedError) {
            let bytes = try state.withLock { state throws(FeedError) in try produce(&state) }
            guard let bytes else {
                return monitor.feed.queue.asyncAfter(deadline: .now() + Self.pollInterval) {
                    self.step()
                }
            }
            if bytes.isEmpty { return resume() }
            driver.execute(on: output.channel.eventLoop) { self.send(ByteBuffer(bytes: bytes)) }
        } catch {
            finish()
            // Even a planned handover ends all streams. The member logs its change of role itself.
            if error != FeedStream.noQuorum {
                monitor.report(
                    "stream ended", of: caller.remote, "ended a stream: \(error.message)")
            }
            driver.execute(on: output.channel.eventLoop) { Self.end(self.output, with: error) }
        }
    }

    private func resume() { monitor.feed.queue.async { self.step() } }

    /// - Returns: nil if there is nothing to do yet.
    private func produce(_ state: inout State) throws(FeedError) -> [UInt8]? {
        charge(0, &state)
        let now = Clock.now
        if now.monotonicMilliseconds >= state.reviewDue {
            if let refusal = Self.refusal(of: caller, state.stream.format, monitor) {
                throw refusal
            }
            state.reviewDue = now.monotonicMilliseconds + Self.reviewMilliseconds
        }
        let format = state.stream.format
        if format == .backup {
            driver.enter { core, effects, now in core.confirmFeed(at: now, into: &effects) }
        }
        let tree: ChangeFeed.Slot = format == .backup ? .snapshot : .listing
        let takesTree = state.stream.needsTree && monitor.feed.take(tree)
        if takesTree { state.slots.append(tree) }
        defer {
            if state.slots.last == tree, !state.stream.holdsTree {
                monitor.feed.release(state.slots.removeLast())
            }
        }
        let (source, walk, hasRoom) = monitor.read {
            (
                FeedSource($0),
                takesTree ? SubtreeWalk(format.path, in: $0.tree, lease: lease) : nil,
                $0.hasRoomForFeed
            )
        }
        if let source, let walk { state.stream.begin(with: walk, source, at: now) }
        driver.feed.keepLog(after: state.stream.neededLog, for: self)
        // Backups are few, and must not wait for the memory of stalled readers.
        guard hasRoom || format == .backup, !state.stream.isIdle(with: source, at: now) else {
            return nil
        }
        let bytes = try state.stream.next(
            source, at: now, snapshots: Self.open(monitor.settings.snapshotDirectory),
            logs: Self.open(monitor.settings.logDirectory))
        charge(bytes.count, &state)
        monitor.loadRecorder.count(
            streamedBytes: bytes.count, operation: format == .backup ? "backup" : "changes",
            path: format.path, to: caller)
        return bytes
    }

    private func lease(_ tree: TreeSnapshot) -> TreeSnapshot {
        driver.oldTrees.lease(tree, to: .export) { [weak self] in
            guard let self else { return }
            monitor.feed.queue.async { self.state.withLock { $0.stream.dropTree() } }
        }
    }

    private static func open(_ directory: String) throws(FeedError) -> PosixFiles {
        do {
            return try PosixFiles(reading: directory)
        } catch {
            throw FeedError(.behind, "this member cannot read its data directory")
        }
    }

    private func charge(_ byteCount: Int, _ state: inout State) {
        let change = byteCount - exchange(&state.chargedBytes, with: byteCount)
        if change == 0 { return }
        driver.enter { core, effects, _ in core.chargeFeed(byteCount: change, into: &effects) }
    }

    private func finish() {
        driver.feed.keepLog(after: nil, for: self)
        state.withLock { state in
            charge(0, &state)
            for slot in exchange(&state.slots, with: []) { monitor.feed.release(slot) }
        }
    }

    // MARK: Sending

    /// Call on the channel's event loop.
    private func send(_ bytes: ByteBuffer) {
        var remaining = bytes
        let piece = remaining.readSlice(length: Self.pieceByteCount)
        let rest = piece == nil ? ByteBuffer() : remaining
        monitor.droppingIfStalled(output.send(piece ?? bytes), on: output.channel).whenComplete {
            result in
            guard case .success = result else {
                self.output.channel.close(promise: nil)
                return self.monitor.feed.queue.async { if !self.driver.isStopped { self.finish() } }
            }
            if rest.readableBytes == 0 { return self.resume() }
            self.output.channel.eventLoop.yield { self.send(rest) }
        }
    }
}

extension Monitor {
    /// Disconnects the reader of a stream or a snapshot if it stops making progress. Call on the event loop.
    package func droppingIfStalled(
        _ write: EventLoopFuture<Void>, on channel: any Channel, limit: TimeAmount? = nil
    ) -> EventLoopFuture<Void> {
        let limit = limit ?? ChangeStream.stallLimit
        return channel.watchForStall(of: write, limit: limit) {
            self.report(
                "stream dropped", of: RemoteAddress(channel.remoteAddress),
                "dropped a stream whose reader has acknowledged nothing for \(limit.nanoseconds / 1_000_000) ms"
            )
            channel.closeWithReset()
        }
    }
}

extension FeedError {
    init(_ refusal: AccessRefusal) {
        self.init(refusal.kind == .busy ? .busy : .forbidden, refusal.message)
    }
}
