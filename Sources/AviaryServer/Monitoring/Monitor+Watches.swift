package import AviaryCore
package import AviaryWire

/// Lists of watches. These properties block, taking the lock for one slice of the list at a time,
/// so do not read them on an event loop that serves clients. A watch that is set or fires meanwhile
/// may or may not be listed.
extension Monitor {
    /// All watched paths, sorted.
    package var watchedPaths: [PathWatchers] {
        var all: [PathWatchers] = []
        var next: Int? = 0
        while let position = next {
            let slice = read { $0.watchedPaths(from: position) }
            all += slice.paths
            next = slice.next
        }
        all.sort { $0.path < $1.path }
        // Remove duplicates: a path can appear in two slices if its watch fired and was set again.
        return all.indices.filter { $0 + 1 == all.count || all[$0].path != all[$0 + 1].path }
            .map { all[$0] }
    }

    /// The paths with data watches, and their sessions; both sorted. Apache omits child watches too.
    package var watchesByPath: [(path: Path, sessions: [SessionID])] {
        watchedPaths.compactMap { watched in
            let sessions = watched.watchers.filter(\.modes.coversData).map(\.session).sorted()
            return sessions.isEmpty ? nil : (watched.path, sessions)
        }
    }
}
