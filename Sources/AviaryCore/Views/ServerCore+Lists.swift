package import AviaryWire

/// A watched path, and the sessions that watch it.
package struct PathWatchers: Sendable {
    package let path: Path
    package let watchers: [(session: SessionID, modes: WatchModes)]
}

/// A copy of the sessions and their ephemeral nodes, taken in O(1), and listed without the lock.
package struct SessionsSnapshot: Sendable {
    fileprivate let tracker: SessionTracker
    fileprivate let timeouts: [SessionID: Int32]?
    fileprivate let owned: [SessionID: [NodeID]]
    fileprivate let nodes: NodeTable

    /// The sessions due at each time, in order; times are monotonic milliseconds.
    package var dueTimes: [(at: Int64, sessions: [SessionID])] { tracker.dueTimes }

    /// All sessions and their timeouts, in the order of their ids, on a learner. Nil on a leader,
    /// which knows the sessions' expiry times.
    package var learnerSessions: [(id: SessionID, timeoutMilliseconds: Int32)]? {
        timeouts?.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    /// Each session with ephemeral nodes, and their paths; both sorted.
    package var ephemerals: [(session: SessionID, paths: [Path])] {
        owned.sorted { $0.key < $1.key }.map { ($0.key, $0.value.map(nodes.path).sorted()) }
    }
}

/// Lists whose length grows with the data. None holds the lock for long.
extension ServerCore {
    /// The watches listed in one call: about a millisecond's work.
    static let watchesPerSlice = 4096

    package var sessionsSnapshot: SessionsSnapshot {
        SessionsSnapshot(
            tracker: sessions, timeouts: isLearner ? tree.sessions : nil, owned: tree.ephemerals,
            nodes: tree.nodes)
    }

    /// A slice of the watched paths, unsorted. A copy of the table would be cheap, but the next
    /// change would have to duplicate it.
    ///
    /// - Parameter position: 0, or `next` of the previous slice.
    package func watchedPaths(from position: Int) -> (paths: [PathWatchers], next: Int?) {
        var paths: [PathWatchers] = []
        let next = watches.forEachPath(from: position, count: Self.watchesPerSlice) { path, all in
            let live = all.filter { connections[$0.0].exists }.map { (connections[$0].session, $1) }
            if !live.isEmpty { paths.append(PathWatchers(path: path, watchers: live)) }
        }
        return (paths, next)
    }
}
