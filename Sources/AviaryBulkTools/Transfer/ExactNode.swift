import AviaryText
import AviaryWire
import FoundationEssentials

/// A line of `aviary migrate export`: an `ExportLine`, with the node's `Stat` in addition.
struct ExactNode {
    let path: Path
    let data: [UInt8]?
    let acl: [ACL]
    /// Its `cversion` is the next sequence number.
    let stat: StatPersisted
    /// In the first line, the number of lines.
    let total: Int?

    private struct Line: Decodable {
        struct Stat: Decodable {
            let czxid: String
            let mzxid: String
            let pzxid: String
            let ctime: Int64
            let mtime: Int64
            let version: Int32
            let aversion: Int32
            let counter: Int32
            let owner: String
            let dataLength: Int
        }

        let path: String
        let data: String?
        let base64: String?
        let acl: ExportedACL
        let stat: Stat
        let nodes: Int?
    }

    /// A hash of everything that a tree stores, valid in this process.
    var fingerprint: Int {
        var hasher = Hasher()
        hasher.combine(contentsOf: path.bytes[...])
        hasher.combine(data == nil)
        hasher.combine(contentsOf: data?[...] ?? [])
        hasher.combine(acl.isOpenToAll ? nil : acl)
        hasher.combine(stat)
        return hasher.finalize()
    }

    var json: [UInt8] {
        ExportLine(
            path, below: .root, owner: stat.owner, data: data, acl: acl,
            createdChildren: Int64(stat.cversion)
        ).json { json in
            if let total { json.add("nodes", total) }
            json.beginObject("stat")
            json.add("czxid", stat.czxid)
            json.add("mzxid", stat.mzxid)
            json.add("pzxid", stat.pzxid)
            json.add("ctime", stat.ctime)
            json.add("mtime", stat.mtime)
            json.add("version", stat.version)
            json.add("aversion", stat.aversion)
            json.add("counter", stat.cversion)
            json.add("owner", hexadecimal: UInt64(bitPattern: stat.owner.rawValue))
            json.add("dataLength", data?.count ?? 0)
            json.endObject()
        }
    }
}

extension ExactNode {
    /// Nil unless the line is complete and consistent.
    init?(json: ArraySlice<UInt8>, _ decoder: JSONDecoder) {
        guard let line = try? decoder.decode(Line.self, from: Data(json)) else { return nil }
        let numbers = [line.stat.czxid, line.stat.mzxid, line.stat.pzxid, line.stat.owner]
            .compactMap {
                $0.hasPrefix("0x")
                    ? UInt64($0.dropFirst(2), radix: 16).map(Int64.init(bitPattern:)) : nil
            }
        (path, total) = (Path(line.path), line.nodes)
        data = line.base64.flatMap { Base64.decode($0) }
        guard let acl = try? line.acl.parsed() else { return nil }
        self.acl = acl
        guard numbers.count == 4, path.isValid,
            line.stat.counter >= 0,
            data?.count ?? 0 == line.stat.dataLength,
            line.data == nil || line.data.map({ Array($0.utf8) }) == data
        else { return nil }
        var stat = StatPersisted(
            createdBy: Zxid(numbers[0]), at: line.stat.ctime, owner: NodeOwner(rawValue: numbers[3])
        )
        (stat.mzxid, stat.pzxid, stat.mtime) = (Zxid(numbers[1]), Zxid(numbers[2]), line.stat.mtime)
        (stat.version, stat.aversion, stat.cversion) = (
            line.stat.version, line.stat.aversion, line.stat.counter
        )
        self.stat = stat
    }
}

extension Hasher {
    /// Unlike an array's own hash, this takes many bytes at a time.
    mutating func combine(contentsOf bytes: ArraySlice<UInt8>) {
        unsafe bytes.withUnsafeBytes { raw in
            combine(raw.count)
            unsafe combine(bytes: raw)
        }
    }
}
