import AviaryConfiguration
import AviaryCore
import AviaryStorage
import AviarySystem
package import AviaryText
import AviaryWire
import Zab

extension Metrics {
    /// Collects all metrics.
    ///
    /// - Parameter startedAt: in monotonic milliseconds.
    init(_ driver: ServerDriver, _ configuration: ConfigurationText, startedAt: Int64) {
        self.init()
        text("version", AviaryVersion.zooKeeperText)
        let files = (open: OwnProcess.openFileCount, limit: OwnProcess.fileLimit)
        let now = driver.enter { core, _, now in
            text("server_state", core.mode.rawValue)
            gauge("open_file_descriptor_count", files.open)
            gauge("max_file_descriptor_count", files.limit)
            add(core)
            addEnsemble(core, at: now)
            return now
        }
        gauge("uptime", now.monotonicMilliseconds - startedAt)
        add(driver.diskStatistics)
        add(driver.portStatistics)
        // These metrics are specific to Aviary.
        gauge("log_writable", driver.isLogWritable ? 1 : 0)
        let faults = driver.diskFaults
        gauge("data_dir_writable", faults.dataDir == nil ? 1 : 0)
        gauge("log_dir_writable", faults.dataLogDir == nil ? 1 : 0)
        gauge("snapshot_failed", driver.disk.isSnapshotFailing ? 1 : 0)
        gauge("jute_maxbuffer_bytes", configuration.configuration.core.maximumFrameLength)
        driver.enter { core, _, _ in addForDoctor(core) }
        let loss = driver.possibleLoss
        gauge("possible_data_loss", loss == nil ? 0 : 1)
        if let loss { gauge("possible_data_loss_after_zxid", loss.rawValue) }
        addCertificates(configuration)
        add(driver.feed.backupStatus, at: now)
        if let count = driver.droppedAuditLines { gauge("audit_lines_dropped", count) }
        let fullest = configuration.disks.min {
            Double($0.free) * Double($1.size) < Double($1.free) * Double($0.size)
        }
        if let fullest {
            gauge("disk_free_bytes", fullest.free)
            gauge("disk_size_bytes", fullest.size)
        }
        let use = driver.memoryUse
        gauge("memory_used_bytes", use.total)
        gauge("memory_socket_bytes", use.sockets.totalBytes)
        counter(
            "memory_limited_sockets_total",
            driver.sockets.withLock { $0.receiveBudget.limitedCount })
        gauge("memory_cache_bytes", use.caches)
        gauge("memory_connection_bytes", use.connections)
        gauge("memory_watch_bytes", use.watches)
        gauge("memory_old_tree_bytes", use.oldTrees)
        gauge("memory_unexplained_bytes", use.unexplained)
        if let memory = Memory.processBytes { gauge("memory_resident_bytes", memory.resident) }
        gauge("memory_limit_bytes", configuration.configuration.core.effectiveMemoryLimit)
        gauge("fsync_threshold_exceed_count", driver.diskStatistics.slowSyncs)
        driver.enter { core, _, _ in addQuorumTimes(core) }
        for queue in driver.learnerQueues.all {
            summary("learner_handler_qp_size", queue.sizes, of: "\(queue.learner)")
            distribution("learner_handler_qp_time_ms", queue.waits, of: "\(queue.learner)")
        }
        distribution("jvm_pause_time_ms", driver.pauses)
        driver.enter { core, _, _ in addNamespaces(core) }
        addIdle()
        putApacheGaugesFirst()
    }

    private mutating func addForDoctor(_ core: borrowing ServerCore) {
        let root = RootAccess(core.tree.acl(of: .root))
        gauge("root_open", root.isOpen ? 1 : 0)
        gauge("root_locked", root.isLocked ? 1 : 0)
        counter("large_responses_total", core.statistics.largeResponses)
        counter("large_proposals_total", core.statistics.largeProposals)
    }

    private mutating func addCertificates(_ configuration: ConfigurationText) {
        if let days = configuration.certificateDaysLeft {
            gauge("tls_certificate_days_left", days)
            gauge("tls_reload_failed", configuration.hasFailedReload ? 1 : 0)
            gauge("tls_crl_bytes", configuration.revocationByteCount)
            gauge("tls_crl_missing_entries", configuration.missingRevocationCount)
        }
        if let days = configuration.overdueClientDaysLeft {
            gauge("tls_client_certificate_days_left", days)
        }
        if let days = configuration.agedClientDaysLeft {
            gauge("tls_aged_client_certificate_days_left", days)
        }
    }

