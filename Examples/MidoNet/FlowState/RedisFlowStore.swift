import MidoNetStorage

/// Flow state in Redis or Valkey. Each port has a sorted set of connections, whose scores are their times
/// of expiry by the store's own clock.
actor RedisFlowStore: FlowStateStore {
    private let url: RedisURL
    private let lifetimeMilliseconds: Int
    private var writer: RedisConnection?
    /// A key that this writer keeps alive. If it disappears, so may the connections.
    private let sentinel = "midonet:flow-state-writer:\(UInt64.random(in: 0 ... .max))"
    private let sentinelSeconds = "\(Connection.storedLifetime.components.seconds)"

    init(_ url: RedisURL, lifetime: Duration = Connection.storedLifetime) {
        self.url = url
        lifetimeMilliseconds = Int(lifetime / .milliseconds(1))
    }

    nonisolated var description: String { "\(url)" }

    func connect() async throws {
        writer = nil
        let redis = try await RedisConnection(to: url)
        try await redis.send([["SET", sentinel, "", "EX", sentinelSeconds]])
        writer = redis
    }

    func save(_ connections: [Connection]) async throws {
        guard let writer else { throw FlowStateError("not connected") }
        guard try await writer.send([["EXPIRE", sentinel, sentinelSeconds]]) == ["1"] else {
            throw FlowStateError("the store has lost data")
        }
        let now = try await writer.timeMilliseconds()
        if connections.isEmpty { return }
        let expiry = "\(now + lifetimeMilliseconds)"
        var additions: [Port.ID: [String]] = [:]
        for connection in connections {
            let entry = [expiry, connection.text]
            for key in connection.keys { additions[key.port, default: []] += entry }
        }
        // In a transaction, so that no set is ever without an expiry.
        var commands = [["MULTI"]]
        for (port, entries) in additions {
            let key = key(of: port)
            commands.append(["ZADD", key] + entries)
            commands.append(["ZREMRANGEBYSCORE", key, "-inf", "\(now)"])
            commands.append(["PEXPIRE", key, "\(lifetimeMilliseconds)"])
        }
        try await writer.send(commands + [["EXEC"]])
    }

    func connections(of port: Port.ID) async throws -> [Connection?] {
        let redis = try await RedisConnection(to: url)
        let now = try await redis.timeMilliseconds()
        let newestFirst = try await redis.send([
            ["ZREVRANGEBYSCORE", key(of: port), "+inf", "(\(now)"]
        ])
        return newestFirst.map(Connection.init(text:))
    }

    private func key(of port: Port.ID) -> String { "midonet:flow-state:\(port)" }
}

extension RedisConnection {
    fileprivate func timeMilliseconds() async throws -> Int {
        let time = try await send([["TIME"]]).compactMap { UInt32($0) }
        guard time.count == 2 else { throw FlowStateError("the reply to TIME is invalid") }
        return Int(time[0]) * 1000 + Int(time[1]) / 1000
    }
}

/// Not JSON, because a port stays down while tens of thousands of these are parsed.
extension Connection {
    /// As in `app 10.0.0.2:5000 10.0.0.100:80 db 10.0.0.2:5000 10.0.0.3:80 17`.
    ///
    /// The last field is the IP protocol number. It is left out for TCP, so that agents of releases
    /// without this field read TCP's entries and skip the others.
    fileprivate var text: String {
        let ends = [sent, received].map {
            "\($0.port) \($0.packet.source) \($0.packet.destination)"
        }
        let transport = sent.packet.transport
        return ends.joined(separator: " ") + (transport == .tcp ? "" : " \(transport.rawValue)")
    }

    fileprivate init?(text: String) {
        let fields = text.utf8.split { $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: ":") }
            .map { String(decoding: $0, as: UTF8.self) }
        let transport: Packet.Transport? =
            switch fields.count {
            case 10: .tcp
            case 11: UInt8(fields[10]).flatMap(Packet.Transport.init)
            default: nil
            }
        guard let transport else { return nil }

        func packet(at first: Int) -> PortPacket? {
            guard let from = Int(fields[first + 2]), let to = Int(fields[first + 4]) else {
                return nil
            }
            let packet = Packet(
                source: Endpoint(fields[first + 1], from),
                destination: Endpoint(fields[first + 3], to), transport: transport)
            return PortPacket(packet: packet, port: fields[first])
        }
        guard let sent = packet(at: 0), let received = packet(at: 5) else { return nil }
        self.init(sent: sent, received: received)
    }
}
