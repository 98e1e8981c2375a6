package import AviaryWire
package import Zab

/// The statistics that `srvr` and `mntr` show, counted since startup or the last `srst`.
package struct Statistics: Sendable {
    package var packetsReceived = 0
    package var packetsSent = 0
    package var bytesReceived = 0
    package var operations = OperationCounts()
    package var latency = Summary()
    package var readLatency = Distribution()
    package var updateLatency = Distribution()
    package var connectionsRejected = 0
    package var connectionRequests = 0
    package var connectionsDropped = 0
    /// Tokens missing from the bucket of the connection throttle, at each handshake.
    package var connectionTokenDeficit = Distribution()
    package var sessionlessConnectionsExpired = 0
    package var sessionsExpired = 0
    package var largeRequestsRejected = 0
    /// How often a connection was not read because too much was outstanding.
    package var throttleWaits = 0
    /// Requests rejected because they were throttled for too long.
    package var throttledOperations = 0
    /// Connections dropped to free their unread replies and events.
    package var backlogsDropped = 0
    /// Writes rejected because the tree has reached its memory limit.
    package var growthRefused = 0
    /// Requests that took longer than `slowRequestThreshold`.
    package var slowRequests = 0
    package var revalidations = 0
    /// Connections that were held when this member lost its leader, and those that were closed,
    /// at once or later.
    package var connectionsHeld = 0
    package var connectionsClosedByElections: [HoldFailure: Int] = [:]
    /// Writes and syncs that were submitted again after a hold.
    package var requestsResubmitted = 0
    package var authFailures = 0
    package var digestMismatches = 0
    /// The proposals and commits of a leader, including those for requests that learners forwarded.
    package var proposals = 0
    package var commits = 0
    package var responseSizes = ByteSizes()
    /// The longest reply outside Keeper's dialect, whose clients accept much longer ones.
    package var maximumStandardResponseBytes = 0
    /// Such replies near the `SizeLimit`. A maximum cannot show that one has just recurred.
    package var largeResponses = 0
    package var sessionsRefusedForMemory = 0
    package var proposalSizes = ByteSizes()
    /// Proposals near the `SizeLimit`.
    package var largeProposals = 0
    package var watchBytes = 0
    /// Connections refused while this server was not serving.
    package var connectionsWithoutLeader = 0
    /// Authentication attempts in the `ensemble` scheme, by outcome.
    package var ensembleNames = EnsembleNames()
    package var quorum = QuorumTimes()
    /// Sampled at each committed write: the connections with pending requests, and the pending
    /// requests of the writer's connection.
    package var waitingConnections = Distribution()
    package var waitingRequests = Distribution()
    /// Bytes read, counting paths, data and `Stat`.
    package var reads = NamespaceTraffic()
    /// The number of connections whose watches each event fired.
    package var nodeCreatedWatches = Distribution()
    package var nodeDeletedWatches = Distribution()
    package var nodeChangedWatches = Distribution()
    package var nodeChildrenWatches = Distribution()
    /// Writes that a quota rejected, by top-level node.
    package var quotaExceeded: [ByteString: Int] = [:]

    package init() {}

    /// Counts a transaction that is applied as live traffic.
    mutating func count(
        _ header: TxnHeader, proposedAt: Int64, isMember: Bool, isLeading: Bool, at now: Now
    ) {
        quorum.propagation.add(ageOf: header, at: now)
        guard isMember else { return }
        if isLeading {
            commits += 1
            quorum.quorumAcknowledgement.add(
                now.monotonicMilliseconds - proposedAt)
        } else {
            quorum.commitsReceived += 1
            quorum.commit.add(ageOf: header, at: now)
        }
    }

    mutating func countWatches(_ count: Int, of type: WatchEventType) {
        switch type {
        case .nodeCreated: nodeCreatedWatches.add(Int64(count))
        case .nodeDeleted: nodeDeletedWatches.add(Int64(count))
        case .nodeDataChanged: nodeChangedWatches.add(Int64(count))
        case .nodeChildrenChanged: nodeChildrenWatches.add(Int64(count))
        }
    }

    package struct EnsembleNames: Sendable {
        package var right = 0
        package var wrong = 0
        /// Attempts that gave no name, which is not an error.
        package var skipped = 0

        /// Source: EnsembleAuthenticationProvider, ZooKeeper 3.9.5.
        mutating func count(_ name: [UInt8]?, isRight: Bool) {
            if name?.isEmpty ?? true {
                skipped += 1
            } else if isRight {
                right += 1
            } else {
                wrong += 1
            }
        }
    }

    /// Statistics of ensemble members. Times are in milliseconds; those measured from another
    /// server's clock are dropped if that clock is ahead.
    package struct QuorumTimes: Sendable {
        /// Learners synchronized by SNAP, and by DIFF or TRUNC.
        package var snapshotsSent = 0
        package var differencesSent = 0
        /// Session revalidations that learners requested.
        package var revalidations = 0
        /// The proposals and commits that this server received as a learner.
        package var proposalsReceived = 0
        package var commitsReceived = 0
        /// The time from the end of one serving role to the start of the next.
        package var unavailable = Distribution()
        /// The periods of `unavailable` that ended with this server as the leader.
        package var unavailableLeader = Distribution()
        /// The time from a leader's proposal to its acknowledgement by a quorum.
        package var quorumAcknowledgement = Distribution()
        /// A transaction's age when it reaches a learner, is committed, and becomes readable.
        package var proposal = Distribution()
        package var commit = Distribution()
        package var propagation = Distribution()
    }

    /// Size statistics in bytes; -1 until the first value is recorded.
    package struct ByteSizes: Sendable, CustomStringConvertible {
        package var last = -1
        package var minimum = -1
        package var maximum = -1
        package var sum = 0

        mutating func add(_ bytes: Int) {
            last = bytes
            minimum = minimum < 0 ? bytes : min(minimum, bytes)
            maximum = max(maximum, bytes)
            sum += bytes
        }

        package var description: String { "\(last)/\(minimum)/\(maximum)" }
    }
}
