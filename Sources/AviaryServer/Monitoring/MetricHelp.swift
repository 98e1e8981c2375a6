/// Help texts for the Prometheus endpoint.
enum MetricHelp {
    /// Aviary's own metrics. In Prometheus they get the prefix `aviary_`, and are reported without a quorum too.
    static let own: Set<String> = [
        "data_dir_writable", "possible_data_loss", "leader_losses",
        "log_writable", "sequence_numbers_used_percent", "tls_certificate_days_left",
        "tls_reload_failed", "audit_lines_dropped", "memory_limit_bytes",
        "memory_tree_bytes", "memory_tree_limit_bytes", "memory_buffer_bytes",
        "memory_cache_bytes", "memory_connection_bytes", "memory_watch_bytes",
        "memory_used_bytes", "memory_socket_bytes", "memory_limited_sockets_total",
        "memory_old_tree_bytes",
        "memory_unexplained_bytes", "memory_refused_sessions_total", "standard_response_max_bytes",
        "memory_refused_writes_total", "memory_dropped_connections_total", "slow_requests_total",
        "election_held_connections_total", "election_closed_connections_total",
        "election_resubmitted_requests_total", "election_disconnects_total",
        "tenant_requests", "tenant_bytes",
        "tenant_delayed_requests", "tenant_refusals", "tenant_connections", "tenant_watches",
        "tenant_ephemerals", "tenant_fullness_ratio", "keeper_extensions",
        "backup_start_timestamp_seconds", "backup_gap_timestamp_seconds", "backup_damaged_files",
        "backup_shortened", "leader_round_trip_seconds", "leader_priority_wait_seconds",
        "log_dir_writable", "tls_client_certificate_days_left",
        "backup_divergence_timestamp_seconds",
        "tls_aged_client_certificate_days_left", "snapshot_failed", "jute_maxbuffer_bytes",
    ]

    /// Metrics that appear only in `mntr`, for the doctor or for collectors that expect them.
    /// Prometheus has the latter under other names.
    static let onlyInWords = forDoctor.union([
        "followers", "fsync_threshold_exceed_count", "leader_id",
    ])

    static let forDoctor: Set<String> = [
        "disk_free_bytes", "disk_size_bytes",
        "memory_resident_bytes", "tls_crl_bytes", "tls_crl_missing_entries",
        "possible_data_loss_after_zxid", "memory_tree_limit_server_id",
        "keeper_extensions_missing_server_id", "backup_end_timestamp_seconds", "backup_lag_seconds",
        "root_open", "root_locked", "large_responses_total", "large_proposals_total",
    ]

    /// Keyed metrics, which have no samples until a key exists.
    static let keyed: [(String, PrometheusText.Kind)] = [
        ("ack_latency", .summary), ("learner_handler_qp_size", .summary),
        ("learner_handler_qp_time_ms", .summary), ("read_per_namespace", .summary),
        ("write_per_namespace", .summary), ("quota_exceeded_error_per_namespace", .counter),
        ("quota_count_limit_per_namespace", .gauge), ("quota_count_usage_per_namespace", .gauge),
        ("quota_bytes_limit_per_namespace", .gauge), ("quota_bytes_usage_per_namespace", .gauge),
    ]

    static func text(of name: String) -> String {
        if let text = texts[name] { return text }
        return name.hasPrefix("op_count_")
            ? "Answered requests of this type."
            : "Does not apply to Aviary; kept for compatibility."
    }

