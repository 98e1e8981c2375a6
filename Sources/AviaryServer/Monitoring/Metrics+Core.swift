import AviaryCore
import AviaryWire
import Zab

/// The core's metrics of clients, tree and ensemble. They are copied under the core's lock, and
/// formatted later.
extension Metrics {
    /// Metrics of the tree, clients and requests.
    mutating func add(_ core: borrowing ServerCore) {
        let s = core.statistics
        gauge("ephemerals_count", core.tree.ephemeralCount)
        gauge("num_alive_connections", core.connectionCount)
        fraction("avg_latency", s.latency.average)
        gauge("min_latency", s.latency.minimum)
        gauge("max_latency", s.latency.maximum)
        gauge("outstanding_requests", core.outstandingCount)
        gauge("znode_count", core.znodeCount)
        gauge("global_sessions", core.sessionCount)
        gauge("local_sessions", core.localSessionCount)
        gauge("watch_count", core.watches.count)
        gauge("approximate_data_size", core.tree.approximateDataSize)
        gauge("sequence_numbers_used_percent", core.tree.sequenceNumbersUsedPercent)
        gauge("keeper_extensions", core.announcesExtensions ? 1 : 0)
        if let blocker = core.extensionBlockers.first {
            gauge("keeper_extensions_missing_server_id", blocker.rawValue)
        }
        gauge("memory_tree_bytes", core.tree.memoryBytes)
        gauge("memory_tree_limit_bytes", core.treeLimit?.bytes ?? 0)
        gauge("memory_buffer_bytes", core.bufferedBytes)
        counter("slow_requests_total", s.slowRequests)
        counter("memory_refused_writes_total", s.growthRefused)
        counter("memory_dropped_connections_total", s.backlogsDropped)
        counter("memory_refused_sessions_total", s.sessionsRefusedForMemory)
        counter("election_held_connections_total", s.connectionsHeld)
        counter(
            "election_closed_connections_total", s.connectionsClosedByElections.values.reduce(0, +))
        counter("election_resubmitted_requests_total", s.requestsResubmitted)
        gauge("packets_sent", s.packetsSent)
        gauge("packets_received", s.packetsReceived)
        fraction("connection_drop_probability", core.connectionDropProbability)
        gauge("last_client_response_size", s.responseSizes.last)
        gauge("min_client_response_size", s.responseSizes.minimum)
        gauge("max_client_response_size", s.responseSizes.maximum)
        gauge("standard_response_max_bytes", s.maximumStandardResponseBytes)
        gauge("auth_failed_count", s.authFailures)
        addCounters(s)
        counter("ttl_node_created_count", core.tree.ttlNodes.created)
        counter("ttl_node_deleted_count", core.tree.ttlNodes.deleted)
        counter("op_count_total", s.operations.total)
        for kind in OperationCounts.Kind.allCases { counter(kind.metricName, s.operations[kind]) }
        for reason in HoldFailure.allCases {
            counter(
                "election_disconnects_total", s.connectionsClosedByElections[reason] ?? 0,
                of: reason.rawValue)
        }
        summary("connection_token_deficit", s.connectionTokenDeficit)
        summary("node_created_watch_count", s.nodeCreatedWatches)
        summary("node_deleted_watch_count", s.nodeDeletedWatches)
        summary("node_changed_watch_count", s.nodeChangedWatches)
        summary("node_children_watch_count", s.nodeChildrenWatches)
        summary("pending_session_queue_size", s.waitingConnections)
        summary("requests_in_session_queue", s.waitingRequests)
        distribution("readlatency", s.readLatency)
        distribution("updatelatency", s.updateLatency)
    }

    private mutating func addCounters(_ s: Statistics) {
        counter("watch_bytes", s.watchBytes)
        counter("response_bytes", s.responseSizes.sum)
        counter("bytes_received_count", s.bytesReceived)
        counter("throttled_ops", s.throttledOperations)
        counter("connection_rejected", s.connectionsRejected)
        counter("connection_request_count", s.connectionRequests)
        counter("connection_revalidate_count", s.revalidations)
        counter("connection_drop_count", s.connectionsDropped)
        counter("cnxn_closed_without_zk_server_running", s.connectionsWithoutLeader)
        counter("sessionless_connections_expired", s.sessionlessConnectionsExpired)
        counter("stale_sessions_expired", s.sessionsExpired)
        counter("request_throttle_wait_count", s.throttleWaits)
        counter("commit_count", s.commits)
        counter("proposal_count", s.proposals)
        counter("large_requests_rejected", s.largeRequestsRejected)
        counter("digest_mismatches_count", s.digestMismatches)
        counter("ensemble_auth_success", s.ensembleNames.right)
        counter("ensemble_auth_fail", s.ensembleNames.wrong)
        counter("ensemble_auth_skip", s.ensembleNames.skipped)
    }

