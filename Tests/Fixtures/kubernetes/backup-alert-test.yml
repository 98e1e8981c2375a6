# When the chart's rule for backups fires, for `promtool test rules`. A job may take 600 s.
rule_files: [rules.yml]
tests:
  - name: no backup is due yet
    interval: 1m
    input_series:
      - {series: 'kube_cronjob_next_schedule_time{namespace="default", cronjob="zk-zookeeper-backup"}', values: '86400x30'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 30m, exp_samples: []}

  - name: a backup takes nine minutes
    interval: 1m
    input_series:
      - {series: 'kube_cronjob_next_schedule_time{namespace="default", cronjob="zk-zookeeper-backup"}', values: '86400x30'}
      - {series: 'kube_cronjob_status_last_schedule_time{namespace="default", cronjob="zk-zookeeper-backup"}', values: '0x9 600x20'}
      - {series: 'kube_cronjob_status_last_successful_time{namespace="default", cronjob="zk-zookeeper-backup"}', values: '60x18 1140x11'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 30m, exp_samples: []}

  - name: a later backup is stuck, or has failed
    interval: 1m
    input_series:
      - {series: 'kube_cronjob_next_schedule_time{namespace="default", cronjob="zk-zookeeper-backup"}', values: '86400x30'}
      - {series: 'kube_cronjob_status_last_schedule_time{namespace="default", cronjob="zk-zookeeper-backup"}', values: '0x9 600x20'}
      - {series: 'kube_cronjob_status_last_successful_time{namespace="default", cronjob="zk-zookeeper-backup"}', values: '60x30'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 30m, exp_samples: [{value: 1}]}

  - name: the first backup has failed
    interval: 1m
    input_series:
      - {series: 'kube_cronjob_next_schedule_time{namespace="default", cronjob="zk-zookeeper-backup"}', values: '86400x30'}
      - {series: 'kube_cronjob_status_last_schedule_time{namespace="default", cronjob="zk-zookeeper-backup"}', values: '0x30'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 30m, exp_samples: [{value: 1}]}

  - name: a backup has not started
    interval: 1m
    input_series:
      - {series: 'kube_cronjob_next_schedule_time{namespace="default", cronjob="zk-zookeeper-backup"}', values: '600x30'}
      - {series: 'kube_cronjob_status_last_schedule_time{namespace="default", cronjob="zk-zookeeper-backup"}', values: '0x30'}
      - {series: 'kube_cronjob_status_last_successful_time{namespace="default", cronjob="zk-zookeeper-backup"}', values: '60x30'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 30m, exp_samples: [{value: 1}]}

  - name: the job is suspended or gone, or nothing reports it
    interval: 1m
    input_series: []
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 30m, exp_samples: [{value: 1}]}
