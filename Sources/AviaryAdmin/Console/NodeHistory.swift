import AviaryStorage
import AviarySystem
import AviaryWire

/// The changes to one node in the transaction logs, newest first.
struct NodeHistory {
    enum Kind: String, Sendable {
        case created, deleted, written, secured
        /// The node was deleted when its owning session ended.
        case ended
    }

    /// No further log file is opened once this many bytes have been read.
    private static let maximumBytes = 64 << 20
    private static let maximumChanges = 100

    private(set) var changes: [(kind: Kind, header: TxnHeader)] = []
    /// Whether all available logs were read.
    private(set) var isWhole = true

    /// - Parameter directory: the log directory.
    init(of path: Path, in directory: String) throws(StorageError) {
        let files = try PosixFiles(reading: directory)
        var left = Self.maximumBytes
        for name in try LogFile.names(in: files).reversed() {
            guard left > 0 else {
                isWhole = false
                break
            }
            var found: [(kind: Kind, header: TxnHeader)] = []
            var cursor = try LogCursor(files, names: [name])
            var end = 0
            while let record = try cursor.next(files) {
                end = record.offset
                let header = record.entry.header
                for kind in Self.kinds(in: record.entry.txn, of: path) {
                    found.append((kind, header))
                }
                if found.count > 4 * Self.maximumChanges {
                    found = found.suffix(Self.maximumChanges + 1)
                }
            }
            left -= end
            changes += found.reversed()
            if changes.count > Self.maximumChanges { break }
        }
        isWhole = isWhole && changes.count <= Self.maximumChanges
        changes = Array(changes.prefix(Self.maximumChanges))
    }

    private static func kinds(in txn: Txn, of path: Path) -> [Kind] {
        switch txn {
        case .create(let create): create.path == path ? [.created] : []
        case .delete(let deleted): deleted == path ? [.deleted] : []
        case .setData(let written, _, _): written == path ? [.written] : []
        case .setACL(let secured, _, _): secured == path ? [.secured] : []
        case .closeSession(let ephemerals): ephemerals?.contains(path) ?? false ? [.ended] : []
        case .multi(let parts): parts.flatMap { kinds(in: $0.txn, of: path) }
        case .createSession, .check, .error: []
        }
    }
}
