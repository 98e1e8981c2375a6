import AviaryWire
import NIOCore

/// One of ClickHouse Keeper's writes, alone or as a part of a multi.
enum KeeperWrite {
    case checkNotExists(Path)
    /// Checks that the node has no children.
    case checkStat(Path)
    case createIfNotExists(Path, data: [UInt8], CreateMode)
    case removeRecursive(Path, limit: Int32)
    case tryRemove(Path)

    var code: OpCode {
        switch self {
        case .checkNotExists: .checkNotExists
        case .checkStat: .checkStat
        case .createIfNotExists: .createIfNotExists
        case .removeRecursive: .removeRecursive
        case .tryRemove: .tryRemove
        }
    }

    func write(to frame: inout ByteBuffer) {
        switch self {
        case .checkNotExists(let path), .tryRemove(let path):
            VersionRequest(path: path, version: -1).write(to: &frame)
        case .checkStat(let path):
            VersionRequest(path: path, version: -1).write(to: &frame)
            // All fields of the stat are -1, except for `numChildren`, the second to last.
            frame.writeRepeatingByte(0xff, count: Stat.byteCount - 12)
            frame.writeMultipleIntegers(Int32(0), Int64(-1))
        case .createIfNotExists(let path, let data, let mode):
            CreateRequest(
                path: path, data: data, acl: ACL.openToAll, flags: mode.rawValue,
                ttlMilliseconds: nil
            ).write(to: &frame)
        case .removeRecursive(let path, let limit):
            VersionRequest(path: path, version: limit).write(to: &frame)
        }
    }

    /// Whether the deletes of a recursive removal may make a multi's transaction exceed `limit` bytes.
    /// The server then refuses the removal as too large.
    static func mayExceed(_ limit: Int, _ writes: [KeeperWrite]) -> Bool {
        // Upper bounds for the simulator's short paths, with each part's header.
        let (header, create, other) = (48, 56, 20)
        var (byteCount, exceeds) = (header, false)
        for write in writes {
            switch write {
            case .createIfNotExists(_, let data, _): byteCount += create + data.count
            case .checkNotExists, .checkStat, .tryRemove: byteCount += other
            case .removeRecursive(_, let count):
                byteCount += other * (1 + Int(count))
                exceeds = byteCount > limit
            }
        }
        return exceeds
    }

    /// Applies the write to a list of existing paths. This model is independent of the server's
    /// code.
    func apply(to paths: inout [Path]) throws(ZooKeeperError) {
        switch self {
        case .checkNotExists(let path): if paths.contains(path) { throw .nodeExists }
        case .checkStat(let path):
            guard paths.contains(path) else { throw .noNode }
            if paths.count(where: { $0.isWithin(path) }) > 1 { throw .badVersion }
        case .createIfNotExists(let path, _, _):
            guard path.parent == .root || paths.contains(path.parent ?? .root) else {
                throw .noNode
            }
            if !paths.contains(path) { paths.append(path) }
        case .removeRecursive(let path, let limit):
            if paths.count(where: { $0.isWithin(path) }) > limit { throw .notEmpty }
            paths.removeAll { $0.isWithin(path) }
        case .tryRemove(let path):
            if paths.count(where: { $0.isWithin(path) }) == 1 { paths.removeAll { $0 == path } }
        }
    }
}
