import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore

@Suite(.unit)
struct ChildOrderTests {
    private typealias Child = (czxid: Int64, name: String)

    /// Names that share prefixes of several words, and have bytes above 127.
    private func name(_ random: inout SeededRandom) -> String {
        (0...random.below(4)).map { _ in
            ["a", "b", "\u{e9}", "prefix-", "12345678"][random.below(5)]
        }.joined()
    }

    private func expectOrder(of children: [Child], in tree: borrowing DataTree) {
        tree.checkInvariants()
        let listed = tree.children(of: .root).map {
            String(decoding: tree.name(of: $0), as: UTF8.self)
        }
        #expect(listed == children.sorted { $0 < $1 }.map(\.name))
    }

    @Test(arguments: 1...5 as ClosedRange<UInt64>)
    func `the children of one multi are listed by name, also from the cache`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        let harness = CoreHarness()
        let client = harness.client()
        var children: [Child] = [(0, "zookeeper")]
        for round in 1...30 as ClosedRange<Int64> {
            _ = client.ask(.multi) { body in
                for _ in 0...random.below(20) {
                    let name = name(&random)
                    let index = children.firstIndex { $0.name == name }
                    body.writeMultipleIntegers(
                        (index == nil ? OpCode.create : .delete).rawValue, UInt8(0), Int32(-1))
                    if let index {
                        children.remove(at: index)
                        body.writeVersion("/" + name)
                    } else {
                        children.append((round, name))
                        body.writeCreate("/" + name)
                    }
                }
                body.writeMultipleIntegers(Int32(-1), UInt8(1), Int32(-1))
            }
            expectOrder(of: children, in: harness.core.tree)
            for _ in 0..<2 { _ = client.children("/") }
        }
    }

    @Test func `every short multi of creates and deletes leaves the children sorted`() {
        for number in 0..<729 {
            let harness = CoreHarness()
            var names: Set<String> = []
            _ = harness.client().ask(.multi) { body in
                for name in [1, 3, 9, 27, 81, 243].map({ ["a", "b", "c"][number / $0 % 3] }) {
                    let code: OpCode = names.contains(name) ? .delete : .create
                    names.formSymmetricDifference([name])
                    body.writeMultipleIntegers(code.rawValue, UInt8(0), Int32(-1))
                    if code == .create {
                        body.writeCreate("/" + name)
                    } else {
                        body.writeVersion("/" + name)
                    }
                }
                body.writeMultipleIntegers(Int32(-1), UInt8(1), Int32(-1))
            }
            expectOrder(of: [(0, "zookeeper")] + names.map { (1, $0) }, in: harness.core.tree)
        }
    }

    private func loaded(_ children: [Child]) -> DataTree {
        var tree = DataTree(emptyWithHashSeed: 1, extendedTypes: false)
        var loader = TreeLoader(refusesDuplicates: true)
        for (czxid, text) in [(0, "")] + children.map({ ($0.czxid, "/" + $0.name) }) {
            let path = Array(text.utf8)
            let stat = StatPersisted(createdBy: Zxid(czxid), at: 0, owner: .none)
            _ = loader.add(path: path.raw, data: nil, acl: ACL.openToAll, stat: stat, to: &tree)
        }
        _ = loader.finish(&tree)
        return tree
    }

    @Test(arguments: 1...5 as ClosedRange<UInt64>)
    func `a snapshot's order does not matter`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        let names = Set((0..<300).map { _ in name(&random) }).sorted()
        let children: [Child] = names.map {
            (Int64(random.below(Int(seed))) << 32 | Int64(random.below(Int(seed))), $0)
        }
        for order in [children.shuffled(using: &random), children.sorted { $0 > $1 }] {
            expectOrder(of: children, in: loaded(order))
        }
    }

    @Test func `replaying the log over a fuzzy snapshot gives the same order`() {
        let children: [Child] = [(1, "d"), (2, "c"), (3, "b"), (4, "a")]
        var tree = loaded([children[3], children[0]])
        for child in children.dropFirst() {
            let header = TxnHeader(
                session: .none, cxid: 0, zxid: Zxid(child.czxid), time: 0, type: .create)
            let create = CreateTxn(
                path: Path(Array("/\(child.name)".utf8)), data: nil, acl: ACL.openToAll,
                isEphemeral: false, parentCVersion: nil)
            tree.apply(header, .create(create))
        }
        expectOrder(of: children, in: tree)
    }
}
