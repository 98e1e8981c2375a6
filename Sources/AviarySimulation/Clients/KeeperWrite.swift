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

    /// Applies the parts of one transaction. A recursive removal fails if it would take the
    /// transaction beyond `byteLimit`.
    static func apply(_ writes: [KeeperWrite], to paths: inout [Path], byteLimit: Int)
        throws(ZooKeeperError)
    {
        // The header, the number of parts and the digest; then each record without its path and data.
        var byteCount = 48
        let (create, delete, check) = (48, 12, 16)
        for write in writes {
            let before = paths
            try write.apply(to: &paths)
            for path in before where !paths.contains(path) {
                byteCount += delete + path.bytes.count
            }
            switch write {
            case .createIfNotExists(let path, let data, _):
                byteCount += path.bytes.count + (paths == before ? check : create + data.count)
            case .removeRecursive:
                byteCount += check + 1
                if paths != before, byteCount > byteLimit { throw .notEmpty }
            case .checkNotExists, .checkStat, .tryRemove:
                if paths == before { byteCount += check + 1 }
            }
        }
    }

    /// Applies the write to a list of existing paths. This model is independent of the server's
    /// code.
    private func apply(to paths: inout [Path]) throws(ZooKeeperError) {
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
