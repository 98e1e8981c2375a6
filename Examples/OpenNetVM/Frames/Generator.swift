import Datapath

/// Feeds UDP frames to a host that has no devices.
struct Generator: Sendable {
    /// Without `--chain`, each of these gets frames of its own.
    static let services = 1...3
    private static let framesPerBurst = 10
    private static let burstInterval = Duration.milliseconds(100)

    let chains: [[Int]]
    /// Whether the rate is five times as high in every other half minute, which overloads the slow function.
    let hasPeaks: Bool

    func run(into host: Host) async throws {
        let start = ContinuousClock.now
        while true {
            let isPeak = hasPeaks && (.now - start).components.seconds % 60 >= 30
            for chain in chains {
                for _ in 0..<Self.framesPerBurst * (isPeak ? 5 : 1) {
                    host.enter(
                        Self.frame(from: .random(in: 1024..<65536), to: 80), chain: chain,
                        exitPort: 0)
                }
            }
            try await Task.sleep(for: Self.burstInterval)
        }
    }

    /// An empty datagram between two addresses that are reserved for documentation.
    static func frame(from source: Int, to destination: Int) -> [UInt8] {
        var bytes: [UInt8] = [2, 0, 0, 0, 1, 2, 2, 0, 0, 0, 1, 1, 8, 0]
        bytes += [0x45, 0, 0, 28, 0, 0, 0, 0, 64, IPv4Header.udp, 0, 0, 192, 0, 2, 1, 192, 0, 2, 2]
        bytes += [0, 0, 0, 0, 0, 8, 0, 0]
        bytes[word: 34] = source
        bytes[word: 36] = destination
        bytes.setChecksum(at: 24, of: 14..<34)
        return bytes
    }
}
