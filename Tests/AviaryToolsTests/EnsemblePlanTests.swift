import AviaryWire
import Testing
import Zab

@testable import AviaryTools

struct EnsemblePlanTests {
    private static func member(_ id: Int64) throws -> EnsembleConfiguration.Member {
        try EnsembleConfiguration.Member(line: "\(id)=zk\(id):2888:3888;2181")
    }

    /// Voters 1 to `count`; the first of those that are up leads.
    private static func view(voters count: Int64, up: [Int64]) throws -> EnsembleView {
        let states = up.map {
            (ServerID($0), EnsembleView.State(mode: $0 == up[0] ? "leader" : "follower"))
        }
        return EnsembleView(
            configuration: EnsembleConfiguration(
                members: try (1...count).map(member), version: Zxid(1)),
            states: Dictionary(uniqueKeysWithValues: states))
    }

    private func voters(after change: EnsembleChange, _ view: EnsembleView) -> [[Int64]]? {
        try? EnsemblePlan(change, view).steps.map { $0.after.voters.map(\.rawValue) }
    }

    @Test(
        arguments: [
            (3, [1, 2, 3], 3, true), (3, [1, 2], 3, true), (3, [1, 2], 2, false),
            (2, [1, 2], 2, false),
            (5, [1, 2, 3], 3, false), (5, [1, 2, 3], 5, true), (3, [1, 2, 3], 9, false),
        ] as [(Int64, [Int64], Int64, Bool)])
    func `a removal is refused unless a quorum of two or more remains`(
        count: Int64, up: [Int64], removed: Int64, isAllowed: Bool
    ) throws {
        let steps = voters(after: .remove(ServerID(removed)), try Self.view(voters: count, up: up))
        #expect(steps == (isAllowed ? [(1...count).filter { $0 != removed }] : nil))
    }

    @Test func `a new server catches up as an observer before it votes`() throws {
        let change = EnsembleChange.add(try Self.member(4), isObserver: false)
        #expect(
            voters(after: change, try Self.view(voters: 3, up: [1, 2, 3])) == [
                [1, 2, 3], [1, 2, 3, 4],
            ])
    }

    @Test func `a dead voter is replaced in one step`() throws {
        let change = EnsembleChange.replace(ServerID(3), with: try Self.member(4))
        #expect(
            voters(after: change, try Self.view(voters: 3, up: [1, 2])) == [[1, 2, 3], [1, 2, 4]])
    }

    @Test(arguments: Int64(2)...6)
    func `no step of any plan loses quorum`(count: Int64) throws {
        let newcomer = try Self.member(9)
        let changes =
            (1...count).map { ServerID($0) }.flatMap {
                [EnsembleChange.remove($0), .demote($0), .replace($0, with: newcomer)]
            } + [.transfer, .add(newcomer, isObserver: false)]
        for mask in 1..<(1 << count) {
            let up = (1...count).filter { mask >> ($0 - 1) & 1 == 1 }
            let view = try Self.view(voters: count, up: up)
            for step in changes.flatMap({ voters(after: $0, view) ?? [] }) {
                #expect(2 * step.count { up.contains($0) || $0 == 9 } > step.count)
            }
        }
    }
}
