import Glibc

/// A network function. Each instance is a copy of it, and gets its frames one at a time.
protocol FrameHandler: Sendable {
    /// Returns the frame for the next service, or nil to discard it.
    mutating func handle(_ frame: Frame) -> Frame?
    /// Published in `/nf` once a second.
    var counters: [String: Int] { get }
}

extension FrameHandler {
    var counters: [String: Int] { [:] }
}

/// The function of each service id.
struct Catalog: Sendable {
    var blockedPorts: Set<Int> = []

    func handler(of service: Int) -> any FrameHandler {
        switch service {
        case 1: Firewall(blockedPorts: blockedPorts)
        case 3: SlowFunction()
        default: Monitor()
        }
    }
}

/// Blocks TCP and UDP ports. It passes only ARP and IPv4, since it could not see the ports of anything else.
struct Firewall: FrameHandler {
    let blockedPorts: Set<Int>
    private(set) var counters = ["blocked": 0]

    mutating func handle(_ frame: Frame) -> Frame? {
        let isBlocked = frame.ports.map { blockedPorts.contains($0.destination) } ?? false
        if !isBlocked, frame.ip != nil || frame.etherType == Frame.arp { return frame }
        counters["blocked", default: 0] += 1
        return nil
    }
}

struct Monitor: FrameHandler {
    private var frames = 0
    private var bytes = 0

    var counters: [String: Int] { ["frames": frames, "bytes": bytes] }

    mutating func handle(_ frame: Frame) -> Frame? {
        (frames, bytes) = (frames + 1, bytes + frame.bytes.count)
        return frame
    }
}

/// Takes two milliseconds for each frame, so that it is easy to overload.
struct SlowFunction: FrameHandler {
    func handle(_ frame: Frame) -> Frame? {
        usleep(2000)
        return frame
    }
}
