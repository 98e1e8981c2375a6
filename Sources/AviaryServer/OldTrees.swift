package import AviaryCore
import AviarySockets
package import NIOCore
import Synchronization

/// The old versions of the tree that are in use, and how to end their readers.
final class OldTrees: Sendable {
    /// Lives as long as its version's nodes are held.
    private final class Lease: Sendable {
        private let trees: OldTrees

        init(_ trees: OldTrees) { self.trees = trees }

        deinit { _ = trees.entries.withLock { $0.removeValue(forKey: ObjectIdentifier(self)) } }
    }

    private let entries = Mutex<[ObjectIdentifier: (tree: OldTree, end: @Sendable () -> Void)]>([:])

    var all: [OldTree] { entries.withLock { $0.values.map(\.tree) } }

    /// Counts a snapshot until the returned copy is gone.
    ///
    /// - Parameter end: makes the reader drop that copy. It must not retain the reader.
    func lease(
        _ snapshot: TreeSnapshot, to reader: OldTree.Reader,
        end: @escaping @Sendable () -> Void = {}
    ) -> TreeSnapshot {
        let lease = Lease(self)
        entries.withLock { $0[ObjectIdentifier(lease)] = (OldTree(snapshot, for: reader), end) }
        return snapshot.retaining(lease)
    }

    /// - Returns: the number of readers that were told to stop.
    func end(_ reader: OldTree.Reader) -> Int {
        let ended = entries.withLock { entries in
            let found = entries.filter { $0.value.tree.reader == reader }
            for key in found.keys { entries[key]?.tree.reader = .ending }
            return found.values.map(\.end)
        }
        for end in ended { end() }
        return ended.count
    }
}

extension Monitor {
    /// Counts a snapshot that is sent over a channel, which is reset if its memory is needed.
    package func lease(_ snapshot: TreeSnapshot, to channel: any Channel) -> TreeSnapshot {
        driver.oldTrees.lease(snapshot, to: .export) { [weak driver] in
            driver?.execute(on: channel.eventLoop) { channel.closeWithReset() }
        }
    }
}
