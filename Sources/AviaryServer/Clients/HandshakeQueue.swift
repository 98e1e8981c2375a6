import NIOCore
import Synchronization

/// Keeps TLS handshakes from starving connected clients: above a limit, accepting is paused, and
/// new connections wait in the listen backlog.
final class HandshakeQueue: Sendable {
    private struct State {
        var count = 0
        /// The listening sockets.
        var channels: [any Channel] = []
        var isPaused = false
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

    func enter(on loop: any EventLoop) -> Place {
        let place = Place(self)
        if limit < 1 { return place }
        change(by: 1)
        place.isTaken.withLock { $0 = true }
        loop.scheduleTask(in: Self.maximumStay) { place.leave() }
        return place
    }

    private func change(by difference: Int) {
        let changed = state.withLock { state -> [any Channel] in
            state.count += difference
            let shouldPause = state.count >= limit
            let isChanged = shouldPause != state.isPaused
            driver.count { ports in
                ports.handshakes += difference
                if isChanged && shouldPause { ports.handshakePauses += 1 }
            }
            guard isChanged else { return [] }
            state.isPaused = shouldPause
            return state.channels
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
        private let queue: HandshakeQueue
        fileprivate let isTaken = Mutex(false)

        fileprivate init(_ queue: HandshakeQueue) {
            self.queue = queue
        }

        func leave() {
            let wasTaken = isTaken.withLock { isTaken in
                defer { isTaken = false }
                return isTaken
            }
            if wasTaken { queue.change(by: -1) }
        }
    }
}
