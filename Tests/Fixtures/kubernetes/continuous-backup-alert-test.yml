# When the chart's rule for a continuous backup fires, for `promtool test rules`.
rule_files: [rules.yml]
tests:
  - name: the first snapshot takes ten minutes
    interval: 1m
    input_series:
      - {series: 'aviary_backup_timestamp_seconds{job="zookeeper/default/zk-zookeeper", instance="zk-0"}', values: '0x30'}
      - {series: 'aviary_backup_timestamp_seconds{job="zookeeper/default/zk-zookeeper", instance="zk-1"}', values: '0x9 600+60x20'}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[30m])', eval_time: 30m, exp_samples: []}

  - name: only another ensemble has a backup
    interval: 1m
    input_series:
      - {series: 'aviary_backup_timestamp_seconds{job="zookeeper/default/zk-zookeeper", instance="zk-0"}', values: '0x30'}
      - {series: 'aviary_backup_timestamp_seconds{job="zookeeper/other/zk-zookeeper", instance="zk-0"}', values: '0+60x30'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 30m, exp_samples: [{value: 1}]}

  - name: nothing scrapes the servers
    interval: 1m
    input_series: []
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 30m, exp_samples: [{value: 1}]}
