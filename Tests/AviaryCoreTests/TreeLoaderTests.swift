import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore

/// The loader against `DataTree.load`, which looks every parent up.
@Suite(.unit)
struct TreeLoaderTests {
    private struct Record {
        var path: [UInt8]
        var data: [UInt8]?
        var acl = ACL.openToAll
        var stat = StatPersisted()
    }

    private static let lists = [ACL.openToAll, ACL.readableByAll, [ACL(.all, "ip", "10.0.0.1")]]

    /// Depth first, with some parents that have a long path and many children.
    private func randomRecords(count: Int, _ random: inout SeededRandom) -> [Record] {
        var records = [Record(path: [])]
        var ancestors: [[UInt8]] = [[]]
        for number in 1...count {
            if random.below(60) == 0 { ancestors.removeLast(random.below(ancestors.count)) }
            let name = "/" + String(repeating: "n", count: random.below(12)) + "\(number)"
            var record = Record(path: ancestors[ancestors.count - 1] + name.utf8)
            if random.below(5) > 0 { record.data = [UInt8](repeating: 7, count: random.below(40)) }
            if random.below(4) == 0 { record.acl = Self.lists[random.below(Self.lists.count)] }
            let owners: [NodeOwner] = [.none, .none, .container, .session(SessionID(5))]
            record.stat = StatPersisted(
                createdBy: Zxid(Int64(number)), at: 1, owner: owners[random.below(owners.count)])
            records.append(record)
            if random.below(30) == 0 { ancestors.append(record.path) }
        }
        return records
    }

    /// Everything that a snapshot or a client could show, in the order of the children.
    private func describe(_ tree: borrowing DataTree) -> ByteBuffer {
        var bytes = ByteBuffer()
        var cursor = tree.snapshot.cursor
        _ = cursor.writeNext(to: &bytes, atLeast: .max)
        for number in 0..<tree.nodeCount {
            let id = NodeID(UInt32(number))
            tree.stat(of: id).write(to: &bytes)
            bytes.writeInteger(tree.descendantCount(of: id))
            bytes.writeInteger(tree.find(tree.path(of: id)) != nil ? 1 : 0)
        }
        bytes.writeInteger(tree.digest)
        bytes.writeInteger(tree.memoryBytes)
        return bytes
    }

    private func lookUp(_ records: [Record]) -> ByteBuffer? {
        var tree = DataTree(emptyWithHashSeed: 3, extendedTypes: true)
        for node in records {
            guard tree.load(path: node.path, data: node.data, acl: node.acl, stat: node.stat) else {
                return nil
            }
        }
        tree.finishLoading(zxid: .zero)
        return describe(tree)
    }

    private func load(
        _ records: [Record], refusesDuplicates: Bool = false, isWellFormed: Bool = true
    ) -> (tree: ByteBuffer?, flaw: TreeLoader.Flaw?) {
        var tree = DataTree(emptyWithHashSeed: 3, extendedTypes: true)
        var loader = TreeLoader(refusesDuplicates: refusesDuplicates)
        for node in records {
            let (path, data) = (node.path, node.data)
            let flaw = loader.add(
                path: path.raw, data: data?.raw, acl: node.acl, stat: node.stat, to: &tree)
            if let flaw { return (nil, flaw) }
        }
        if let flaw = loader.finish(&tree) { return (nil, flaw) }
        tree.finishLoading(zxid: .zero)
        if isWellFormed { tree.checkInvariants() }
        return (describe(tree), nil)
    }

    /// The largest has a sharded index.
    @Test(arguments: [(1, 1), (2, 50), (3, 1000), (4, 1000), (5, 9000)] as [(UInt64, Int)])
    func `depth-first bulk loading matches loading node by node`(seed: UInt64, count: Int) {
        var random = SeededRandom(seed: seed)
        let records = randomRecords(count: count, &random)
        let loaded = load(records, refusesDuplicates: true)
        #expect(loaded.flaw == nil)
        #expect(loaded.tree == lookUp(records))
    }

    @Test(arguments: 1...20 as ClosedRange<UInt64>)
    func `an out-of-order node is handled as when loading node by node`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        var records = randomRecords(count: 200, &random)
        let moved = records.remove(at: 1 + random.below(200))
        records.insert(moved, at: 1 + random.below(200))
        let (loaded, expected) = (load(records, refusesDuplicates: true), lookUp(records))
        #expect(loaded.tree == expected)
        #expect(loaded.flaw == (expected == nil ? .missingParent : nil))
    }

    @Test func `malformed and duplicate paths are handled as when loading node by node`() {
        let paths = ["/a", "/b", "/a/x", "/a/y", "/b/x", "/a/", "/a//x", "//a", "//a/x", "a"]
        for number in 0..<10_000 {
            let chosen = [1, 10, 100, 1000].map { paths[number / $0 % 10] }
            let records = ([""] + chosen).map { Record(path: Array($0.utf8)) }
            #expect(load(records, isWellFormed: false).tree == lookUp(records), "\(chosen)")
        }
    }

    @Test(arguments: [["/a", "/a"], ["/a", "/b", "/a", "/a/x"], ["/a", "/a/x", "/b", "/a/x"]])
    func `a duplicate is refused on request, in any order`(paths: [String]) {
        let records = ([""] + paths).map { Record(path: Array($0.utf8)) }
        #expect(load(records, refusesDuplicates: true).flaw == .duplicate)
    }
}
