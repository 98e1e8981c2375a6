import AviaryRecipes
import Datapath
import Testing

@testable import MidoNet
@testable import MidoNetStorage

struct DatapathTests {
    private static let transports: [Packet.Transport] = [.tcp, .udp, .icmp]

    /// A packet with checksums that are computed from scratch.
    private func bytes(of flow: Packet) -> [UInt8] {
        let addresses = [flow.source, flow.destination].flatMap {
            $0.address.split(separator: ".").compactMap { UInt8($0) }
        }
        var body = [UInt8](repeating: 0, count: 20) + "odd".utf8
        if flow.transport == .icmp {
            (body[0], body[word: 4]) = (8, flow.source.port)
            body.setChecksum(at: 2, of: body.indices)
        } else {
            (body[word: 0], body[word: 2]) = (flow.source.port, flow.destination.port)
            let covered = addresses + [0, flow.transport.rawValue, 0, 23] + body
            body[word: flow.transport == .tcp ? 16 : 6] = covered.checksum(of: covered.indices)
        }
        var header = [0x45, 0, 0, 43, 0, 0, 0, 0, 64, flow.transport.rawValue, 0, 0] + addresses
        header.setChecksum(at: 10, of: 0..<20)
        return header + body
    }

    private func flow(_ transport: Packet.Transport, _ random: inout Seeded) -> Packet {
        let ends = (0..<2).map { _ in
            Endpoint(
                "10.\(random.next() % 256).\(random.next() % 256).1", Int(random.next() % 65536))
        }
        return Packet(source: ends[0], destination: ends[1], transport: transport)
    }

    @Test(arguments: transports)
    func `NAT gives the same bytes as building the packet again`(transport: Packet.Transport) throws
    {
        var random = Seeded(state: 1)
        for _ in 0..<500 {
            let (old, new) = (flow(transport, &random), flow(transport, &random))
            let packet = try IPv4Packet(bytes(of: old)[...])
            #expect(packet.translated(to: new) == bytes(of: new))
            let error = try IPv4Packet(#require(packet.rejection(.prohibited))[...])
            #expect(
                try error.translated(to: new.reply)
                    == IPv4Packet(bytes(of: new)[...]).rejection(.prohibited))
            #expect(error.rejection(.prohibited) == nil)
        }
    }

    @Test(arguments: 1...4 as ClosedRange<UInt64>)
    func `a mutated frame is dropped, or is still valid after NAT`(seed: UInt64) throws {
        var random = Seeded(state: seed)
        var packets = Self.transports.map { bytes(of: flow($0, &random)) }
        packets += try packets.compactMap { try IPv4Packet($0[...]).rejection(.prohibited) }
        let arp: [UInt8] = [8, 6, 0, 1, 8, 0, 6, 4, 0, 1] + Array(1...20)
        let bodies = packets.map { [8, 0] + $0 } + [arp]
        var link = EthernetLink { #expect($0.count >= 42) }
        var accepted = 0
        for round in 0..<20_000 {
            var frame = MACAddress.agent.bytes + [2, 0, 0, 0, 0, 1] + bodies[round % bodies.count]
            for _ in 0...round % 3 {
                frame[.random(in: 12..<frame.count, using: &random)] ^=
                    1 << UInt8(random.next() % 8)
            }
            if round.isMultiple(of: 2) {
                frame.removeLast(.random(in: 0...frame.count, using: &random))
            }
            if !round.isMultiple(of: 5) { repairLengthAndChecksums(&frame) }
            _ = try? Frame.codec.decode([1] + frame)
            _ = try? EthernetFrame(frame)
            guard let (own, packet) = try? link.receive(frame) else { continue }
            accepted += 1
            _ = (packet.opensConnection, packet.rejection(.prohibited))
            _ = try IPv4Packet(packet.translated(to: flow(own.transport, &random))[...])
        }
        #expect((2000...18_000).contains(accepted))
    }

    private func repairLengthAndChecksums(_ frame: inout [UInt8]) {
        guard frame.count >= 34, frame[13] == 0 else { return }
        let body = min(frame.count, 14 + Int(frame[14] & 15) * 4)
        frame[word: 16] = frame.count - 14
        frame.setChecksum(at: 24, of: 14..<body)
        if frame[23] == 1, body + 4 <= frame.count {
            frame.setChecksum(at: body + 2, of: body..<frame.count)
        }
    }

    @Test func `flow state without a transport is TCP, and is written as before`() throws {
        let old =
            #"{"source":{"address":"10.0.0.2","port":5},"destination":{"address":"10.0.0.3","port":8}}"#
        var packet = try Codec<Packet>.json.decode(Array(old.utf8))
        #expect(packet.transport == .tcp)
        #expect(try Codec.json.encode(packet).sorted() == old.utf8.sorted())
        packet.transport = .udp
        #expect(try Codec<Packet>.json.decode(Codec.json.encode(packet)) == packet)
    }

    @Test func `the topology cannot add a line to haproxy's configuration`() {
        let peering = BGPPeering(
            localAS: 1, peerAddress: "10.0.0.2; include x", peerAS: 2, announced: [])
        #expect(throws: DatapathError.self) { try Bird.configuration(peering, at: "10.0.0.1") }
        let text = HAProxy.configuration(["10.0.0.2\nprogram x", "10.0.0.3"], checkPort: 80)
        #expect(!text.contains("program") && text.contains("server 1 10.0.0.3:80 check"))
    }
}
