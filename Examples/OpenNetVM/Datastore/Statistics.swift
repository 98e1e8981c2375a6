import AviaryRecipes

/// How a network function does, as its node tells the other hosts.
public struct Statistics: Codable, Hashable, Sendable {
    public var label: String
    /// Packets a second.
    public var received: Int
    public var sent: Int
    /// How full the ring is that packets come in by, from 0 to 1.
    public var ringUse: Double
    /// Of its host: where most are, others ask for more instances.
    public var freeCores: Int
    /// Packets a second that found the ring full. This and the following are nil if a manager does not measure them.
    public var dropped: Int?
    /// The packets in the ring.
    public var queueLength: Int?
    /// The share of its time that the function was working, from 0 to 1.
    public var busy: Double?
    /// The packets that it has received since its start.
    public var receivedTotal: Int?
    /// The function's own counters.
    public var counters: [String: Int]?

    public init(
        label: String = "", received: Int = 0, sent: Int = 0, ringUse: Double, freeCores: Int = 0
    ) {
        self.label = label
        self.received = received
        self.sent = sent
        self.ringUse = ringUse
        self.freeCores = freeCores
    }

    enum CodingKeys: String, CodingKey {
        case label = "Label"
        case received = "RX"
        case sent = "TX"
        case ringUse = "RX Use"
        case freeCores = "Free Cores"
        case dropped = "RX Drop"
        case queueLength = "RX Queue"
        case busy = "Busy"
        case receivedTotal = "RX Total"
        case counters = "Counters"
    }

    /// What a node holds before there is anything to tell: the ring's use alone.
    static let first = Array("0.00000".utf8)
}

extension Statistics {
    /// Reads both forms; nil for anything else.
    init?(_ data: [UInt8]) {
        let use = try? Codec<Double>.json.decode(data)
        guard
            let found = use.map({ Statistics(ringUse: $0) })
                ?? (try? Codec<Statistics>.json.decode(data)),
            (0...1).contains(found.ringUse)
        else { return nil }
        self = found
    }

    var data: [UInt8] {
        get throws { try Codec.json.encode(self) }
    }
}
