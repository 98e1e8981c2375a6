package import AviaryWire

/// A watched path, and the sessions that watch it.
package struct PathWatchers: Sendable {
    package let path: Path
    package let watchers: [(session: SessionID, modes: WatchModes)]
}

/// Administrative listings whose length grows with the data. None of them holds the lock for long.
extension ServerCore {
    package var sessionsSnapshot: SessionsSnapshot {
        SessionsSnapshot(
            tracker: sessions.tracker, timeouts: isLearner ? tree.sessions : nil,
            owned: tree.ephemerals,
            nodes: tree.nodes)
    }

    /// A slice of the watched paths, unsorted. The table is listed in slices because a
    /// copy-on-write snapshot would force the next change to copy the whole table.
    ///
    /// - Parameter position: 0, or `next` of the previous slice.
    package func watchedPaths(from position: Int) -> (paths: [PathWatchers], next: Int?) {
        database.watchedPaths(from: position, connections)
    }
}

extension Database {
    /// The watches listed in one call: about a millisecond's work.
    static let watchesPerSlice = 4096

    fileprivate func watchedPaths(from position: Int, _ connections: borrowing ConnectionTable) -> (
        paths: [PathWatchers], next: Int?
    ) {
        var paths: [PathWatchers] = []
        let next = watches.forEachPath(from: position, count: Self.watchesPerSlice) { path, all in
            let live = all.filter { connections[$0.0].exists }.map { (connections[$0].session, $1) }
            if !live.isEmpty { paths.append(PathWatchers(path: path, watchers: live)) }
        }
        return (paths, next)
    }
}
