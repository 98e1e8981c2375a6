import DequeModule
import NIOCore
import Synchronization

/// Keeps a port's TLS handshakes from starving connected clients. Above a limit, new connections wait:
/// in the listen backlog of a port that is only for TLS, and in this queue otherwise.
final class HandshakeQueue: Sendable {
    private struct State {
        var count = 0
        /// The listening sockets that are paused above the limit.
        var channels: [any Channel] = []
        var isPaused = false
        var waiters = Deque<Waiter>()
    }

    private struct Waiter {
        let place: Place
        let loop: any EventLoop
        let begin: @Sendable () -> Void
    }

    /// A slow or idle client stops counting against the limit after this time.
    private static let maximumStay = TimeAmount.seconds(1)

    private let limit: Int
    private let driver: ServerDriver
    private let state = FairLock(State())

    /// - Parameter limit: less than 1 means no limit.
    init(limit: Int, _ driver: ServerDriver) {
        self.limit = limit
        self.driver = driver
    }

    func listen(on channel: any Channel) {
        state.withLock { $0.channels.append(channel) }
    }

    /// Takes a place at once, for a connection that has waited in the listen backlog.
    func enter(on loop: any EventLoop) -> Place {
        let place = Place(self)
        if limit < 1 { return place }
        change(by: 1)
        place.take(on: loop)
        return place
    }

    /// Waits for a place.
    ///
    /// - Parameter begin: called on `loop` once there is one, and never before this function returns.
    func enter(on loop: any EventLoop, then begin: @escaping @Sendable () -> Void) -> Place {
        let place = Place(self)
        if limit < 1 {
            driver.execute(on: loop, begin)
        } else {
            state.withLock { $0.waiters.append(Waiter(place: place, loop: loop, begin: begin)) }
            change(by: 0)
        }
        return place
    }

    private func change(by difference: Int) {
        let (admitted, changed) = state.withLock { state -> ([Waiter], [any Channel]) in
            let room = max(0, limit - state.count - difference)
            let admitted = Array(state.waiters.prefix(room))
            state.waiters.removeFirst(admitted.count)
            state.count += difference + admitted.count

            let shouldPause = state.count >= limit
            let isChanged = shouldPause != state.isPaused
            driver.count { ports in
                ports.handshakes += difference + admitted.count
                if isChanged && shouldPause { ports.handshakePauses += 1 }
            }
            state.isPaused = shouldPause
            return (admitted, isChanged ? state.channels : [])
        }
        for waiter in admitted {
            driver.execute(on: waiter.loop) {
                waiter.place.take(on: waiter.loop)
                waiter.begin()
            }
        }
        for channel in changed {
            // These tasks may run out of order, so each applies the latest state.
            channel.eventLoop.execute {
                let isPaused = self.state.withLock { $0.isPaused }
                channel.setOption(.autoRead, value: !isPaused).whenFailure { _ in
                    // The port is closed.
                }
            }
        }
    }

    /// One connection's slot, held until `leave`.
    final class Place: Sendable {
        private enum Stage {
            /// Until the queue has counted the connection.
            case waiting
            /// Until the handshake ends, or `maximumStay` is over.
            case taken
            case left
        }

        private let queue: HandshakeQueue
        private let stage = Mutex(Stage.waiting)

        fileprivate init(_ queue: HandshakeQueue) {
            self.queue = queue
        }

        /// Passes the slot on if the client has left while it waited.
        fileprivate func take(on loop: any EventLoop) {
            let hasLeft = stage.withLock { stage in
                if stage == .waiting { stage = .taken }
                return stage == .left
            }
            if hasLeft { return queue.change(by: -1) }
            loop.scheduleTask(in: HandshakeQueue.maximumStay) { self.leave() }
        }

        func leave() {
            let wasTaken = stage.withLock { exchange(&$0, with: .left) == .taken }
            if wasTaken { queue.change(by: -1) }
        }
    }
}
