/// An earlier version of the tree that is still being read. It keeps what writes have replaced since.
package struct OldTree: Sendable {
    package enum Reader: Hashable, Sendable {
        /// This server's own snapshot.
        case snapshot
        case learner
        /// A listing of the change feed, a backup, or a download.
        case export
        /// A reader that has been told to stop.
        case ending
    }

    package var reader: Reader
    private let retiredBytes: Int
    private let treeBytes: Int

    package init(_ snapshot: TreeSnapshot, for reader: Reader) {
        self.reader = reader
        (retiredBytes, treeBytes) = (snapshot.nodes.retiredBytes, snapshot.memoryBytes)
    }

    /// The memory that each kind of reader keeps. What several versions share counts for the newest.
    static func byteCounts(of versions: [OldTree], beside tree: borrowing DataTree) -> [Reader: Int]
    {
        var (counts, end) = ([Reader: Int](), tree.nodes.retiredBytes)
        for version in versions.sorted(by: { $0.retiredBytes > $1.retiredBytes }) {
            counts[version.reader, default: 0] += min(end - version.retiredBytes, version.treeBytes)
            end = version.retiredBytes
        }
        return counts
    }
}
