import AviaryClient
import Synchronization

/// A cached node shared by all its readers, with one watch and one read per change.
///
/// There is no background task. One reader at a time waits for the watch and rereads the node; the
/// other readers wait for its result.
final class SharedCopy: Sendable {
    private struct State: Sendable {
        var copy: NodeCopy
        /// The highest mzxid read so far; nil before the first read.
        var newest: Zxid?
        /// Whether the node has not been read since its watch fired.
        var isDue = true
        /// Whether a reader is currently refreshing the copy: waiting for the watch or reading the
        /// node.
        var isTaken = false
        var refreshCount = 0
    }

    private let state: Latest<State>
    private let zk: ZooKeeper
    private let path: Path

    fileprivate init(_ zk: ZooKeeper, _ path: Path) {
        self.zk = zk
        self.path = path
        state = Latest(State(copy: NodeCopy(zk, path)))
    }

    /// - Parameter refreshCount: the count that the caller last saw. The call fails if the count
    ///   has changed, so that the caller reads the new value instead of waiting for the server.
    /// - Returns: whether the caller acquired the right to refresh.
    private func take(ifAt refreshCount: Int? = nil) -> Bool {
        var isFree = false
        state.update { state in
            isFree = !state.isTaken && state.refreshCount == refreshCount ?? state.refreshCount
            if isFree { state.isTaken = true }
            return false
        }
        return isFree
    }

    /// Waits for the watch to fire, then reads the node. Call only after a successful `take`.
    ///
    /// - Returns: false at the end of the session, or when the task is cancelled.
    private func refresh(atOnce: Bool = false) async throws(ClientError) -> Bool {
        var (copy, isDue) = state.read { ($0.copy, $0.isDue || atOnce) }
        defer {
            state.update { [copy, isDue] state in
                state.copy = copy
                if !isDue {
                    state.newest = max(state.newest ?? .zero, copy.node?.stat.mzxid ?? .zero)
                }
                state.isDue = isDue
                state.isTaken = false
                state.refreshCount += 1
                return true
            }
        }
        if !isDue { isDue = try await copy.isOutdated() }
        guard isDue else { return false }
        _ = try await copy.refresh()
        isDue = false
        return true
    }

    /// One reader of the shared node.
    final class Reader {
        private let shared: SharedCopy
        private let copies: SharedCopies
        /// The node as this reader last saw it; nil if it does not exist.
        private(set) var node: CachedNode?
        private var seen: UInt64 = 0
        private var hasBegun = false

        init(_ zk: ZooKeeper, _ path: Path, _ copies: SharedCopies) {
            self.copies = copies
            shared = copies.join(zk, path)
        }

        deinit {
            copies.leave(shared.path)
        }

        /// Behaves like ``NodeCopy/next()``.
        func next() async throws(ClientError) -> Bool {
            if !hasBegun {
                hasBegun = true
                return try await begin()
            }
            while true {
                let refreshCount = shared.state.read(\.refreshCount)
                if try await takeNews() { return true }
                if shared.take(ifAt: refreshCount) {
                    guard try await shared.refresh() else { return false }
                } else {
                    guard try await shared.state.next(after: &seen, { _ in }) != nil else {
                        return false
                    }
                }
            }
        }

        /// Performs this reader's first read. It always reads from the server, because the shared
        /// copy may be older than data that the caller has already seen.
        private func begin() async throws(ClientError) -> Bool {
            if shared.take() {
                guard try await shared.refresh(atOnce: true) else { return false }
                node = shared.state.read(\.copy.node)
            } else {
                node = try await shared.readAlone()
            }
            return true
        }

        /// - Returns: whether the shared copy was newer than this reader's.
        private func takeNews() async throws(ClientError) -> Bool {
            let (found, newest) = shared.state.read { ($0.copy.node, $0.newest) }
            guard let newest else { return false }
            guard let node else {
                node = found
                return found != nil
            }
            if let found {
                if found.stat.mzxid <= node.stat.mzxid { return false }
            } else if newest < node.stat.mzxid {
                // The shared copy has no node, but may have been read before the node was created,
                // so check with the server.
                guard try await shared.readAlone() == nil else { return false }
            }
            self.node = found
            return true
        }
    }

    private func readAlone() async throws(ClientError) -> CachedNode? {
        try await zk.readNodes([path], scope: .background).first
    }
}

/// The shared copies that have readers, by path.
final class SharedCopies: Sendable {
    private struct Entry {
        var copy: SharedCopy
        var readers = 0
    }

    private let entries = Mutex<[Path: Entry]>([:])

    fileprivate func join(_ zk: ZooKeeper, _ path: Path) -> SharedCopy {
        entries.withLock { entries in
            var entry = entries[path] ?? Entry(copy: SharedCopy(zk, path))
            entry.readers += 1
            entries[path] = entry
            return entry.copy
        }
    }

    fileprivate func leave(_ path: Path) {
        entries.withLock { entries in
            entries[path]?.readers -= 1
            if entries[path]?.readers == 0 { entries[path] = nil }
        }
    }
}