    private mutating func add(_ backup: BackupStatus, at now: Now) {
        if backup.end > 0 {
            gauge("backup_end_timestamp_seconds", backup.end / 1000)
            gauge("backup_lag_seconds", max(0, now.wallMilliseconds - backup.end) / 1000)
        }
        gauge("backup_start_timestamp_seconds", (backup.start &+ 999) / 1000)
        gauge("backup_gap_timestamp_seconds", backup.lastGap / 1000)
        gauge("backup_divergence_timestamp_seconds", backup.lastDivergence / 1000)
        gauge("backup_damaged_files", backup.damagedFiles)
        gauge("backup_shortened", backup.isShortened ? 1 : 0)
    }

    /// Adds the metrics of the log and the snapshots.
    private mutating func add(_ disk: DiskStatistics) {
        summary("fsynctime", disk.syncTimes)
        summary("snapshottime", disk.snapshotTimes)
        counter("snapshot_error_count", disk.snapshotErrors)
        counter("unrecoverable_error_count", disk.logErrors)
        summary("startup_txns_loaded", disk.transactionsLoaded)
        summary("startup_txns_load_time", disk.logLoadTime)
        summary("startup_snap_load_time", disk.snapshotLoadTime)
        summary("dbinittime", disk.recoveryTime)
        counter("sync_processor_request_queued", disk.log.count)
        summary("sync_processor_batch_size", disk.batchSizes)
        summary("sync_processor_queue_size", disk.log.sizes)
        summary("sync_process_time", disk.log.work)
        distribution("sync_processor_queue_time_ms", disk.log.waits)
        distribution("sync_processor_queue_flush_time_ms", disk.log.flushes)
        distribution("sync_processor_queue_and_flush_time_ms", disk.log.waitsAndFlushes)
    }

    private mutating func add(_ ports: PortStatistics) {
        gauge("outstanding_tls_handshake", ports.handshakes)
        counter("tls_handshake_exceeded", ports.handshakePauses)
        counter("unsuccessful_handshake", ports.failedHandshakes)
        gauge("non_mtls_local_conn_count", ports.plainFromHere)
        gauge("non_mtls_remote_conn_count", ports.plainFromElsewhere)
        counter("insecure_admin_count", ports.plainVisitors)
        counter("snapshot_rate_limited_count", ports.snapshotsRefused)
        summary("restore_time", ports.restorations)
        counter("restore_error_count", ports.restorationErrors)
        counter("restore_rate_limited_count", ports.restorationsRefused)
    }

    /// Adds ZooKeeper's metrics for components that Aviary lacks, as zeros, so that dashboards find
    /// them.
    private mutating func addIdle() {
        for name in Self.idleCounters { counter(name, 0) }
        for name in Self.idleSummaries { summary(name, Distribution()) }
        for name in Self.idleDistributions { distribution(name, Distribution()) }
    }

    private static let idleCounters = [
        "add_dead_watcher_stall_time", "dead_watchers_cleared", "dead_watchers_queued",
        "outstanding_changes_queued", "outstanding_changes_removed",
        "prep_processor_request_queued",
        "request_commit_queued", "requests_not_forwarded_to_commit_processor",
        "response_packet_cache_hits", "response_packet_cache_misses",
        "response_packet_get_children_cache_hits", "response_packet_get_children_cache_misses",
        "skip_learner_request_to_next_processor_count",
        "stale_replies", "stale_requests", "stale_requests_dropped",
    ]
    private static let idleSummaries = [
        "commit_commit_proc_req_queued", "commit_process_time",
        "concurrent_request_processing_in_commit_processor", "inflight_diff_count",
        "inflight_snap_count", "learner_request_processor_queue_size",
        "netty_queued_buffer_capacity", "prep_process_time", "prep_processor_queue_size",
        "proposal_process_time", "read_commit_proc_issued", "read_commit_proc_req_queued",
        "reads_after_write_in_session_queue", "reads_issued_from_session_queue",
        "session_queues_drained", "socket_closing_time",
        "time_waiting_empty_pool_in_commit_processor_read_ms",
        "write_batch_time_in_commit_processor", "write_commit_proc_issued",
        "write_commit_proc_req_queued",
    ]
    private static let idleDistributions = [
        "close_session_prep_time", "dead_watchers_cleaner_latency",
        "local_write_committed_time_ms", "om_commit_process_time_ms",
        "om_proposal_process_time_ms", "prep_processor_queue_time_ms",
        "proposal_ack_creation_latency", "read_commitproc_time_ms", "read_final_proc_time_ms",
        "request_throttle_queue_time_ms", "server_write_committed_time_ms",
        "write_commitproc_time_ms", "write_final_proc_time_ms",
    ]
}

extension ServerCore {
    /// The mode as `srvr` and `mntr` report it.
    package var mode: ServerMode {
        switch role {
        case .leading: isMember ? .leader : .standalone
        case .following: .follower
        case .observing: .observer
        case .looking: isReadOnly ? .readOnly : .looking
        }
    }
}
