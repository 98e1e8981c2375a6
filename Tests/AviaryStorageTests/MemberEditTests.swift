import AviaryWire
import TestSupport
import Testing
import Zab

@testable import AviaryStorage

@Suite(.unit)
struct MemberEditTests {
    private func edit(from former: [Int64], to voters: [Int64]) -> MemberEdit? {
        MemberEdit(
            from: QuorumVerifier(majorityOf: former.map { ServerID($0) }),
            to: voters.map { ServerID($0) }, on: ServerID(1))
    }

    @Test func `only the server that was alone leaves its solitude`() {
        #expect(edit(from: [1], to: [1, 2, 3]) == .leavesSolitude)
        #expect(edit(from: [1], to: [1]) == nil)
        #expect(edit(from: [2], to: [1, 2, 3]) == nil)
        #expect(edit(from: [1, 2], to: [1, 2, 3]) == nil)
    }

    @Test func `removed voters matter only if they are a quorum`() {
        #expect(edit(from: [1, 2, 3], to: [1]) == .removesQuorum([ServerID(2), ServerID(3)]))
        #expect(edit(from: [1, 2, 3], to: [1, 2]) == nil)
        #expect(edit(from: [1, 2], to: [1]) == nil)
        #expect(edit(from: [1, 2, 3, 4, 5], to: [1, 2, 3]) == nil)
    }
}
