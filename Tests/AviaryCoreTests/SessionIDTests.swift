import AviaryWire
import TestSupport
import Testing

@testable import AviaryCore

@Suite(.unit)
struct SessionIDTests {
    private static func ids(
        _ count: Int, key: SipHashKey = SipHashKey(low: 1, high: 2), inUse: Set<SessionID> = []
    ) -> [SessionID] {
        var generator = SessionIDGenerator(server: ServerID(1), hasSecret: false, key: key)
        return (0..<count).map { _ in generator.next { inUse.contains($0) } }
    }

    private static func firstID(of harness: CoreHarness) throws -> SessionID {
        let client = try #require(harness.connect())
        client.shake()
        return try #require(client.connectResponse()).session
    }

    /// Source: the reference implementation's vector for a message of eight bytes.
    @Test func `the keyed hash is SipHash`() {
        let key = SipHashKey(low: 0x0706_0504_0302_0100, high: 0x0F0E_0D0C_0B0A_0908)
        #expect(key.hash(of: 0x0706_0504_0302_0100) == 0x93F5_F579_9A93_2462)
    }

    @Test func `ids do not repeat, and each of their 55 bits is independent of the id before`() {
        let ids = Self.ids(10_000).map(\.rawValue)
        #expect(Set(ids).count == ids.count)
        #expect(ids.allSatisfy { $0 >> 55 == 0b10 })

        // The margin is six standard deviations.
        let changes = zip(ids, ids.dropFirst()).map { $0 ^ $1 }
        for bit in 0..<55 as Range<Int64> {
            let count = changes.count { $0 >> bit & 1 == 1 }
            #expect((4700...5300).contains(count), "bit \(bit)")
        }
    }

    @Test func `ids depend on both halves of the key`() {
        for key in [SipHashKey(low: 0, high: 2), SipHashKey(low: 1, high: 3)] {
            #expect(Set(Self.ids(100)).isDisjoint(with: Self.ids(100, key: key)))
        }
    }

    @Test func `an id that is in use is skipped`() {
        let ids = Self.ids(5)
        #expect(Self.ids(2, inUse: [ids[0], ids[1], ids[3]]) == [ids[2], ids[4]])
    }

    @Test func `a new session never takes the id of a recovered one`() throws {
        let taken = try Self.firstID(of: CoreHarness())
        var tree = DataTree(hashSeed: 42, extendedTypes: true)
        tree.load(session: taken, timeoutMilliseconds: 4000)

        #expect(try Self.firstID(of: CoreHarness(tree: tree)) != taken)
    }
}
