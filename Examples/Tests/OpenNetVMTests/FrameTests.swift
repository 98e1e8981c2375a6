import OpenNetVMDatastore
import Testing

@testable import OpenNetVM

@Suite(.timeLimit(.minutes(1)))
struct FrameTests {
    private let one = MACAddress(local: 1)
    private let two = MACAddress(local: 2)

    @Test func `both directions of a connection are one flow`() throws {
        let request = Generator.frame(from: 5000, to: 80)
        var reply = Generator.frame(from: 80, to: 5000)
        reply.swapAt(29, 33)
        let hash = try #require(Frame(request)).flowHash
        #expect(hash == Frame(reply)?.flowHash)
        #expect(hash != Frame(Generator.frame(from: 5001, to: 80))?.flowHash)
    }

    @Test func `a new instance takes its share of the flows, and no other flow moves`() {
        let (before, after) = (
            Placement(instances: [1: [one: 2]]), Placement(instances: [1: [one: 2, two: 1]])
        )
        let staying = (0..<3000 as Range<UInt64>).filter {
            after.instance(of: 1, for: $0)?.host == one
        }
        #expect((1900...2100).contains(staying.count))
        #expect(
            staying.allSatisfy {
                before.instance(of: 1, for: $0)?.index == after.instance(of: 1, for: $0)?.index
            })
    }

    @Test func `a frame passes a chain across hosts, unless the firewall blocks it`() async throws {
        let (near, far) = (Host(one), Host(two, catalog: Catalog(blockedPorts: [23])))
        let (left, exit) = AsyncStream<[UInt8]>.makeStream()
        near.start(2)
        far.start(1)
        for (host, other) in [(near, far), (far, near)] {
            host.use(Placement(instances: [1: [two: 1], 2: [one: 1]]))
            host.connect(
                network: {
                    other.receive($0)
                    return true
                },
                ports: [
                    {
                        exit.yield($0)
                        return true
                    }
                ])
        }
        for port in [23, 80] {
            near.enter(Generator.frame(from: 5000, to: port), chain: [2, 1], exitPort: 0)
        }
        #expect(await left.first { @Sendable _ in true } == Generator.frame(from: 5000, to: 80))
        #expect(far.packets.received == 2)
    }

    @Test func `truncated frames are counted as malformed, and no changed byte traps`() throws {
        let host = Host(one)
        let frame = try #require(Frame(Generator.frame(from: 5000, to: 80)))
        let bytes = ChainedFrame(frame: frame, chain: [1, 2], origin: two, exitPort: 0)
            .encapsulated(from: two, to: one)
        for count in 6..<bytes.count { host.receive(Array(bytes.prefix(count))) }
        #expect(host.packets.malformed == bytes.count - 6)
        for index in bytes.indices {
            for value in UInt8.min ... .max {
                var changed = bytes
                changed[index] = value
                _ = ChainedFrame(encapsulated: changed)?.frame.flowHash
                host.receive(changed)
            }
        }
    }
}
