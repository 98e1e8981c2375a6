import AviaryWire

/// The paths that have a quota (a `zookeeper_limits` node below `/zookeeper/quota`), with each
/// quota's limits and usage.
struct QuotaTable: Sendable {
    static let limitsName = [UInt8]("zookeeper_limits".utf8)
    static let statsName = [UInt8]("zookeeper_stats".utf8)

    /// A quota's index in the table, valid until a quota is removed.
    typealias Place = Int

    /// The parsed content of a quota's two nodes.
    struct Numbers: Hashable, Sendable {
        enum Limits: Hashable, Sendable {
            case missing
            case malformed
            case valid(QuotaText)
        }

        var limits = Limits.missing
        /// Nil if the stats node is missing or malformed.
        var usage: QuotaUsage?
        var statsNode = NodeID.none
        /// Whether the stats node has exactly the text of `usage`. It may not, because clients can
        /// write arbitrary text to the node.
        var isPrinted = false
    }

    struct Root: Sendable {
        let path: Path
        let hash: UInt32
    }

    private(set) var roots: [Root] = []
    /// Each quota's limits and usage, in the order of `roots`.
    var numbers: [Numbers] = []
    /// Maps a root's path to its index in `roots`.
    private var index = HashIndex()
    /// The lengths of the roots' paths, longest first: only these prefixes of a path are looked up.
    private var lengths: [(length: Int, count: Int)] = []
    private let hasher: ByteHasher

    init(_ hasher: ByteHasher) {
        self.hasher = hasher
    }

    var isEmpty: Bool { index.count == 0 }

    mutating func add(_ root: Path) {
        if find(root.bytes.raw) != nil { return }
        let hash = hasher.hash(root.bytes.raw)
        index.insert(hash: hash, UInt32(roots.count))
        roots.append(Root(path: root, hash: hash))
        numbers.append(Numbers())
        count(1, ofLength: root.bytes.count)
    }

    mutating func remove(_ root: Path) {
        guard let place = find(root.bytes.raw) else { return }
        let last = roots.count - 1
        index.remove(hash: roots[place].hash, UInt32(place))
        if place != last {
            index.remove(hash: roots[last].hash, UInt32(last))
            index.insert(hash: roots[last].hash, UInt32(place))
            roots.swapAt(place, last)
            numbers.swapAt(place, last)
        }
        roots.removeLast()
        numbers.removeLast()
        count(-1, ofLength: root.bytes.count)
    }

    private mutating func count(_ change: Int, ofLength length: Int) {
        let place = lengths.firstIndex { $0.length <= length } ?? lengths.count
        if place == lengths.count || lengths[place].length != length {
            lengths.insert((length: length, count: 0), at: place)
        }
        lengths[place].count += change
        if lengths[place].count == 0 { lengths.remove(at: place) }
    }

    /// The quota of exactly this path.
    func find(_ root: RawSpan) -> Place? {
        let place = index.find(hash: hasher.hash(root)) { place in
            let known = roots[Int(place)].path.bytes
            return known.raw.isEqual(to: root)
        }
        return place.map { Int($0) }
    }

    /// The deepest quota at or above a path. The tree's root has none.
    func covering(_ path: RawSpan) -> Place? {
        for (length, _) in lengths where length > 1 && length <= path.byteCount {
            if length < path.byteCount, path.byte(at: length) != UInt8(ascii: "/") { continue }
            if let place = find(path.extracting(first: length)) { return place }
        }
        return nil
    }

    /// The quota root that a node under `/zookeeper/quota` refers to, if the node has the given
    /// name.
    static func root(named name: [UInt8], at path: Path) -> Path? {
        let prefix = ReservedPath.quota.bytes
        let count = path.bytes.count
        guard path.bytes.starts(with: prefix), count > prefix.count + name.count + 1,
            path.bytes.suffix(name.count + 1) == [UInt8(ascii: "/")] + name
        else { return nil }
        return Path(Array(path.bytes[prefix.count..<count - name.count - 1]))
    }

    static func statsPath(of root: Path) -> Path {
        Path(ReservedPath.quota.bytes + root.bytes).child(statsName)
    }

    static func limitsPath(of root: Path) -> Path {
        Path(ReservedPath.quota.bytes + root.bytes).child(limitsName)
    }
}
