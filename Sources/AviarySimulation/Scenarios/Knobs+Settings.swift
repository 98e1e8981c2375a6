import AviaryCore
import AviaryWire
import Zab

/// The members' settings, derived from the knobs.
extension Knobs {
    func serverSettings(of server: ServerID) -> ServerSettings {
        var settings = ServerSettings()
        settings.server = server
        settings.tickTimeMilliseconds = tickMilliseconds
        settings.minimumSessionTimeoutMilliseconds = Int32(clamping: 2 * tickMilliseconds)
        settings.maximumSessionTimeoutMilliseconds = Int32(
            clamping: Int64(max(20, sessionTicks * timeoutSpread)) * tickMilliseconds)
        settings.maximumFrameLength = maximumFrameLength
        settings.maximumTransactionBytes = maximumTransactionBytes
        settings.snapCount = snapCount
        settings.writeWindowBytes = writeWindowBytes
        settings.learnerWindowBytes = learnerWindowBytes
        settings.maximumRunBytes = runBytes
        settings.globalOutstandingLimit = globalOutstandingLimit
        settings.maximumReplyBatchBytes = maximumReplyBatchBytes
        settings.sessionlessTimeoutMilliseconds = 4 * tickMilliseconds
        settings.leaderServes = leaderServes
        settings.localSessions = localSessions
        settings.localSessionsUpgrading = localSessionsUpgrading
        settings.readOnlyMode = readOnlyMode
        settings.reconfigEnabled = reconfigures
        settings.skipACL = reconfigures
        settings.minimumVoters = 1
        settings.keeperExtensions = keeperExtensions
        settings.memoryLimitBytes = memoryLimitBytes
        if inheritsACLs { settings.aclInheritance = ACLInheritance(SimulatedACLs.inheritedPaths) }
        if hasSlowClients { settings.outboxPieceBytes = 200 }
        if tenantRequestsPerSecond > 0 {
            settings.tenants = [Tenant(name: "queue", scope: .subtree("q"))]
            settings.tenants[0].requestsPerSecond = tenantRequestsPerSecond
        }
        if hasExternalClients {
            settings.maximumSessionTimeoutMilliseconds = .max
            settings.extendedTypes = true
        }
        return settings
    }

    func quorumSettings(of index: Int) -> QuorumSettings {
        var settings = QuorumSettings(
            server: Self.id(of: index), ensemble: list(of: index, isEdited: false))
        settings.tickTime = tickMilliseconds
        settings.initLimit = initLimit
        settings.syncLimit = syncLimit
        if !realTimeouts {
            settings.minimumNotificationInterval = max(1, tickMilliseconds / 5)
            settings.maximumNotificationInterval = tickMilliseconds * maximumNotificationTicks
            settings.finalizeWait = max(1, tickMilliseconds / 5)
            settings.leaderConnectDelay = max(1, tickMilliseconds / 10)
        }
        settings.historyLimit = historyLimit
        (settings.batchByteLimit, settings.historyByteLimit) = (batchBytes, 4 * batchBytes)
        settings.heldByteLimit = batchBytes / 2
        settings.holdsConnections = holdsConnections
        settings.observerLagLimit = 2 * syncLimit * tickMilliseconds
        settings.readsLog = readsLog
        settings.retainsHistory = retainsHistory
        if hasPriorities, let priorities = LeaderPriorities("1:2,2:\(1 + clients % 2)") {
            (settings.priorities, settings.priorityDelay) = (priorities, settings.silenceLimit)
        }
        settings.prefersSnapshots = prefersSnapshots
        settings.forceSnapshotSync = forceSnapshotSync
        settings.endOfEpoch = endOfEpoch
        settings.mayReconfigure = reconfigures
        settings.usesObserverMasters = hasObserverMasters
        var bootstrap = BootstrapPolicy.Settings()
        bootstrap.foundWithAllVoters = foundsWithAllVoters
        let isSpare = index >= voters - 1 && isQuorum(Array(0..<voters - 1))
        bootstrap.joinOnly =
            joinsOnly && (isSpare || grows && !losesDisks) || addsVoterByHand && index == voters - 1
        settings.bootstrap = BootstrapPolicy(bootstrap)
        return settings
    }

    /// The members in a server's `zoo.cfg`, before or after the operator has edited it.
    func list(of index: Int, isEdited: Bool) -> EnsembleConfiguration {
        let omitsLast = editsLists && index != voters - 1 && isEdited != addsVoterByHand
        let ids = (0..<members).map { Self.id(of: $0) }
        let isGrouped = grouping != .majority && !editsLists
        let weights = groups.flatMap { $0 }.map { (Self.id(of: $0.voter), Int64($0.weight)) }
        return EnsembleConfiguration(
            voters: Array(ids.prefix(omitsLast ? voters - 1 : voters)),
            observers: Array(ids.dropFirst(voters)),
            groups: isGrouped
                ? groups.enumerated().map { number, group in
                    .init(id: Int64(number), servers: group.map { Self.id(of: $0.voter) })
                } : [], weights: Dictionary(uniqueKeysWithValues: weights))
    }

    /// The voters' groups and weights.
    private var groups: [[(voter: Int, weight: Int)]] {
        let count = grouping == .groups ? (voters + 1) / 2 : 1
        return (0..<count).map { group in
            (0..<voters).filter { $0 % count == group }.map { voter in
                switch grouping {
                case .majority, .groups: (voter, 1)
                // The last voter may not lead, and its vote does not count.
                case .weights: (voter, voter == 0 ? 2 : voter == voters - 1 ? 0 : 1)
                }
            }
        }
    }

    /// Whether these voters are a quorum, computed independently of `QuorumVerifier`.
    func isQuorum(_ holders: [Int]) -> Bool {
        var won = 0
        for group in groups {
            let whole = group.reduce(0) { $0 + $1.weight }
            let held = group.filter { holders.contains($0.voter) }.reduce(0) { $0 + $1.weight }
            if 2 * held > whole { won += 1 }
        }
        return 2 * won > groups.count
    }

    /// Whether others may elect this voter.
    func mayLead(_ voter: Int) -> Bool { grouping != .weights || voter != voters - 1 }

    static func id(of index: Int) -> ServerID { ServerID(Int64(index + 1)) }
}
