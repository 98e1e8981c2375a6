# Alert rules of Prometheus for ensembles of Aviary and of Apache ZooKeeper 3.9. Rules that begin with
# Aviary use metrics that only Aviary has; in an ensemble of Apache's servers they stay silent.
#
# Give each ensemble a scrape job of its own whose name begins with zookeeper:
#
#   scrape_configs:
#     - job_name: zookeeper
#       static_configs:
#         - targets: [zk1:7000, zk2:7000, zk3:7000]
#
# `finding` is the name under which `aviary doctor` reports the same problem, often with more details:
#
#   aviary doctor zk1:2181 --only slow-disk
#
# `runbook_url` is a path in the repository, and below /usr/share/doc/aviary. "Alerts" in docs/monitor.md says how to
# turn it into a link.

groups:
  - name: zookeeper
    rules:

      # Members

      - alert: ZooKeeperEnsembleDown
        expr: max by (job) (up{job=~"zookeeper.*"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/operate.md#a-member-is-down
          finding: unreachable
          summary: "No member of {{ $labels.job }} can be reached."
          description: >-
            Start a majority of the voters. If they run, check the network between them and Prometheus.

      - alert: ZooKeeperMemberGone
        expr: up{job=~"zookeeper.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/operate.md#a-member-is-down
          finding: unreachable
          summary: "{{ $labels.instance }} cannot be reached."
          description: >-
            Start its server, or correct the address. If it accepts connections but does not answer, check that
            machine for swapping, a hung disk or a stopped process.

      - alert: ZooKeeperNoLeader
        # A member that has left because of its disk raises AviaryLogNotWritable instead.
        expr: up{job=~"zookeeper.*"} == 1 unless on (job, instance) znode_count unless on (job, instance) aviary_log_writable == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/operate.md#no-leader
          finding: no-leader
          summary: "{{ $labels.instance }} runs, but has no quorum, and is not serving clients."
          description: >-
            A majority of the voters must run and reach each other on the election port. Check their logs, myid files
            and host names. An Aviary member that has lost data does not count: /readyz names the servers that it is
            waiting for. See "An ensemble that waits" in operate.md before you delete any file.

      - alert: ZooKeeperTwoLeaders
        expr: count by (job) (leader_uptime) > 1
        for: 2m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/operate.md#two-leaders
          finding: split-brain
          summary: "{{ $value }} members of {{ $labels.job }} lead: clients see different trees."
          description: >-
            Stop the wrong one and save its tree. Give it the right server.N lines, and run `aviary data set-aside`
            on it before you start it again.

      - alert: ZooKeeperNoSpare
        # A removed member keeps following until it is stopped, and has no vote.
        expr: synced_followers - synced_non_voting_followers <= floor(quorum_size / 2) and quorum_size > 2
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/operate.md#a-member-is-down
          finding: no-redundancy
          summary: "Only {{ $value }} voting followers are in sync with {{ $labels.instance }}: the next failure loses quorum."
          description: >-
            Bring the missing members back before any other work.

      - alert: ZooKeeperVotersDiffer
        # The Helm chart names its jobs zookeeper/NAMESPACE/NAME, and each of its pods should vote.
        expr: max by (job) (quorum_size) != count by (job) (up{job=~"zookeeper/.+/.+"})
        for: 10m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/operate.md#pods-and-voters-differ
          summary: "{{ $labels.job }} has {{ $value }} voters, but another number of pods: it may survive no failure."
          description: >-
            Scale with the value replicaCount, not with kubectl scale, and start the pods that are pending. The log of
            the lowest pod that serves says why the voters do not change.

      - alert: ZooKeeperElections
        # Restarts explain elections; ZooKeeperRestartLoop covers too many of those.
        # Aviary also leaves out planned handovers.
        expr: (increase(aviary_leader_losses[1h]) or increase(looking_count[1h])) >= 3 unless on (job) changes(process_start_time_seconds[70m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/operate.md#frequent-elections
          finding: elections
          summary: "{{ $labels.instance }} has entered {{ $value | printf \"%.0f\" }} leader elections within an hour."
          description: >-
            Check the last leaders for slow fsyncs, pauses and packet loss. Raise leaderTimeout (Apache: syncLimit) only
            after that.

      - alert: ZooKeeperRestartLoop
        # Moving an ensemble to TLS takes three restarts.
        expr: changes(process_start_time_seconds{job=~"zookeeper.*"}[1h]) > 3
        labels: {severity: warning}
        annotations:
          runbook_url: docs/operate.md#a-restart-loop
          summary: "{{ $labels.instance }} has restarted {{ $value }} times within an hour."
          description: >-
            See its log, and the kernel's log for the OOM killer.

      - alert: ZooKeeperTreesDiffer
        expr: increase(digest_mismatches_count[10m]) > 0
        # Apache's servers also count a few while they start.
        for: 15m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/operate.md#a-tree-that-differs
          finding: trees-differ
          summary: "{{ $labels.instance }} finds that its tree differs from its leader's."
          description: >-
            If several members report this, set no data aside: the leader's tree may be the wrong one. Otherwise, while all
            other members serve, stop it, set its data aside, and start it empty: it copies the leader's.

      - alert: AviaryPossibleDataLoss
        expr: aviary_possible_data_loss == 1
        labels: {severity: critical}
        annotations:
          runbook_url: docs/operate.md#a-report-of-possible-data-loss
          finding: lost-writes
          summary: "{{ $labels.instance }} has won an election that may have lost acknowledged writes."
          description: >-
            Keep the members' old disks and your backups. See "A report of possible data loss" in operate.md.

      # Disks

      - alert: ZooKeeperSlowDisk
        expr: rate(fsynctime_sum[5m]) / rate(fsynctime_count[5m]) > 20
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/operate.md#a-slow-disk
          finding: slow-disk
          summary: "fsync takes {{ $value | humanize }} ms on average on {{ $labels.instance }}: every write waits for that."
          description: >-
            Give the log a disk of its own (dataLogDir), not shared and not over a network.

      - alert: AviaryLogNotWritable
        expr: aviary_log_writable == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/operate.md#a-full-disk
          finding: stalled-writes
          summary: "{{ $labels.instance }} cannot write its log: writes wait, and a member soon leaves the quorum."
          description: >-
            The disk is full, or fails; the server's log says which. Enlarge it, or see "A full disk" in operate.md.
            The server continues by itself.

      - alert: AviaryDataDirNotWritable
        expr: aviary_data_dir_writable == 0 or (aviary_log_dir_writable == 0 unless aviary_log_writable == 0)
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/operate.md#an-unwritable-data-directory
          finding: stalled-writes
          summary: "{{ $labels.instance }} cannot write to its dataDir or dataLogDir, and will fail at the next election."
          description: >-
            aviary doctor names the cause: permissions, or a disk that is full, hangs or fails. Restart no member until
            it is fixed.

      - alert: AviarySnapshotFailing
        expr: aviary_snapshot_failed == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/operate.md#snapshots-fail
          finding: snapshots
          summary: "{{ $labels.instance }} cannot write a snapshot: its logs pile up, and its next start takes longer."
          description: >-
            The server's log has the error. Make room for a whole snapshot in dataDir, or repair the disk, and delete
            no log. The server tries again by itself.

      - alert: AviaryMemoryFilling
        expr: (aviary_memory_used_bytes or process_resident_memory_bytes) / aviary_memory_limit_bytes >= 0.6
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/operate.md#memory-is-short
          finding: memory
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory limit."
          description: >-
            aviary doctor shows what holds the memory. Free that, or raise the limit to twice the use, on all members.

      - alert: AviaryTreeFilling
        expr: max by (job) (aviary_memory_tree_bytes / (aviary_memory_tree_limit_bytes > 0)) >= 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/operate.md#a-full-tree
          finding: tree-full
          summary: "The tree of {{ $labels.job }} takes {{ $value | humanizePercentage }} of the memory that it may use."
          description: >-
            At 100%, writes that add to it are refused. Delete nodes, or raise the lowest memory limit; aviary doctor
            names the member that has it.

      - alert: AviaryTreeFull
        expr: increase(aviary_memory_refused_writes_total[5m]) > 0
        labels: {severity: critical}
        annotations:
          runbook_url: docs/operate.md#a-full-tree
          finding: tree-full
          summary: "{{ $labels.instance }} refuses writes because the tree is full."
          description: >-
            Delete nodes, or raise the lowest memory limit; aviary doctor names the member that has it.

      - alert: AviaryTenantFilling
        expr: >-
          max by (job, key) (aviary_tenant_fullness_ratio) >= 0.8
          or sum by (job, key) (increase(aviary_tenant_refusals[10m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/operate.md#a-tenant-is-full
          finding: tenant-full
          summary: "The tenant {{ $labels.key }} uses 80% of a limit or of its quota, or has been refused."
          description: >-
            aviary tenant list shows which limit it is. Look for a leak in the application, or raise the limit with
            aviary tenant add.

      - alert: AviaryDiskFilling
        expr: aviary_disk_free_bytes / aviary_disk_size_bytes < 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/operate.md#a-full-disk
          finding: disk-space
          summary: "{{ $value | humanizePercentage }} of the disk with {{ $labels.dir }} is left on {{ $labels.instance }}."
          description: >-
            If old logs are not deleted, set autopurge.purgeInterval=1, and restart. Otherwise use a larger disk, or
            one that nothing else writes to.

      # Backups

      - alert: AviaryBackupLagging
        # Restarted servers report 0, so the rule then looks back for a week. It measures from the oldest of the last
        # scrapes, because time() would add the scrape interval to the lag.
        expr: min by (job) (timestamp(up{job=~"zookeeper.*"})) - (max by (job) (aviary_backup_timestamp_seconds > 0) or max by (job) (max_over_time(aviary_backup_timestamp_seconds[7d]) > 0)) > 60
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/operate.md#a-backup-is-late
          finding: backup
          summary: "The continuous backup of {{ $labels.job }} is {{ $value | humanizeDuration }} behind."
          description: >-
            See the log of `aviary backup --follow`, and check its disk and its login. If you have retired the backup,
            silence this alert: it ends a week after all members have restarted.

      - alert: AviaryBackupGap
        # Only the member that the backup followed last has its current state.
        expr: time() - max by (job) (aviary_backup_gap_timestamp_seconds > 0 and aviary_backup_timestamp_seconds == on (job) group_left max by (job) (aviary_backup_timestamp_seconds)) < 86400
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/backup.md#gaps
          finding: backup
          summary: "The continuous backup of {{ $labels.job }} has had to begin a new history."
          description: >-
            Its log has the reason, and `aviary data verify` lists the times that it can restore. The alert ends after a day.

      - alert: AviaryBackupDiverged
        expr: time() - max by (job) (aviary_backup_divergence_timestamp_seconds > 0 and aviary_backup_timestamp_seconds == on (job) group_left max by (job) (aviary_backup_timestamp_seconds)) < 86400
        labels: {severity: critical}
        annotations:
          runbook_url: docs/operate.md#the-backup-has-diverged
          finding: backup
          summary: "{{ $labels.job }} lacks writes that its continuous backup has: it has lost its data, or was restored."
          description: >-
            Unless that was intended, stop the clients. The earlier data is in the backup's directory diverged-TIME.

      - record: job:aviary_backup_reach:seconds
        expr: time() - max by (job) (aviary_backup_start_timestamp_seconds > 0 and aviary_backup_timestamp_seconds == on (job) group_left max by (job) (aviary_backup_timestamp_seconds))

      - alert: AviaryBackupCollapsed
        # A backup that starts on an empty directory cannot know what it has lost. Its range has begun again from
        # nothing, and is not yet half of what it was. After a gap, the earlier history still exists.
        expr: job:aviary_backup_reach:seconds < max_over_time(job:aviary_backup_reach:seconds[1d]) / 2 and min_over_time(job:aviary_backup_reach:seconds[1d]) < 600 unless time() - max by (job) (aviary_backup_gap_timestamp_seconds > 0 and aviary_backup_timestamp_seconds == on (job) group_left max by (job) (aviary_backup_timestamp_seconds)) < 86400
        labels: {severity: warning}
        annotations:
          runbook_url: docs/operate.md#a-backup-has-lost-its-history
          summary: "The continuous backup of {{ $labels.job }} now reaches back only {{ $value | humanizeDuration }}."
          description: >-
            Check that its disk is mounted, and that it writes to the right directory.

      - alert: AviaryBackupDamaged
        expr: max by (job) (aviary_backup_damaged_files and aviary_backup_timestamp_seconds == on (job) group_left max by (job) (aviary_backup_timestamp_seconds)) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/backup.md#damaged-files
          finding: backup
          summary: "The continuous backup of {{ $labels.job }} has corrupt or missing files."
          description: >-
            Check its disk. `aviary data verify` names the files, and the times that are lost.

      - alert: AviaryBackupShortened
        expr: max by (job) (aviary_backup_shortened and aviary_backup_timestamp_seconds == on (job) group_left max by (job) (aviary_backup_timestamp_seconds)) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/backup.md#how-much-is-kept
          finding: backup
          summary: "The continuous backup of {{ $labels.job }} has less history than --keep asks."
          description: >-
            Enlarge its disk, or lower --keep.

      # Clients

      - alert: ZooKeeperOverload
        # The queue of a client that writes in batches is empty now and then.
        expr: avg_over_time(outstanding_requests[3m]) > 10 and (rate(updatelatency_sum[3m]) / rate(updatelatency_count[3m]) > 100 or rate(readlatency_sum[3m]) / rate(readlatency_count[3m]) > 100)
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/monitor.md#who-causes-the-load
          finding: overload
          summary: "{{ $labels.instance }} cannot keep up: {{ $value | humanize }} requests wait."
          description: >-
            Check its fsync times, then find the busiest clients with aviary top (on Apache, with cons).

      - alert: ZooKeeperConnectionsRefused
        expr: increase(connection_rejected[5m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/operate.md#clients-are-refused
          finding: connection-limit
          summary: "{{ $labels.instance }} refuses connections: a client has as many as it may have."
          description: >-
            Check clients for leaked sessions first. Behind a proxy all clients are one address: raise maxClientCnxns.

      - alert: ZooKeeperLargeAnswers
        # ClickHouse and other clients of Keeper's extensions accept much larger replies. A site that raises
        # jute.maxbuffer on its servers is expected to raise it on its clients too.
        expr: max_client_response_size > 0.8 * 1048575 unless on (job, instance) (aviary_standard_response_max_bytes <= 0.8 * 1048575 or aviary_standard_response_max_bytes <= 0.8 * aviary_jute_maxbuffer_bytes)
        labels: {severity: warning}
        annotations:
          runbook_url: docs/operate.md#large-replies
          finding: large-answers
          summary: "The largest answer of {{ $labels.instance }} had {{ $value }} bytes. Java clients refuse more than their jute.maxbuffer, by default 1048575."
          description: >-
            If it was a list of children, spread them over several nodes; if it was a multiRead or a large value, read
            less at once. Until then, raise jute.maxbuffer to the same value on clients and servers.

      - alert: ZooKeeperDescriptors
        expr: open_file_descriptor_count / max_file_descriptor_count > 0.85
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/operate.md#clients-are-refused
          finding: descriptors
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors."
          description: >-
            Raise LimitNOFILE in its unit, or ulimit -n; check clients for leaked connections.

      - alert: AviaryCertificateEnds
        # cert-manager renews its default certificate with 30 days left, and the new files take minutes to reach a pod.
        expr: aviary_tls_certificate_days_left < 30
        for: 1h
        labels: {severity: warning}
        annotations:
          runbook_url: docs/operate.md#an-expiring-server-certificate
          finding: certificates
          summary: "The certificate of {{ $labels.instance }} expires in {{ $value }} days."
          description: >-
            Put a new one in its place. Aviary needs no restart.

      - alert: AviaryClientCertificateEnds
        # The gauge covers only certificates whose renewal is overdue, so short-lived ones raise nothing.
        expr: aviary_tls_client_certificate_days_left < 30
        labels: {severity: warning}
        annotations:
          runbook_url: docs/operate.md#an-expiring-client-certificate
          finding: certificates
          summary: "The certificate of a client of {{ $labels.instance }} expires in {{ $value }} days."
          description: >-
            The server's log names it. Renew it, and restart that client.

      - alert: AviaryCertificateReloadFailed
        expr: aviary_tls_reload_failed == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/operate.md#new-certificates-are-refused
          finding: certificates
          summary: "{{ $labels.instance }} has refused its changed certificates, and uses the old ones."
          description: >-
            The server's log says why. Fix the files before a restart, which would load them.

      - alert: AviaryAuditLinesDropped
        expr: increase(aviary_audit_lines_dropped[10m]) > 0
        labels: {severity: warning}
        annotations:
          runbook_url: docs/operate.md#audit-lines-are-dropped
          summary: "{{ $labels.instance }} drops audit lines."
          description: >-
            Check the directory and the disk of audit.file.
