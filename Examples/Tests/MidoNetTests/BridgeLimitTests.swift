import FoundationEssentials
import Testing

@testable import MidoNet

struct BridgeLimitTests {
    private let start = ContinuousClock.now

    private func mac(_ number: Int) -> MACAddress {
        MACAddress(in: [2, 0, 0, 0, UInt8(number >> 8), UInt8(number & 255)], at: 0)
    }

    @Test func `a port floods a burst of 500 frames, and then 100 a second`() {
        var port = BridgePortState()
        let burst = (0..<501).count { _ in port.floods.admits(at: start) }
        let storm = (1...1000).count { port.floods.admits(at: start + .milliseconds($0)) }
        let stream = (101...900).count { port.floods.admits(at: start + .milliseconds($0 * 10)) }
        #expect([burst, storm, stream] == [500, 100, 800])
    }

    @Test func `a storm of new addresses gets no entry, even after its first ones have aged out`() {
        var port = BridgePortState()
        let added = (0..<3000).filter { number in
            let now = start + .milliseconds(100 * number)
            _ = port.removeExpired(at: now, isUp: true)
            return port.add(mac(number), at: now)
        }
        #expect(added == Array(0..<16))

        // The machine keeps one address from then on, and sends as fast as before.
        let retries = (3000...3010).map { port.add(mac(1), at: start + .milliseconds(100 * $0)) }
        #expect(retries.contains(true))
    }

    @Test func `an ARP entry follows slow changes, but not a storm of them`() {
        var (slow, fast) = (BridgePortState(), BridgePortState())
        let counts = [
            (0..<100).count { slow.admitsChange(at: start + .seconds($0)) },
            (0..<10_000).count { fast.admitsChange(at: start + .milliseconds(10 * $0)) },
        ]
        #expect(counts == [100, 16])
    }

    @Test func `an address ages out when it is idle, and sooner when its port is down`() {
        var port = BridgePortState()
        for number in 1...2 { _ = port.add(mac(number), at: start) }
        _ = port.renew(mac(2), at: start + .seconds(100))

        let steps = [(119, true), (120, true), (130, false), (139, false), (140, false)]
        let expired = steps.map { port.removeExpired(at: start + .seconds($0), isUp: $1) }
        #expect(expired == [[], [mac(1)], [], [], [mac(2)]])
    }

    @Test func `a frame is a duplicate only if it has just entered the same bridge elsewhere`() {
        var recent = RecentFloods()
        func isNew(on network: String = "net", vtep: String, host: String, after delay: Int = 0)
            -> Bool
        {
            let ingress = BridgePort(network: network, id: VTEPPort.id(on: network), vtep: vtep)
            let frame = FloodedFrame(
                ingress: ingress, host: host, egress: nil, flow: nil, bytes: Data([1]))
            return recent.insert(frame, at: start + .milliseconds(delay))
        }
        #expect(isNew(vtep: "a", host: "h1"))
        #expect(isNew(vtep: "a", host: "h1"))
        #expect(!isNew(vtep: "a", host: "h2"))
        #expect(!isNew(vtep: "b", host: "h1", after: 999))
        #expect(isNew(on: "other", vtep: "c", host: "h1"))
        #expect(isNew(vtep: "a", host: "h2", after: 1000))
    }
}
