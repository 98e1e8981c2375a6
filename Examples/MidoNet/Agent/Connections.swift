/// Flow state: the translation of a connection's first packet, which all later packets and replies follow.
struct Connection: Codable, Hashable, Sendable {
    /// How long a ``FlowStateStore`` keeps a connection without a renewal. It must outlast the time
    /// between two renewals, the session timeout of a crashed agent, and that agent's restart.
    static let storedLifetime = Duration.seconds(180)

    var sent: PortPacket
    var received: PortPacket

    /// How packets of both directions enter the virtual network.
    var keys: [PortPacket] { [sent, received.reply] }

    func translation(of key: PortPacket) -> PortPacket {
        key.tracked == sent ? received : sent.reply
    }
}

/// An agent's connection tracking table.
struct Connections {
    /// How long a connection is kept without a renewal. Longer than in a store, or a NAT port could
    /// be used again while its old connection is still stored, and a restart could load the old one.
    static let lifetime = Connection.storedLifetime + .seconds(30)

    private var entries:
        [PortPacket: (
            connection: Connection, start: ContinuousClock.Instant, end: ContinuousClock.Instant
        )] = [:]

    subscript(key: PortPacket) -> Connection? { entries[key.tracked]?.connection }

    var all: [Connection] {
        entries.compactMap { $0.key == $0.value.connection.sent ? $0.value.connection : nil }
    }

    /// Another connection whose replies would be indistinguishable from those of this one.
    func rival(of connection: Connection) -> Connection? {
        self[connection.received.reply].flatMap { $0.keys.contains(connection.sent) ? nil : $0 }
    }

    /// Adds or renews a connection, and evicts those that it collides with.
    ///
    /// - Returns: the keys whose translation has changed.
    @discardableResult
    mutating func learn(_ connection: Connection, at now: ContinuousClock.Instant) -> [PortPacket] {
        var changed: [PortPacket] = []
        if self[connection.sent] != connection {
            changed = connection.keys + connection.keys.flatMap { self[$0]?.keys ?? [] }
        }
        for key in changed { entries[key] = nil }
        let start = entries[connection.sent]?.start ?? now
        for key in connection.keys { entries[key] = (connection, start, now + Self.lifetime) }
        return changed
    }

    /// Whether this agent has known the connection for less than a flow's lifetime.
    func isNew(_ connection: Connection, at now: ContinuousClock.Instant) -> Bool {
        entries[connection.sent].map { now - $0.start < FlowCache.lifetime } ?? false
    }

    mutating func remove(_ connection: Connection) {
        for key in connection.keys { entries[key] = nil }
    }

    mutating func removeExpired(at now: ContinuousClock.Instant) {
        for key in entries.filter({ $0.value.end <= now }).keys { entries[key] = nil }
    }
}