    private static let texts: [String: String] = [
        "ack_latency": "Time from a proposal to a member's acknowledgement, in ms.",
        "approximate_data_size": "Bytes of all paths and data.",
        "auth_failed_count": "Authentications and TLS handshakes that failed.",
        "avg_latency": "Mean time from a request to its reply, in ms.",
        "bytes_received_count": "Bytes that clients have sent.",
        "cnxn_closed_without_zk_server_running":
            "New connections refused because this server had no leader.",
        "commit_count": "Transactions that this leader has committed.",
        "commit_propagation_latency":
            "Age of a transaction when its commit arrives, in ms, by the leader's clock.",
        "connection_drop_count":
            "Connections that clients have ended without closing their session.",
        "connection_drop_probability": "Probability that the connection throttle refuses a client.",
        "connection_rejected": "Connections refused because of maxClientCnxns or maxCnxns.",
        "connection_request_count": "Client handshakes.",
        "connection_revalidate_count": "Handshakes of clients that reconnected with their session.",
        "connection_token_deficit": "The connection throttle's tokens in use at each handshake.",
        "data_dir_writable": "0 if a recent write to dataDir failed or hangs, otherwise 1.",
        "log_dir_writable": "0 if a new file cannot be created in dataLogDir, otherwise 1.",
        "tls_client_certificate_days_left":
            "The fewest days left on a certificate that a client connected with in the last tenth of its life, or is refused for.",
        "tls_aged_client_certificate_days_left":
            "The fewest days left on a certificate that has grown old on an open connection.",
        "jute_maxbuffer_bytes": "The setting jute.maxbuffer: the size limit of a request.",
        "backup_divergence_timestamp_seconds":
            "When the continuous backup last found that the ensemble had lost or replaced its data; 0 if never.",
        "dbinittime": "Time to load the data at the start, in ms.",
        "diff_count": "Learners synchronized with a diff.",
        "digest_mismatches_count":
            "Digest mismatches: transactions after which this server's tree differed from the leader's.",
        "election_closed_connections_total":
            "Connections closed because this member lost its leader, at once or during the election.",
        "election_disconnects_total":
            "Connections closed because this member lost its leader, by reason.",
        "election_held_connections_total":
            "Connections held open when this member lost its leader.",
        "election_resubmitted_requests_total":
            "Writes and syncs that were resubmitted after an election.",
        "election_time": "Duration of a leader election, in ms.",
        "ensemble_auth_fail": "Clients whose ensemble authentication specified another ensemble.",
        "ensemble_auth_skip": "Clients whose ensemble authentication specified no name.",
        "ensemble_auth_success": "Clients whose ensemble authentication specified this ensemble.",
        "ephemerals_count": "Ephemeral nodes.",
        "follower_sync_time": "Time from an election until this follower serves, in ms.",
        "fsynctime": "Duration of an fsync of the transaction log, in ms.",
        "global_sessions": "Sessions that the whole ensemble knows.",
        "insecure_admin_count": "Plaintext connections to an admin port that also accepts TLS.",
        "jvm_pause_time_ms": "Process pauses of a second or more, in ms.",
        "keeper_extensions":
            "1 if ClickHouse Keeper's extensions are announced to clients, else 0.",
        "large_requests_rejected":
            "Large writes refused because of largeRequestMaxBytes.",
        "last_client_response_size": "Bytes of the last reply.",
        "last_proposal_size": "Bytes of the last proposal.",
        "leader_unavailable_time": "Time without service before this server led, in ms.",
        "leader_uptime": "Time that this server has led, in ms.",
        "learner_commit_received_count": "Commits that the leader has sent to this server.",
        "learner_handler_qp_size": "Messages sent to a learner in one batch.",
        "learner_handler_qp_time_ms": "Time to write a batch to a learner's connection, in ms.",
        "learner_proposal_received_count": "Proposals that the leader has sent to this server.",
        "learners": "Members connected to this leader.",
        "local_sessions": "Sessions that only this server knows.",
        "log_writable": "1 if the transaction log is writable, otherwise 0.",
        "leader_losses": "Times that this member left its quorum, other than for planned changes.",
        "looking_count": "Leader elections that this server entered.",
        "max_client_response_size": "Bytes of the longest reply.",
        "max_file_descriptor_count": "Limit on open file descriptors.",
        "max_latency": "Longest time from a request to its reply, in ms.",
        "max_proposal_size": "Bytes of the longest proposal.",
        "memory_limit_bytes":
            "memoryLimit, or else the lowest of the cgroup's limit, ulimit -d and machine memory.",
        "memory_tree_bytes": "The memory that the tree takes, as computed for its limit.",
        "memory_tree_limit_bytes":
            "The size at which the tree stops growing; 0: no limit. A leader reports the voters' lowest.",
        "memory_buffer_bytes":
            "Memory for pending requests and unread replies.",
        "memory_refused_writes_total": "Writes that this leader refused because the tree was full.",
        "memory_dropped_connections_total":
            "Connections closed to free the memory of their replies or watches.",
        "memory_refused_sessions_total":
            "Attempts to open or resume a session that were refused for lack of memory.",
        "memory_used_bytes":
            "The measured memory that counts against the limit: anonymous memory and sockets.",
        "memory_socket_bytes":
            "Kernel memory for the sockets of the client and admin ports.",
        "memory_limited_sockets_total":
            "Times that a receive buffer could not grow, or had to shrink, for lack of memory.",
        "memory_cache_bytes": "Memory for cached child lists and paths.",
        "memory_connection_bytes": "The fixed memory overhead of client connections.",
        "memory_watch_bytes": "The memory of all watches.",
        "memory_old_tree_bytes":
            "Old versions of the tree, kept for snapshots, backups and feed listings.",
        "memory_unexplained_bytes":
            "Measured memory that no other gauge counts, such as the program and heap fragmentation.",
        "standard_response_max_bytes":
            "Bytes of the longest reply to a client without Keeper's extensions.",
        "min_client_response_size": "Bytes of the shortest reply.",
        "min_latency": "Shortest time from a request to its reply, in ms.",
        "min_proposal_size": "Bytes of the shortest proposal.",
        "node_changed_watch_count": "Clients notified of one change of data.",
        "node_children_watch_count": "Clients notified of one change of children.",
        "node_created_watch_count": "Clients notified of one new node.",
        "node_deleted_watch_count": "Clients notified of one deleted node.",
        "non_mtls_local_conn_count":
            "Connections of clients on this machine without TLS.",
        "non_mtls_remote_conn_count":
            "Connections of clients on other machines without TLS.",
        "num_alive_connections": "Connections of clients.",
        "observer_sync_time": "Time from an election until this observer serves, in ms.",
        "open_file_descriptor_count": "Open file descriptors.",
        "op_count_total": "Requests that were answered, except for writes that failed.",
        "outstanding_requests": "Requests that wait for their replies.",
        "outstanding_tls_handshake": "TLS handshakes of clients under way.",
        "packets_received": "Requests since the statistics were reset.",
        "packets_sent": "Replies and events since the statistics were reset.",
        "pending_session_queue_size": "Connections waiting for a write to commit.",
        "pending_syncs": "Syncs that wait for the leader.",
        "propagation_latency":
            "Age of a transaction when it can be read, in ms, by the leader's clock.",
        "possible_data_loss": "1 if this server won an election that may have lost writes.",
        "proposal_count": "Transactions that this leader has proposed.",
        "proposal_latency": "Age of a transaction when it arrives, in ms, by the leader's clock.",
        "quit_leading_due_to_disloyal_voter":
            "Times that this leader stepped down because voters preferred another.",
        "quorum_ack_latency": "Time until a quorum acknowledges a proposal, in ms.",
        "quorum_size": "Voters.",
        "quota_bytes_limit_per_namespace": "Bytes allowed below a top-level node; -1: no limit.",
        "quota_bytes_usage_per_namespace": "Bytes below a top-level node with a quota.",
        "quota_count_limit_per_namespace": "Nodes allowed below a top-level node; -1: no limit.",
        "quota_count_usage_per_namespace": "Nodes below a top-level node with a quota.",
        "quota_exceeded_error_per_namespace": "Writes below a top-level node that a quota refused.",
        "read_per_namespace": "Bytes of one read, by top-level node.",
        "readlatency": "Time of a read, in ms.",
        "request_throttle_wait_count":
            "Times that too many requests in progress paused reading from a client.",
        "requests_in_session_queue": "Requests that waited behind a write on one connection.",
        "response_bytes": "Bytes of all replies.",
        "restore_error_count": "Uploaded snapshots that could not be restored.",
        "restore_rate_limited_count": "Restores refused during another upload.",
        "restore_time": "Time to restore an uploaded snapshot, in ms.",
        "revalidate_count": "Sessions that learners have asked this leader about.",
        "sequence_numbers_used_percent":
            "The highest percentage of sequence numbers that any parent node has used.",
        "sessionless_connections_expired":
            "Connections closed because the session handshake timed out.",
        "slow_requests_total": "Requests that took longer than slowRequestThreshold.",
        "snap_count": "Learners synchronized with a snapshot.",
        "snapshot_failed":
            "1 if the last attempt to write a snapshot failed, otherwise 0.",
        "snapshot_error_count": "Snapshots that could not be written.",
        "snapshot_rate_limited_count":
            "Snapshots refused because of admin.rateLimiterIntervalInMS.",
        "snapshottime": "Time to write a snapshot, in ms.",
        "stale_sessions_expired": "Sessions that have expired.",
        "startup_snap_load_time": "Time to load the snapshot at the start, in ms.",
        "startup_txns_load_time": "Time to apply the log at the start, in ms.",
        "startup_txns_loaded": "Transactions applied at the start.",
        "sync_process_time":
            "Time to write and fsync a batch of transactions, in ms.",
        "sync_processor_batch_size": "Transactions per fsync.",
        "sync_processor_queue_and_flush_time_ms":
            "Time that transactions waited for the log, and for its fsync, in ms.",
        "sync_processor_queue_flush_time_ms":
            "Duration of the fsync that made transactions durable, in ms.",
        "sync_processor_queue_size": "Transactions that waited for the log thread.",
        "sync_processor_queue_time_ms": "Time that transactions waited for the log thread, in ms.",
        "sync_processor_request_queued": "Transactions given to the log thread.",
        "synced_followers": "Followers in sync with this leader.",
        "synced_non_voting_followers": "Non-voting followers in sync with this leader.",
        "synced_observers": "Observers in sync with this server.",
        "tenant_bytes": "Bytes of a tenant's requests and replies.",
        "tenant_connections": "A tenant's admitted connections.",
        "tenant_delayed_requests": "Requests that waited for a tenant's rate limit.",
        "tenant_ephemerals":
            "A tenant's ephemeral nodes. Only the leader counts them for an identity.",
        "tenant_fullness_ratio": "The highest fraction that a tenant uses of any limit or quota.",
        "tenant_refusals": "Requests and new sessions refused for a tenant's limits or quota.",
        "tenant_requests": "A tenant's requests.",
        "tenant_watches": "A tenant's watches.",
        "throttled_ops": "Requests refused because they had waited too long.",
        "tls_certificate_days_left":
            "Days until the first of the server's certificates or their CAs expires.",
        "backup_start_timestamp_seconds":
            "When the continuous backup's newest restorable range begins; 0 if unknown.",
        "backup_gap_timestamp_seconds":
            "When the continuous backup last had to begin a new history; 0 if it has only one.",
        "backup_damaged_files":
            "Corrupt or missing files in the continuous backup's current history.",
        "backup_shortened": "1 if the continuous backup has lost history that --keep asks for.",
        "leader_round_trip_seconds":
            "The shortest recent round trip from this member to its leader.",
        "leader_priority_wait_seconds":
            "Time until leaderPriority applies again, after a manual transfer or failed handovers.",
        "tls_reload_failed": "1 while changed certificate files are refused.",
        "audit_lines_dropped": "Audit lines that could not be written since the start.",
        "tls_handshake_exceeded":
            "How often clients had to wait because of netty.server.outstandingHandshake.limit.",
        "ttl_node_created_count": "TTL nodes that were created.",
        "ttl_node_deleted_count": "TTL nodes that were deleted.",
        "unavailable_time": "Time without service during a change of role, in ms.",
        "unrecoverable_error_count": "Failed attempts to write the log, as on a full disk.",
        "unsuccessful_handshake": "Clients whose TLS handshake failed.",
        "updatelatency": "Time of a write, in ms.",
        "uptime": "Time since the start, in ms.",
        "watch_bytes": "Bytes of all notifications.",
        "watch_count": "Watches.",
        "write_per_namespace": "Bytes of one write, by top-level node.",
        "znode_count": "Nodes, as Apache counts them: 5 in an empty tree.",
    ]
}
