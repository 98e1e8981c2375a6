import AviaryClient
import Synchronization

/// A copy of a node for all who follow it: one watch, and one read after each change.
///
/// Nothing runs for it. Of those who wait, one waits for the server, and the others for that one.
final class SharedCopy: Sendable {
    private struct State: Sendable {
        var copy: NodeCopy
        /// The newest change that any copy had; nil before the first is there.
        var newest: Zxid?
        /// Nobody has read the node since its watch has fired.
        var isDue = true
        /// Somebody waits for the server, or reads.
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

    /// - Parameter refreshCount: when the caller last looked. It must not wait for the server with an unread value.
    /// - Returns: whether it is the caller's turn.
    private func take(ifAt refreshCount: Int? = nil) -> Bool {
        var isFree = false
        state.update { state in
            isFree = !state.isTaken && state.refreshCount == refreshCount ?? state.refreshCount
            if isFree { state.isTaken = true }
            return false
        }
        return isFree
    }

    /// Waits until the node may be another, and reads it. Only after `take`.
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

    /// One of those who follow the node.
    final class Reader {
        private let shared: SharedCopy
        private let copies: SharedCopies
        /// Nil if there is no node.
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

        /// As ``NodeCopy/next()``.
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

        /// Reads the node in any case: the others may not have noticed yet what this one knows.
        private func begin() async throws(ClientError) -> Bool {
            if shared.take() {
                guard try await shared.refresh(atOnce: true) else { return false }
                node = shared.state.read(\.copy.node)
            } else {
                node = try await shared.readAlone()
            }
            return true
        }

        /// - Returns: whether there was something newer than what this one has.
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
                // The others may have looked for it before it was made.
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

/// The copies that somebody reads, by path.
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
