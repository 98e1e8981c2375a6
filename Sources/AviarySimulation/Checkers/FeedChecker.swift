import AviaryCore
import AviaryStorage
import AviaryWire

/// A reader of the change feed, which keeps a copy of the tree from whichever member it reaches. Its copy
/// must equal a member's tree whenever it is current there, unless it has had an error.
///
/// It only reads, and has random numbers of its own, so it changes nothing in a run.
struct FeedChecker {
    private struct Node: Equatable {
        var data: [UInt8]?
        let owner: SessionID
    }

    private struct Stream {
        var reader: FeedReader
        let member: Int
        let life: Int
        let servingSince: Int64
    }

    private var random: SeededRandom
    /// The average number of events between two reads. A slow reader meets purges and snapshots.
    private let pause: Int
    private var stream: Stream?
    private var cursor: FeedCursor?
    private var copy: [Path: Node] = [:]
    /// The last transaction in the copy.
    private var place = Ledger.Place.start

    init(seed: UInt64, pause: Int) {
        random = SeededRandom(seed: seed)
        self.pause = pause
    }

    /// Called after each event.
    mutating func act(in world: Simulator) {
        guard random.below(pause) == 0 else { return }
        if random.below(8) == 0 { stream = nil }
        let member = world.members[stream?.member ?? random.below(world.members.count)]
        guard let server = member.server, let source = FeedSource(server.core),
            stream.map({ $0.life == server.life && $0.servingSince == source.servingSince }) ?? true
        else {
            stream = nil
            return
        }
        if cursor == nil {
            (cursor, copy) = (FeedCursor(source), Self.nodes(of: server))
            place = world.checker.replicas[member.index].tree
        }
        guard let cursor else { return }
        var reader =
            stream?.reader ?? FeedReader(after: cursor, batchBytes: 1 << (6 + random.below(10)))
        do throws(FeedError) {
            try read(&reader, source, of: member, in: world)
        } catch {
            return ended(with: error, at: member, in: world)
        }
        stream = Stream(
            reader: reader, member: member.index, life: server.life,
            servingSince: source.servingSince)
        guard reader.isCurrent(with: source) else { return }
        world.statistics[.copiesCompared] += 1
        if copy != Self.nodes(of: server) {
            world.fail(
                .feedIsHistory, "a reader's copy differs from \(member.id) at \(source.zxid)")
        }
    }

    private mutating func read(
        _ reader: inout FeedReader, _ source: FeedSource, of member: SimulatedMember,
        in world: Simulator
    ) throws(FeedError) {
        let snapshots = SimulatedFiles(disk: member.disk)
        let logs = SimulatedFiles(disk: member.logDisk)
        for _ in 0...random.below(16) {
            for transaction in try reader.next(source, snapshots: snapshots, logs: logs) {
                world.statistics[.transactionsStreamed] += 1
                apply(transaction.entry.txn, of: transaction.entry.header.session)
                let next = world.checker.ledger.proposedPlace(of: transaction.payload)
                // After a fork, two histories may lead to the same tree, and then either may follow.
                if next.map({ world.checker.ledger[$0].previous }) != place,
                    !Self.mayHaveForked(world)
                {
                    world.fail(
                        .feedIsHistory,
                        "\(member.id) streams \(transaction.cursor.zxid) after \(world.checker.zxid(place))"
                    )
                }
                place = next ?? place
            }
            cursor = reader.cursor
        }
    }

    private mutating func ended(
        with error: FeedError, at member: SimulatedMember, in world: Simulator
    ) {
        stream = nil
        if error.kind == .behind { return }
        if error.kind == .diverged, !Self.mayHaveForked(world) {
            world.fail(
                .feedIsHistory, "\(member.id) refuses a cursor of its history: \(error.message)")
        }
        world.statistics[.cursorsRefused] += 1
        // Otherwise it tries another member.
        if random.below(2) == 0 { cursor = nil }
    }

    private static func mayHaveForked(_ world: Simulator) -> Bool {
        world.checker.mayHaveForked || world.hadOtherHistory
    }

    private mutating func apply(_ txn: Txn, of session: SessionID) {
        switch txn {
        case .create(let create) where !ReservedPath.covers(create.path):
            copy[create.path] = Node(data: create.data, owner: create.isEphemeral ? session : .none)
        case .delete(let path): copy[path] = nil
        case .setData(let path, let data, _): copy[path]?.data = data
        case .closeSession: copy = copy.filter { $0.value.owner != session }
        case .multi(let parts) where !txn.isRefused:
            for part in parts { apply(part.txn, of: session) }
        case .create, .multi, .createSession, .setACL, .check, .error: break
        }
    }

    private static func nodes(of server: LiveServer) -> [Path: Node] {
        var walk = SubtreeWalk(.root, in: server.core.tree)
        var nodes: [Path: Node] = [:]
        while let (path, node) = walk.next() {
            if ReservedPath.covers(path) { continue }
            nodes[path] = Node(data: node.data, owner: SessionID(node.clientStat.ephemeralOwner))
        }
        return nodes
    }
}
