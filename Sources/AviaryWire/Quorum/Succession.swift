import NIOCore

/// A leader's plan for the next election. It is sent only with `leaderPriority`, or before a stop.
package struct Succession: Hashable, Sendable {
    /// The voters that the others yield to; empty unless the leader is about to step down.
    package var successors: [ServerID] = []
    /// The recent handovers for priority, and how long the next one must wait.
    package var attempts: Int32 = 0
    package var backoffMilliseconds: Int32 = 0
    /// How much longer an operator's choice of the leader stands.
    package var suspendedMilliseconds: Int32 = 0

    package init() {}

    init(from reader: inout JuteReader) throws(WireError) {
        successors = try reader.readServers()
        attempts = try reader.readInt()
        backoffMilliseconds = try reader.readInt()
        suspendedMilliseconds = try reader.readInt()
    }

    var packet: QuorumPacket {
        var packet = QuorumPacket(.succession, .none, servers: successors)
        for field in [attempts, backoffMilliseconds, suspendedMilliseconds] {
            packet.data?.writeInteger(field)
        }
        return packet
    }
}

/// A follower's answer to a `Succession`.
package struct Candidacy: Hashable, Sendable {
    /// The other followers that it has recently heard from.
    package var reachable: [ServerID] = []
    /// A hash of its `leaderPriority`.
    package var priorities: Int64 = 0
    package var isStopping = false
    /// Whether its clients, and those of its observers, would stay connected through an election.
    package var keepsClients = true
    package var disks = DiskFitness.fit

    package init() {}

    init(from reader: inout JuteReader) throws(WireError) {
        reachable = try reader.readServers()
        priorities = try reader.readLong()
        isStopping = try reader.readBool()
        keepsClients = try reader.readBool()
        disks = DiskFitness(rawValue: try reader.readInt()) ?? .unwritable
    }

    var packet: QuorumPacket {
        var packet = QuorumPacket(.succession, .none, servers: reachable)
        packet.data?.writeInteger(priorities)
        packet.data?.writeBool(isStopping)
        packet.data?.writeBool(keepsClients)
        packet.data?.writeInteger(disks.rawValue)
        return packet
    }
}

/// Whether a member's disks would get it through an election, which needs new files and several syncs in a row.
package enum DiskFitness: Int32, Hashable, Sendable {
    case fit, slow, unwritable
}
