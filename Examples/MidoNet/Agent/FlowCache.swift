/// What is done with packets that are like one that was simulated.
struct Flow: Hashable, Sendable {
    enum Action: Hashable, Sendable {
        case drop
        /// To a port of this host.
        case deliver
        /// To the agent that has the port.
        case tunnel(to: String)
    }

    var action: Action
    var received: PortPacket
    var tags: Set<Tag>
    /// The answer to each packet that the flow drops; nil for none.
    var icmp: ICMPError.Code?
    /// Names a flow of real packets between two agents.
    var tunnelKey: Int64 = 0
    /// Whether packets stay on their bridge unchanged, and so keep their sender's MAC address.
    var isBridged = false

    func source(of packet: IPv4Packet) -> MACAddress { isBridged ? packet.sourceMAC : .agent }
}

/// The flows of an agent: packets that find theirs need no simulation.
struct FlowCache {
    /// After this time a flow is computed again, which also renews its connection with all who know it.
    static let lifetime = Duration.seconds(30)

    private var flows: [PortPacket: (flow: Flow, end: ContinuousClock.Instant)] = [:]
    private var keys: [Tag: Set<PortPacket>] = [:]

    var count: Int { flows.count }

    subscript(key: PortPacket) -> Flow? { flows[key.tracked]?.flow }

    mutating func add(_ flow: Flow, for key: PortPacket, at now: ContinuousClock.Instant) {
        let key = key.tracked
        remove(key)
        flows[key] = (flow, now + Self.lifetime)
        for tag in flow.tags { keys[tag, default: []].insert(key) }
    }

    /// - Returns: how many flows were computed from it, and are gone now.
    mutating func invalidate(_ tag: Tag) -> Int {
        let invalid = keys[tag] ?? []
        for key in invalid { remove(key) }
        return invalid.count
    }

    mutating func removeExpired(at now: ContinuousClock.Instant) {
        for (key, entry) in flows where entry.end <= now { remove(key) }
    }

    mutating func remove(_ key: PortPacket) {
        let key = key.tracked
        guard let old = flows.removeValue(forKey: key) else { return }
        for tag in old.flow.tags {
            keys[tag]?.remove(key)
            if keys[tag]?.isEmpty == true { keys[tag] = nil }
        }
    }
}
