import Datapath
import Testing

@testable import MidoNet
@testable import MidoNetStorage

struct VXLANTests {
    private static let header: [UInt8] = [8, 0, 0, 0, 0xff, 0xff, 0xfe, 0]
    private static let machine: [UInt8] = [2, 0, 0, 0, 0, 0x50]
    private static let port: [UInt8] = [2, 0, 0, 0, 0, 2]
    private static let everyone = MACAddress.broadcast.bytes

    /// 10.0.0.50 asks for 10.0.0.2.
    private static let arpRequest = Array(
        [
            header, everyone, machine, [8, 6, 0, 1, 8, 0, 6, 4, 0, 1], machine, [10, 0, 0, 50],
            everyone, [10, 0, 0, 2],
        ].joined())

    private static func udp(to mac: [UInt8]) -> [UInt8] {
        var packet: [UInt8] = [0x45, 0, 0, 28, 0, 0, 0, 0, 64, 17, 0, 0, 10, 0, 0, 50, 10, 0, 0, 2]
        packet.setChecksum(at: 10, of: packet.indices)
        return Array([header, mac, machine, [8, 0], packet, [0, 68, 0, 67, 0, 8, 0, 0]].joined())
    }

    @Test func `ARP and IPv4 are written as they were read`() throws {
        for bytes in [Self.arpRequest, Self.udp(to: Self.port), Self.udp(to: Self.everyone)] {
            let frame = try VXLANFrame(bytes)
            #expect(frame.vni == 0xff_fffe)
            #expect("\(frame.frame.source)" == "02:00:00:00:00:50")
            #expect(frame.frame.sourceAddress == "10.0.0.50")
            #expect(frame.bytes == bytes)
        }
    }

    @Test func `padding and reserved bits are ignored`() throws {
        var padded = Self.arpRequest + [UInt8](repeating: 0, count: 18)
        for index in [0, 1, 2, 3, 7] { padded[index] = 0xff }
        #expect(try VXLANFrame(padded) == VXLANFrame(Self.arpRequest))
    }

    @Test func `IPv6 is unsupported, and every shortened frame is malformed`() {
        var ipv6 = Self.udp(to: Self.everyone)
        ipv6[word: 20] = 0x86dd
        #expect(throws: DropReason.unsupported) { try VXLANFrame(ipv6) }
        for bytes in [Self.arpRequest, Self.udp(to: Self.port)] {
            for length in bytes.indices {
                #expect(throws: DropReason.malformed) { try VXLANFrame(Array(bytes[..<length])) }
            }
        }
    }

    @Test(arguments: 1...4 as ClosedRange<UInt64>)
    func `a mutated frame is dropped, or survives being written again`(seed: UInt64) throws {
        var random = Seeded(state: seed)
        let originals = [Self.arpRequest, Self.udp(to: Self.port)]
        var accepted = 0
        for round in 0..<5000 {
            var bytes = originals[round % originals.count]
            for _ in 0...round % 3 {
                let index = Int.random(in: bytes.indices, using: &random)
                bytes[index] ^= 1 << UInt8(random.next() % 8)
            }
            if round.isMultiple(of: 5) {
                bytes.removeLast(.random(in: 0...bytes.count, using: &random))
            }

            guard let frame = try? VXLANFrame(bytes) else { continue }
            accepted += 1
            #expect(try VXLANFrame(frame.bytes) == frame)
        }
        #expect((500...4500).contains(accepted))
    }

    @Test(arguments: [
        ("10.0.0.0/24", 1...254), ("10.0.0.4/30", 5...6), ("10.0.0.4/31", 4...5),
        ("10.0.0.4/32", 4...4),
    ])
    func `a machine may have neither the network nor the broadcast address`(
        prefix: String, expected: ClosedRange<Int>
    ) throws {
        let subnet = try #require(Subnet(prefix))
        #expect((0...256).filter { subnet.isAssignable("10.0.0.\($0)") } == Array(expected))
    }
}
