import AviaryCore
import AviaryWire
import DequeModule
import Zab

/// Judges the timing guarantees at one client, in runs with real timeouts. Times are in microseconds.
struct ServiceChecker {
    /// Allows for the grace period after a pause.
    private static let slack: Int64 = 500_000
    private static let closingTime: Int64 = 100_000
    /// Far more than a write takes at a fast site, and less than a slow disk's sync.
    private static let slowWrite: Int64 = 80_000
    private static let maximumSlowWrites = 4

    /// When the client last had no claim to an answer.
    private var excusedAt: Int64 = 0
    /// The consecutive slow writes, and when the last of them was answered.
    private var slowWrites = (count: 0, endedAt: Int64(0))

    /// Called at each probe. Faults elsewhere do not restart the client's clock.
    mutating func probe(_ client: SimulatedClient, majority: [Int]?, in world: Simulator) {
        guard client.phase == .established, !client.isReadOnly, let wire = client.wire,
            !wire[.acceptor].isGone,
            let server = world.live(wire[.acceptor].node, wire[.acceptor].life),
            case let member = world.members[server.member], member.pausedUntil == nil,
            world.now - member.resumedAt > Self.slack
        else {
            excusedAt = world.now
            return
        }
        if member.role == .looking { checkHold(of: client, by: server, in: world) }
        let node = wire[.initiator].node
        // A member may lag behind a slow link or synchronize for long; other checks bound both.
        let isLagging =
            member.role == .looking && server.hasMetLeader
            || world.members.contains {
                $0.linkSlowUntil > world.now
                    && ($0 === member || $0.index == server.leader?[.acceptor].node)
            }
        guard let oldest = client.pending.first,
            majority?.contains(where: { world.areConnected(node, $0) }) == true,
            !wire.isDelayed(since: world.now - Self.slack), !isLagging,
            world.knobs.tenantRequestsPerSecond == 0
        else {
            excusedAt = world.now
            return
        }
        // A member whose link fails in one direction notices after `syncLimit` and a timeout, and
        // then holds the client for two more.
        let limit =
            world.knobs.syncLimit * world.knobs.tick + 3 * Self.leaderTimeout(of: member)
            + Simulator.progressLimit
        let waited = world.now - max(oldest.invokedAt, client.lastHeard, excusedAt)
        if waited > limit {
            world.fail(
                .clientsMakeProgress,
                "\(client.name) has waited at \(member.id) for \(waited / 1000) ms: \(world.roles)")
        }
    }

    private func checkHold(of client: SimulatedClient, by server: LiveServer, in world: Simulator) {
        let member = world.members[server.member]
        let logged = server.core.tree.sessions[client.session].map { Int64($0) * 1000 }
        // See "Timeouts" in Sources/Zab/protocol.md: only a former leader may hold for more than a quarter.
        let twelfths: Int64 = server.ledUntil >= client.connectedAt ? 7 : 3
        let safe = min(client.timeout, logged ?? .max) * twelfths / 12
        let limit = server.hasMetLeader ? safe : min(safe, 2 * Self.leaderTimeout(of: member))
        let held =
            member.clock.monotonic(at: world.now) - member.clock.monotonic(at: server.roleSince)
        if held > limit + Self.closingTime {
            world.fail(
                .clientsAreLetGo,
                "\(member.id) has held \(client.name) for \(held / 1000) ms, and may for \(limit / 1000)"
            )
        }
    }

    private static func leaderTimeout(of member: SimulatedMember) -> Int64 {
        member.quorum.silenceLimit * 1000
    }

    /// Checks that writes do not keep waiting for a disk that no quorum needs.
    mutating func answered(_ write: ClientOperation, of client: String, in world: Simulator) {
        guard let slow = Self.onlySlowDisk(in: world) else {
            slowWrites.count = 0
            return
        }
        guard write.invokedAt >= slowWrites.endedAt else { return }
        world.statistics[.writesBesideSlowDisk] += 1
        let time = world.now - write.invokedAt
        slowWrites = (time < Self.slowWrite ? 0 : slowWrites.count + 1, world.now)
        if slowWrites.count > Self.maximumSlowWrites {
            world.fail(
                .slowDiskSlowsNobody,
                "the writes of \(client) take \(time / 1000) ms, as the disk of \(slow.id) is slow")
        }
    }

    /// The member whose slow disk is the only fault at a fast site, if the others are a quorum.
    private static func onlySlowDisk(in world: Simulator) -> SimulatedMember? {
        guard let slow = world.members.first(where: { $0.diskSlowUntil > world.now }),
            slow.diskSlowness <= 500_000,
            max(world.knobs.linkDelay, world.knobs.diskDelay) <= 3000,
            world.knobs.tenantRequestsPerSecond == 0,
            world.availability.faults.count(where: { $0 }) == 1, world.isServing,
            world.members.allSatisfy({
                $0.server?.leader?.isDelayed(since: world.now - slowWrite) != true
            }),
            case let others = world.checker.voters.filter({ $0 != slow.index }),
            world.isQuorumOfEachList(others),
            // A leader counts by its own list, which may lack one of the others.
            slow.role != .leading
                || slow.membership?.verifier.isQuorum(others.map(Knobs.id)) != false
        else { return nil }
        return slow
    }
}