    /// Additional metrics of an ensemble member.
    ///
    /// Source: Leader, Follower and ObserverZooKeeperServer.dumpMonitorValues, ZooKeeper 3.9.5.
    mutating func addEnsemble(_ core: borrowing ServerCore, at now: Now) {
        guard core.isMember else { return }
        switch core.role {
        case .leading:
            text("peer_state", "leading - broadcast")
            if let limit = core.treeLimit {
                gauge("memory_tree_limit_server_id", limit.server.rawValue)
            }
        case .following(let leader):
            text("peer_state", "following - broadcast")
            gauge("leader_id", leader.rawValue)
        case .observing(let master):
            text("peer_state", "observing - broadcast")
            gauge("observer_master_id", master.rawValue)
        case .looking: break
        }
        gauge("quorum_size", core.voterCount)
        gauge("leader_losses", core.quorumStatistics.leaderLosses)
        guard core.role == .leading, let learners = core.learnerCounts else {
            if case .following = core.role { gauge("synced_observers", 0) }
            return
        }
        gauge("learners", learners.all)
        gauge("followers", core.learners.count { !$0.isObserver })
        gauge("synced_followers", learners.syncedFollowers)
        gauge("synced_non_voting_followers", learners.syncedNonVotingFollowers)
        gauge("synced_observers", learners.syncedObservers)
        gauge("pending_syncs", learners.pendingSyncs)
        gauge("leader_uptime", now.monotonicMilliseconds - core.roleSince)
        let sizes = core.statistics.proposalSizes
        gauge("last_proposal_size", sizes.last)
        gauge("min_proposal_size", sizes.minimum)
        gauge("max_proposal_size", sizes.maximum)
    }

    /// Metrics of elections and replication. On a standalone server all but one of these metrics
    /// are 0.
    mutating func addQuorumTimes(_ core: borrowing ServerCore) {
        let elections = core.quorumStatistics
        let times = core.statistics.quorum
        if core.isMember, let time = core.roundTripMilliseconds {
            fraction("leader_round_trip_seconds", Double(time) / 1000)
        }
        if let wait = core.priorityWaitMilliseconds {
            gauge("leader_priority_wait_seconds", (wait + 999) / 1000)
        }
        counter("looking_count", elections.lookingCount)
        summary("election_time", elections.elections)
        counter("quit_leading_due_to_disloyal_voter", elections.unwantedLeaderships)
        summary("follower_sync_time", elections.followerSyncs)
        summary("observer_sync_time", elections.observerSyncs)
        summary("unavailable_time", times.unavailable)
        summary("leader_unavailable_time", times.unavailableLeader)
        counter("snap_count", times.snapshotsSent)
        counter("diff_count", times.differencesSent)
        counter("revalidate_count", times.revalidations)
        counter("learner_proposal_received_count", times.proposalsReceived)
        counter("learner_commit_received_count", times.commitsReceived)
        distribution("quorum_ack_latency", times.quorumAcknowledgement)
        distribution("proposal_latency", times.proposal)
        distribution("commit_propagation_latency", times.commit)
        distribution("propagation_latency", times.propagation)
        for learner in core.acknowledgementTimes?.learners ?? [] {
            distribution("ack_latency", learner.milliseconds, of: "\(learner.server)")
        }
    }

    mutating func addNamespaces(_ core: borrowing ServerCore) {
        let s = core.statistics
        for (name, count) in s.quotaExceeded.sorted(by: { $0.key < $1.key }) {
            counter("quota_exceeded_error_per_namespace", count, of: "\(name)")
        }
        for use in core.tree.quotaUse {
            let name = "\(use.namespace)"
            gauge("quota_count_limit_per_namespace", use.countLimit, of: name)
            gauge("quota_count_usage_per_namespace", use.count, of: name)
            gauge("quota_bytes_limit_per_namespace", use.byteLimit, of: name)
            gauge("quota_bytes_usage_per_namespace", use.bytes, of: name)
        }
        for (tenant, usage) in core.tenantUsage {
            counter("tenant_requests", usage.requests, of: tenant.name)
            counter("tenant_bytes", usage.bytes, of: tenant.name)
            counter("tenant_delayed_requests", usage.delayedRequests, of: tenant.name)
            counter("tenant_refusals", usage.refusals, of: tenant.name)
            fraction("tenant_fullness_ratio", usage.fullness, of: tenant.name)
            gauge("tenant_connections", usage.connections, of: tenant.name)
            gauge("tenant_watches", usage.watches, of: tenant.name)
            if let count = usage.ephemerals { gauge("tenant_ephemerals", count, of: tenant.name) }
        }
        for (name, bytes) in s.reads.all { summary("read_per_namespace", bytes, of: "\(name)") }
        for (name, bytes) in core.tree.writes.all {
            summary("write_per_namespace", bytes, of: "\(name)")
        }
    }
}

extension OperationCounts.Kind {
    /// For example, `op_count_get_acl`.
    var metricName: String {
        Self.metricNames[rawValue]
    }

    private static let metricNames = allCases.map { kind in
        let name = "\(kind)".replacing("ACL", with: "Acl")
        return "op_count_" + name.map { $0.isUppercase ? "_\($0.lowercased())" : "\($0)" }.joined()
    }
}
