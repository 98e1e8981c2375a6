import NIOCore
import Synchronization

/// Keeps handshakes of TLS from taking the time of clients that are connected: beyond a limit, no more
/// connections are accepted for a moment. They wait in the system's queue.
final class HandshakeQueue: Sendable {
    private struct State {
        var count = 0
        /// The sockets that connections come from.
        var channels: [any Channel] = []
        var isPaused = false
    }

    /// Whoever takes longer, or says nothing, does not keep others waiting.
    private static let longestStay = TimeAmount.seconds(1)

    private let limit: Int
    private let host: Host
    private let state = Mutex(State())

    /// - Parameter limit: below 1: there is none.
    init(limit: Int, _ host: Host) {
        self.limit = limit
        self.host = host
    }

    func listen(on channel: any Channel) {
        state.withLock { $0.channels.append(channel) }
    }

    func enter(on loop: any EventLoop) -> Place {
        let place = Place(self)
        if limit < 1 { return place }
        change(by: 1)
        place.isTaken.withLock { $0 = true }
        loop.scheduleTask(in: Self.longestStay) { place.leave() }
        return place
    }

    private func change(by difference: Int) {
        let changed = state.withLock { state -> [any Channel] in
            state.count += difference
            let shouldPause = state.count >= limit
            let isChanged = shouldPause != state.isPaused
            host.count { ports in
                ports.handshakes += difference
                if isChanged && shouldPause { ports.handshakePauses += 1 }
            }
            guard isChanged else { return [] }
            state.isPaused = shouldPause
            return state.channels
        }
        for channel in changed {
            // Changes may come here in another order than they were made in: the latest state counts.
            channel.eventLoop.execute {
                let isPaused = self.state.withLock { $0.isPaused }
                channel.setOption(.autoRead, value: !isPaused).whenFailure { _ in
                    // The port is closed.
                }
            }
        }
    }

    /// One connection's, until it leaves.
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
