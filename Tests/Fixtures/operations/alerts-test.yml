# Times at which the rules of docs/alerts.yml fire, for `promtool test rules`.
rule_files:
  - ../../../docs/alerts.yml
evaluation_interval: 1m

tests:
  - name: a healthy ensemble, also while one member restarts
    interval: 1m
    input_series:
      - {series: 'up{job="zookeeper", instance="zk1"}', values: '1x60 0 1x60'}
      - {series: 'up{job="zookeeper", instance="zk2"}', values: '1x120'}
      - {series: 'up{job="zookeeper", instance="zk3"}', values: '1x120'}
      - {series: 'znode_count{job="zookeeper", instance="zk1"}', values: '5x60 _ 5x60'}
      - {series: 'znode_count{job="zookeeper", instance="zk2"}', values: '5x120'}
      - {series: 'znode_count{job="zookeeper", instance="zk3"}', values: '5x120'}
      - {series: 'leader_uptime{job="zookeeper", instance="zk3"}', values: '0+60000x120'}
      - {series: 'quorum_size{job="zookeeper", instance="zk3"}', values: '3x120'}
      - {series: 'synced_followers{job="zookeeper", instance="zk3"}', values: '2x60 1x2 2x60'}
      - {series: 'synced_non_voting_followers{job="zookeeper", instance="zk3"}', values: '0x120'}
      - {series: 'looking_count{job="zookeeper", instance="zk1"}', values: '1x60 _ 1x60'}
      - {series: 'fsynctime_sum{job="zookeeper", instance="zk3"}', values: '0+120x120'}
      - {series: 'fsynctime_count{job="zookeeper", instance="zk3"}', values: '0+60x120'}
      - {series: 'digest_mismatches_count{job="zookeeper", instance="zk1"}', values: '0x60 3x60'}
      - {series: 'outstanding_requests{job="zookeeper", instance="zk3"}', values: '20x120'}
      - {series: 'updatelatency_sum{job="zookeeper", instance="zk3"}', values: '9000000+120x120'}
      - {series: 'updatelatency_count{job="zookeeper", instance="zk3"}', values: '9000+60x120'}
      - {series: 'connection_rejected{job="zookeeper", instance="zk3"}', values: '7x120'}
      - {series: 'max_client_response_size{job="zookeeper", instance="zk3"}', values: '20000x120'}
      - {series: 'open_file_descriptor_count{job="zookeeper", instance="zk3"}', values: '90x120'}
      - {series: 'max_file_descriptor_count{job="zookeeper", instance="zk3"}', values: '20000x120'}
      - {series: 'aviary_log_writable{job="zookeeper", instance="zk3"}', values: '1x120'}
      - {series: 'aviary_disk_free_bytes{job="zookeeper", instance="zk3", dir="/data"}', values: '50x120'}
      - {series: 'aviary_disk_size_bytes{job="zookeeper", instance="zk3", dir="/data"}', values: '100x120'}
      - {series: 'aviary_tls_certificate_days_left{job="zookeeper", instance="zk3"}', values: '300x120'}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[2h])', eval_time: 2h, exp_samples: []}

  - name: one member of three is gone
    interval: 1m
    input_series:
      - {series: 'up{job="zookeeper", instance="zk1"}', values: '1x5 0x20'}
      - {series: 'up{job="zookeeper", instance="zk3"}', values: '1x25'}
      - {series: 'znode_count{job="zookeeper", instance="zk3"}', values: '5x25'}
      - {series: 'quorum_size{job="zookeeper", instance="zk3"}', values: '3x25'}
      - {series: 'synced_followers{job="zookeeper", instance="zk3"}', values: '2x5 1x20'}
      - {series: 'synced_non_voting_followers{job="zookeeper", instance="zk3"}', values: '0x25'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="ZooKeeperMemberGone", instance="zk1"}', value: 1}
          - {labels: '{alertname="ZooKeeperNoSpare", instance="zk3"}', value: 1}

  - name: every member is down
    interval: 1m
    input_series:
      - {series: 'up{job="zookeeper", instance="zk1"}', values: '1x5 0x20'}
      - {series: 'up{job="zookeeper", instance="zk2"}', values: '1x5 0x20'}
      - {series: 'up{job="zookeeper", instance="zk3"}', values: '1x5 0x20'}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="ZooKeeperEnsembleDown", severity="critical"}', value: 1}
          - {labels: '{alertname="ZooKeeperMemberGone", severity="warning"}', value: 3}

  - name: a rolling restart, with a transfer before each restart
    interval: 1m
    input_series:
      - {series: 'up{job="zookeeper", instance="zk1"}', values: '1x11 0 1x110'}
      - {series: 'znode_count{job="zookeeper", instance="zk1"}', values: '5x11 stale 5x110'}
      - {series: 'process_start_time_seconds{job="zookeeper", instance="zk1"}', values: '100x11 stale 901x110'}
      - {series: 'looking_count{job="zookeeper", instance="zk1"}', values: '1x9 3 3 stale 1 1 2 2 2 2 2 3x100'}
      - {series: 'up{job="zookeeper", instance="zk2"}', values: '1x16 0 1x110'}
      - {series: 'znode_count{job="zookeeper", instance="zk2"}', values: '5x16 stale 5x110'}
      - {series: 'process_start_time_seconds{job="zookeeper", instance="zk2"}', values: '100x16 stale 902x110'}
      - {series: 'looking_count{job="zookeeper", instance="zk2"}', values: '1x9 2 2 2 2 2 4 4 stale 1 1 2x100'}
      - {series: 'up{job="zookeeper", instance="zk3"}', values: '1x21 0 1x110'}
      - {series: 'znode_count{job="zookeeper", instance="zk3"}', values: '5x21 stale 5x110'}
      - {series: 'process_start_time_seconds{job="zookeeper", instance="zk3"}', values: '100x21 stale 903x110'}
      - {series: 'looking_count{job="zookeeper", instance="zk3"}', values: '1x9 2 2 2 2 2 3 3 3 3 3 5 5 stale 1x100'}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[2h])', eval_time: 2h, exp_samples: []}

  - name: a member keeps crashing
    interval: 1m
    input_series:
      - {series: 'process_start_time_seconds{job="zookeeper", instance="zk1"}', values: '100x4 400x4 700x4 1000x4 1300x4'}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 22m
        exp_samples:
          - {labels: '{alertname="ZooKeeperRestartLoop", severity="warning"}', value: 1}

  - name: a removed member still follows while a voter is gone
    interval: 1m
    input_series:
      - {series: 'quorum_size{job="zookeeper", instance="zk3"}', values: '3x25'}
      - {series: 'synced_followers{job="zookeeper", instance="zk3"}', values: '3x5 2x20'}
      - {series: 'synced_non_voting_followers{job="zookeeper", instance="zk3"}', values: '1x25'}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="ZooKeeperNoSpare", severity="critical"}', value: 1}

  - name: a member without a leader has no gauges
    interval: 1m
    input_series:
      - {series: 'up{job="zookeeper", instance="zk1"}', values: '1x20'}
      - {series: 'znode_count{job="zookeeper", instance="zk1"}', values: '5x5 stale'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 5m, exp_samples: []}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{alertname="ZooKeeperNoLeader", instance="zk1"}', value: 1}]

  - name: two members lead
    interval: 1m
    input_series:
      - {series: 'leader_uptime{job="zookeeper", instance="zk1"}', values: '0+60000x20'}
      - {series: 'leader_uptime{job="zookeeper", instance="zk2"}', values: '0+60000x20'}
      - {series: 'leader_uptime{job="zookeeper-test", instance="t1"}', values: '0+60000x20'}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{alertname="ZooKeeperTwoLeaders", job="zookeeper"}', value: 1}]

  - name: one tenant fills up, one is refused a large write, and one has room
    interval: 1m
    input_series:
      - {series: 'aviary_tenant_fullness_ratio{job="zookeeper", instance="zk1", key="a"}', values: '0.7x9 0.8x19'}
      - {series: 'aviary_tenant_fullness_ratio{job="zookeeper", instance="zk2", key="a"}', values: '0.1x29'}
      - {series: 'aviary_tenant_fullness_ratio{job="zookeeper", instance="zk1", key="b"}', values: '0.1x29'}
      - {series: 'aviary_tenant_refusals{job="zookeeper", instance="zk1", key="b"}', values: '0x9 1x19'}
      - {series: 'aviary_tenant_fullness_ratio{job="zookeeper", instance="zk1", key="c"}', values: '0.79x29'}
      - {series: 'aviary_tenant_refusals{job="zookeeper", instance="zk1", key="c"}', values: '5x29'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 9m, exp_samples: []}
      - expr: count by (alertname, key) (ALERTS{alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="AviaryTenantFilling", key="a"}', value: 1}
          - {labels: '{alertname="AviaryTenantFilling", key="b"}', value: 1}
      - expr: count by (key) (ALERTS{alertstate="firing"})
        eval_time: 28m
        exp_samples: [{labels: '{key="a"}', value: 1}]

  - name: the tree fills up, and another has no limit
    interval: 1m
    input_series:
      - {series: 'aviary_memory_tree_bytes{job="zookeeper", instance="zk1"}', values: '70x9 85x9 100x9'}
      - {series: 'aviary_memory_tree_limit_bytes{job="zookeeper", instance="zk1"}', values: '100x29'}
      - {series: 'aviary_memory_refused_writes_total{job="zookeeper", instance="zk1"}', values: '0x19 1+1x9'}
      - {series: 'aviary_memory_tree_bytes{job="zookeeper-test", instance="t1"}', values: '70x29'}
      - {series: 'aviary_memory_tree_limit_bytes{job="zookeeper-test", instance="t1"}', values: '0x29'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 9m, exp_samples: []}
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 18m
        exp_samples: [{labels: '{alertname="AviaryTreeFilling", job="zookeeper"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing", severity="critical"})
        eval_time: 25m
        exp_samples: [{labels: '{alertname="AviaryTreeFull"}', value: 1}]

  - name: everything else that can go wrong
    interval: 1m
    input_series:
      - {series: 'looking_count{job="zookeeper", instance="zk1"}', values: '1x5 2x5 3x5 4x20'}
      - {series: 'digest_mismatches_count{job="zookeeper", instance="zk1"}', values: '0+1x40'}
      - {series: 'fsynctime_sum{job="zookeeper", instance="zk1"}', values: '0+1500x40'}
      - {series: 'fsynctime_count{job="zookeeper", instance="zk1"}', values: '0+60x40'}
      - {series: 'outstanding_requests{job="zookeeper", instance="zk1"}', values: '840x40'}
      - {series: 'updatelatency_sum{job="zookeeper", instance="zk1"}', values: '9000000+15000x40'}
      - {series: 'updatelatency_count{job="zookeeper", instance="zk1"}', values: '9000000+60x40'}
      - {series: 'connection_rejected{job="zookeeper", instance="zk1"}', values: '0+1x40'}
      - {series: 'max_client_response_size{job="zookeeper", instance="zk1"}', values: '1164020x40'}
      - {series: 'open_file_descriptor_count{job="zookeeper", instance="zk1"}', values: '3900x40'}
      - {series: 'max_file_descriptor_count{job="zookeeper", instance="zk1"}', values: '4096x40'}
      - {series: 'aviary_log_writable{job="zookeeper", instance="zk1"}', values: '0x40'}
      - {series: 'aviary_disk_free_bytes{job="zookeeper", instance="zk1", dir="/data"}', values: '5x40'}
      - {series: 'aviary_disk_size_bytes{job="zookeeper", instance="zk1", dir="/data"}', values: '100x40'}
      - {series: 'aviary_snapshot_failed{job="zookeeper", instance="zk1"}', values: '1x40'}
      - {series: 'process_resident_memory_bytes{job="zookeeper", instance="zk1"}', values: '65x40'}
      - {series: 'aviary_memory_limit_bytes{job="zookeeper", instance="zk1"}', values: '100x40'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 35m
        exp_samples:
          - {labels: '{alertname="ZooKeeperElections"}', value: 1}
          - {labels: '{alertname="ZooKeeperTreesDiffer"}', value: 1}
          - {labels: '{alertname="ZooKeeperSlowDisk"}', value: 1}
          - {labels: '{alertname="ZooKeeperOverload"}', value: 1}
          - {labels: '{alertname="ZooKeeperConnectionsRefused"}', value: 1}
          - {labels: '{alertname="ZooKeeperLargeAnswers"}', value: 1}
          - {labels: '{alertname="ZooKeeperDescriptors"}', value: 1}
          - {labels: '{alertname="AviaryLogNotWritable"}', value: 1}
          - {labels: '{alertname="AviaryDiskFilling"}', value: 1}
          - {labels: '{alertname="AviaryMemoryFilling"}', value: 1}
          - {labels: '{alertname="AviarySnapshotFailing"}', value: 1}
    alert_rule_test:
      - alertname: ZooKeeperSlowDisk
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: warning, job: zookeeper, instance: zk1}
            exp_annotations:
              runbook_url: docs/operate.md#a-slow-disk
              finding: slow-disk
              summary: 'fsync takes 25 ms on average on zk1: every write waits for that.'
              description: Give the log a disk of its own (dataLogDir), not shared and not over a network.

  - name: a certificate that cert-manager renews within half an hour, and one that nobody renews
    interval: 1m
    input_series:
      - {series: 'aviary_tls_certificate_days_left{job="zookeeper", instance="renewed"}', values: '30x5 29x30 89x60'}
      - {series: 'aviary_tls_certificate_days_left{job="zookeeper", instance="forgotten"}', values: '30x5 29x90'}
    promql_expr_test:
      - expr: count by (instance) (count_over_time(ALERTS{alertname="AviaryCertificateEnds", alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: [{labels: '{instance="forgotten"}', value: 1}]

  - name: large replies count against a raised jute.maxbuffer
    interval: 1m
    input_series:
      - {series: 'max_client_response_size{job="zookeeper", instance="roomy"}', values: '1200000x5'}
      - {series: 'aviary_standard_response_max_bytes{job="zookeeper", instance="roomy"}', values: '1200000x5'}
      - {series: 'aviary_jute_maxbuffer_bytes{job="zookeeper", instance="roomy"}', values: '4000000x5'}
      - {series: 'max_client_response_size{job="zookeeper", instance="tight"}', values: '3900000x5'}
      - {series: 'aviary_standard_response_max_bytes{job="zookeeper", instance="tight"}', values: '3900000x5'}
      - {series: 'aviary_jute_maxbuffer_bytes{job="zookeeper", instance="tight"}', values: '4000000x5'}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="ZooKeeperLargeAnswers"})
        eval_time: 3m
        exp_samples: [{labels: '{instance="tight"}', value: 1}]

  - name: three pods of the Helm chart with one voter, beside an ensemble with an observer
    interval: 1m
    input_series:
      - {series: 'up{job="zookeeper/apps/zk", instance="zk-0"}', values: '1x30'}
      - {series: 'up{job="zookeeper/apps/zk", instance="zk-1"}', values: '1x30'}
      - {series: 'up{job="zookeeper/apps/zk", instance="zk-2"}', values: '1x30'}
      - {series: 'quorum_size{job="zookeeper/apps/zk", instance="zk-0"}', values: '1x20 3x10'}
      - {series: 'up{job="zookeeper", instance="zk1"}', values: '1x30'}
      - {series: 'up{job="zookeeper", instance="zk2"}', values: '1x30'}
      - {series: 'quorum_size{job="zookeeper", instance="zk1"}', values: '1x30'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="ZooKeeperVotersDiffer", alertstate="firing"}', eval_time: 5m, exp_samples: []}
      - expr: count by (job) (ALERTS{alertname="ZooKeeperVotersDiffer", alertstate="firing"})
        eval_time: 15m
        exp_samples: [{labels: '{job="zookeeper/apps/zk"}', value: 1}]
      - {expr: 'ALERTS{alertname="ZooKeeperVotersDiffer"}', eval_time: 25m, exp_samples: []}

  - name: no continuous backup has ever run, or one keeps up while it changes members
    interval: 1m
    input_series:
      - {series: 'up{job="zookeeper-never", instance="zk1"}', values: '1x30'}
      - {series: 'aviary_backup_timestamp_seconds{job="zookeeper-never", instance="zk1"}', values: '0x30'}
      - {series: 'up{job="zookeeper-apache", instance="zk1"}', values: '1x30'}
      - {series: 'up{job="zookeeper", instance="zk1"}', values: '1x30'}
      - {series: 'up{job="zookeeper", instance="zk2"}', values: '1x30'}
      - {series: 'up{job="zookeeper", instance="zk3"}', values: '1x30'}
      - {series: 'aviary_backup_timestamp_seconds{job="zookeeper", instance="zk1"}', values: '0 59+60x9 0x19'}
      - {series: 'aviary_backup_timestamp_seconds{job="zookeeper", instance="zk2"}', values: '0x10 659+60x9 1199x9'}
      - {series: 'aviary_backup_timestamp_seconds{job="zookeeper", instance="zk3"}', values: '0x20 1259+60x9'}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertname="AviaryBackupLagging"}[30m])', eval_time: 30m, exp_samples: []}

  - name: a continuous backup keeps up, but scrapes are four minutes apart
    interval: 4m
    input_series:
      - {series: 'up{job="zookeeper", instance="zk1"}', values: '1x8'}
      - {series: 'aviary_backup_timestamp_seconds{job="zookeeper", instance="zk1"}', values: '0 239+240x7'}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertname="AviaryBackupLagging"}[30m])', eval_time: 30m, exp_samples: []}

  - name: a continuous backup stops after ten minutes, the servers restart, and it resumes after two hours
    interval: 1m
    input_series:
      - {series: 'up{job="zookeeper", instance="zk1"}', values: '1x20 0x9 1x99'}
      - {series: 'up{job="zookeeper", instance="zk2"}', values: '1x20 0x9 1x99'}
      - {series: 'aviary_backup_timestamp_seconds{job="zookeeper", instance="zk1"}', values: '0+60x10 600x9 stale _x9 0x99'}
      - {series: 'aviary_backup_timestamp_seconds{job="zookeeper", instance="zk2"}', values: '0x20 stale _x9 0x89 7260+60x9'}
      - {series: 'up{job="zookeeper-other", instance="zk1"}', values: '1x130'}
      - {series: 'aviary_backup_timestamp_seconds{job="zookeeper-other", instance="zk1"}', values: '0+60x130'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="AviaryBackupLagging"}', eval_time: 11m, exp_samples: []}
      # Without interruption, from minute 13 to minute 120.
      - expr: sum by (job) (count_over_time(ALERTS{alertname="AviaryBackupLagging", alertstate="firing"}[3h]))
        eval_time: 130m
        exp_samples: [{labels: '{job="zookeeper"}', value: 108}]
      - {expr: 'ALERTS{alertname="AviaryBackupLagging"}', eval_time: 121m, exp_samples: []}
    alert_rule_test:
      - alertname: AviaryBackupLagging
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: zookeeper}
            exp_annotations:
              runbook_url: docs/operate.md#a-backup-is-late
              finding: backup
              summary: The continuous backup of zookeeper is 5m 0s behind.
              description: >-
                See the log of `aviary backup --follow`, and check its disk and its login. If you have retired the backup,
                silence this alert: it ends a week after all members have restarted.

  - name: a backup stops after its server's clock has been a day ahead
    interval: 1m
    input_series:
      - {series: 'up{job="zookeeper", instance="zk1"}', values: '1x20'}
      - {series: 'aviary_backup_timestamp_seconds{job="zookeeper", instance="zk1"}', values: '1 86460 120x18'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="AviaryBackupLagging"})', eval_time: 10m, exp_samples: [{value: 1}]}

  - name: large replies go to ClickHouse on one member, and to a standard client on another that may have lost writes
    interval: 1m
    input_series:
      - {series: 'max_client_response_size{job="zookeeper", instance="zk1"}', values: '9000000x5'}
      - {series: 'max_client_response_size{job="zookeeper", instance="zk2"}', values: '900000x5'}
      - {series: 'aviary_standard_response_max_bytes{job="zookeeper", instance="zk1"}', values: '100x5'}
      - {series: 'aviary_standard_response_max_bytes{job="zookeeper", instance="zk2"}', values: '900000x5'}
      - {series: 'aviary_possible_data_loss{job="zookeeper", instance="zk1"}', values: '0x5'}
      - {series: 'aviary_possible_data_loss{job="zookeeper", instance="zk2"}', values: '1x5'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS)
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="ZooKeeperLargeAnswers", instance="zk2"}', value: 1}
          - {labels: '{alertname="AviaryPossibleDataLoss", instance="zk2"}', value: 1}

  - name: a backup has a gap, damage and too little history, and is whole again when it moves to another member
    interval: 1m
    input_series:
      - {series: 'aviary_backup_timestamp_seconds{job="zookeeper", instance="zk1"}', values: '0+60x10 600x9'}
      - {series: 'aviary_backup_timestamp_seconds{job="zookeeper", instance="zk2"}', values: '0x10 660+60x9'}
      - {series: 'aviary_backup_gap_timestamp_seconds{job="zookeeper", instance="zk1"}', values: '0x3 200x16'}
      - {series: 'aviary_backup_gap_timestamp_seconds{job="zookeeper", instance="zk2"}', values: '0x10 200x9'}
      - {series: 'aviary_backup_damaged_files{job="zookeeper", instance="zk1"}', values: '0x3 2x16'}
      - {series: 'aviary_backup_damaged_files{job="zookeeper", instance="zk2"}', values: '0x20'}
      - {series: 'aviary_backup_shortened{job="zookeeper", instance="zk1"}', values: '0x3 1x16'}
      - {series: 'aviary_backup_shortened{job="zookeeper", instance="zk2"}', values: '0x20'}
    promql_expr_test:
      - {expr: 'ALERTS', eval_time: 3m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="AviaryBackupGap"}', value: 1}
          - {labels: '{alertname="AviaryBackupDamaged"}', value: 1}
          - {labels: '{alertname="AviaryBackupShortened"}', value: 1}
      - expr: count by (alertname) (ALERTS)
        eval_time: 15m
        exp_samples: [{labels: '{alertname="AviaryBackupGap"}', value: 1}]

  - name: a backup that starts again from nothing, and one that prunes most of a long history
    interval: 1m
    input_series:
      - {series: 'aviary_backup_timestamp_seconds{job="lost", instance="zk1"}', values: '0+60x400'}
      - {series: 'aviary_backup_start_timestamp_seconds{job="lost", instance="zk1"}', values: '1x240 14400x160'}
      - {series: 'aviary_backup_timestamp_seconds{job="pruned", instance="zk1"}', values: '_x60 3600+60x340'}
      - {series: 'aviary_backup_start_timestamp_seconds{job="pruned", instance="zk1"}', values: '_x60 1x180 10800x160'}
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="AviaryBackupCollapsed"})'
        eval_time: 270m
        exp_samples: [{labels: '{job="lost"}', value: 1}]
