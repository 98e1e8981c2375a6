package import AviaryWire
import DequeModule
package import Zab

/// Status for administrators, copied out so that it can be formatted without the lock.
extension ServerCore {
    package var connectionViews: [ConnectionView] { connections.all.map(ConnectionView.init) }
    package var snapshotDue: SnapshotDue { snapshotPolicy.due(nodes: tree.nodeCount) }

    /// Not a `_read`: Swift 6.3 would copy this large value into the coroutine's frame, which a caller
    /// in another module may read after freeing it.
    package var statistics: Statistics { context.statistics }
    package var watches: WatchTable { database.watches }
    package var digests: [(zxid: Zxid, digest: UInt64)] { Array(database.recentDigests) }

    package var observedChanges: ObservedChanges? {
        get { database.observedChanges }
        set { database.observedChanges = newValue }
    }

    package var outstandingCount: Int {
        pipeline.count + forwarded.count + connections.throttle.parkedCount
    }
    package var bufferedBytes: Int {
        connections.buffers.usage.total + connections.throttle.outstandingCost
            + connections.buffers.streamBytes
    }
    package var connectionCount: Int { connections.count }

    package var connectionDropProbability: Double { sessions.throttle.dropProbability }

    package var sessionCount: Int { sessions.tracker.count }

    package func hasSession(_ id: SessionID) -> Bool { sessions[id] != nil }

    /// The node count as Apache reports it: its node table holds the root twice.
    package var znodeCount: Int { tree.nodeCount + 1 }

    /// Counts a four letter word as a request.
    ///
    /// Source: NIOServerCnxn.checkFourLetterWord, ZooKeeper 3.9.5.
    package mutating func countWord(on id: ConnectionID) {
        guard connections.contains(id) else { return }
        context.statistics.packetsReceived += 1
        context.statistics.bytesReceived += 4
        connections[id.slot].statistics.received += 1
        // Monitoring is not reported as load, or `aviary top` would list itself.
        connections[id.slot].load = LoadCounts()
    }

    package var quorumStatistics: QuorumStatistics { peer.statistics }

    package var acknowledgementTimes: AcknowledgementTimes? { peer.acknowledgementTimes }

    /// Sessions that only this server knows.
    package var localSessionCount: Int { sessions.tracker.localCount }

    package mutating func resetStatistics() {
        context.statistics = Statistics()
        database.tree.writes = NamespaceTraffic()
        database.tree.ttlNodes = (0, 0)
        peer.resetStatistics()
    }

    package mutating func resetConnectionStatistics() { connections.resetStatistics() }
}

/// One client connection, as `cons` lists it.
package struct ConnectionView: Sendable {
    package let remote: RemoteAddress
    /// The session; `.none` before the handshake.
    package let session: SessionID
    package let timeoutMilliseconds: Int32
    package let queued: Int
    package let isEncrypted: Bool
    package let identities: [Identity]
    package let statistics: ConnectionStatistics

    init(_ connection: Connection) {
        remote = connection.remote
        session = connection.session
        timeoutMilliseconds = connection.timeoutMilliseconds
        queued = connection.flow.waiting.count
        isEncrypted = connection.isEncrypted
        identities = connection.identities
        statistics = connection.statistics
    }
}

/// Progress towards the next snapshot.
package struct SnapshotDue: Sendable {
    /// The transactions appended since the last snapshot, or since startup.
    package let transactions: Int
    package let isWriting: Bool
    package let transactionsLeft: Int
    /// The log bytes left until the next snapshot; nil if there is no size limit.
    package let bytesLeft: Int?
}
