# For `promtool test rules`: when each rule of the metrics example fires, and when it must not.
rule_files: [../../../config/examples/metrics/alerts.yml]
evaluation_interval: 30s

tests:
  - name: a healthy cluster has no alert, although its leader changes and a board lacks sensors
    interval: 1m
    input_series:
      - {series: 'up{job="edgeswarm",instance="a"}', values: 1x120}
      - {series: 'edgeswarm_raft_leader{instance="a"}', values: 1x9 0x110}
      - {series: 'edgeswarm_raft_leader{instance="b"}', values: 0x9 1x110}
      - {series: 'edgeswarm_has_leader{instance="a"}', values: 1x120}
      - {series: 'edgeswarm_node_ready{instance="b",node="w"}', values: _x10 1x110}
      - {series: 'edgeswarm_managers{instance="b",state="unreachable"}', values: _x10 0x110}
      - {series: 'edgeswarm_service_desired_replicas{instance="b",service="web"}', values: _x10 2x110}
      - {series: 'edgeswarm_service_running_replicas{instance="b",service="web"}', values: _x10 2x110}
      - {series: 'edgeswarm_task_restarts_total{instance="a",service="web"}', values: 9x110 10x10}
      - {series: 'edgeswarm_task_oom_kills_total{instance="a",service="web"}', values: 4x120}
      - {series: 'edgeswarm_disk_available_bytes{instance="a"}', values: 11x120}
      - {series: 'edgeswarm_disk_size_bytes{instance="a"}', values: 100x120}
      - {series: 'edgeswarm_disk_trouble{instance="a"}', values: 0x120}
      - {series: 'edgeswarm_store_flush_duration_seconds_bucket{instance="a",le="1"}', values: 0+19x120}
      - {series: 'edgeswarm_store_flush_duration_seconds_bucket{instance="a",le="2.5"}', values: 0+20x120}
      - {series: 'edgeswarm_store_flush_duration_seconds_bucket{instance="a",le="+Inf"}', values: 0+20x120}
      - {series: 'edgeswarm_board_undervoltage_since_boot{instance="a"}', values: 0x120}
      - {series: 'edgeswarm_board_temperature_celsius{instance="a"}', values: 79x120}
      - {series: 'edgeswarm_certificate_expiry_timestamp_seconds{instance="a",certificate="node"}', values: 1555200x120}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS[2h])', eval_time: 2h, exp_samples: []}

  - name: a node that is down is one alert, which outlasts a change of the leader
    interval: 30s
    input_series:
      - {series: 'edgeswarm_node_ready{instance="a",node="w"}', values: 1 0 0 0 0 stale}
      - {series: 'edgeswarm_node_ready{instance="b",node="w"}', values: _x4 0 0 0 1}
    alert_rule_test:
      - {alertname: EdgeswarmNodeDown, eval_time: 1m, exp_alerts: []}
      - &down
        alertname: EdgeswarmNodeDown
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, node: w}
            exp_annotations:
              summary: Node w is down.
              description: Check its power and its network. If it is gone for good, run `edgeswarm node rm w`.
      - {<<: *down, eval_time: 2m30s}
      - {alertname: EdgeswarmNodeDown, eval_time: 3m30s, exp_alerts: []}

  - name: the loss of the quorum is one alert, and not one for each board
    interval: 1m
    input_series:
      - {series: 'edgeswarm_raft_leader{instance="a"}', values: 1 0x9}
      - {series: 'edgeswarm_has_leader{instance="a"}', values: 1 0x9}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{alertname="EdgeswarmNoLeader"}', value: 1}]

  - name: each of the other faults is one alert
    interval: 1m
    input_series:
      - {series: 'up{job="edgeswarm",instance="c"}', values: 0x70}
      - {series: 'edgeswarm_raft_leader{instance="a"}', values: 1x70}
      - {series: 'edgeswarm_has_leader{instance="b"}', values: 0x70}
      - {series: 'edgeswarm_managers{instance="a",state="unreachable"}', values: 1x70}
      - {series: 'edgeswarm_service_desired_replicas{instance="a",service="web"}', values: 2x70}
      - {series: 'edgeswarm_service_running_replicas{instance="a",service="web"}', values: 1x70}
      - {series: 'edgeswarm_task_restarts_total{instance="a",service="web"}', values: 0x60 1x3 2x5}
      - {series: 'edgeswarm_task_restarts_total{instance="b",service="web"}', values: 0x62 1x3 2x3}
      - {series: 'edgeswarm_task_oom_kills_total{instance="a",service="web"}', values: 0x65 1x4}
      - {series: 'edgeswarm_disk_available_bytes{instance="a"}', values: 9x70}
      - {series: 'edgeswarm_disk_size_bytes{instance="a"}', values: 100x70}
      - {series: 'edgeswarm_volume_mirror_max_age_seconds{instance="a",volume="stale"}', values: 300x70}
      - {series: 'edgeswarm_volume_mirror_age_seconds{instance="b",volume="stale"}', values: 400x70}
      - {series: 'edgeswarm_volume_mirror_max_age_seconds{instance="a",volume="missing"}', values: 300x70}
      - {series: 'edgeswarm_volume_mirror_max_age_seconds{instance="a",volume="fine"}', values: 300x70}
      - {series: 'edgeswarm_volume_mirror_age_seconds{instance="b",volume="fine"}', values: 200x70}
      - {series: 'edgeswarm_disk_trouble{instance="a"}', values: 1x70}
      - {series: 'edgeswarm_store_flush_duration_seconds_bucket{instance="a",le="1"}', values: 0+16x70}
      - {series: 'edgeswarm_store_flush_duration_seconds_bucket{instance="a",le="2.5"}', values: 0+20x70}
      - {series: 'edgeswarm_store_flush_duration_seconds_bucket{instance="a",le="+Inf"}', values: 0+20x70}
      - {series: 'edgeswarm_board_undervoltage_since_boot{instance="a"}', values: 1x70}
      - {series: 'edgeswarm_board_temperature_celsius{instance="a"}', values: 82x70}
      - {series: 'edgeswarm_certificate_expiry_timestamp_seconds{instance="a",certificate="node"}', values: 500000x70}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="EdgeswarmManagerUnreachable"}', value: 1}
          - {labels: '{alertname="EdgeswarmReplicasMissing"}', value: 1}
          - {labels: '{alertname="EdgeswarmCrashLoop"}', value: 1}
          - {labels: '{alertname="EdgeswarmOutOfMemory"}', value: 1}
          - {labels: '{alertname="EdgeswarmScrapeFailed"}', value: 1}
          - {labels: '{alertname="EdgeswarmNodeWithoutLeader"}', value: 1}
          - {labels: '{alertname="EdgeswarmDiskAlmostFull"}', value: 1}
          - {labels: '{alertname="EdgeswarmDiskNotWritable"}', value: 1}
          - {labels: '{alertname="EdgeswarmDiskSlow"}', value: 1}
          - {labels: '{alertname="EdgeswarmUndervoltage"}', value: 1}
          - {labels: '{alertname="EdgeswarmBoardHot"}', value: 1}
          - {labels: '{alertname="EdgeswarmCertificateNotRenewed"}', value: 1}
          - {labels: '{alertname="EdgeswarmMirrorTooOld"}', value: 2}
