# Alerts for the metrics of edgeswarm (docs/guide/reference/metrics.md). Only the leader reports on the cluster as a whole. `max by`
# drops its address from such alerts, so that they do not begin anew with each leader.
groups:
  - name: cluster
    rules:
      - alert: EdgeswarmNoLeader
        expr: absent(edgeswarm_raft_leader == 1)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No board that Prometheus reaches is the leader, so nothing is known about nodes and services.
          description: Bring back a majority of the managers, and check that all of them are in boards.yml.
      - alert: EdgeswarmNodeDown
        expr: max by (node) (edgeswarm_node_ready) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Node {{ $labels.node }} is down.
          description: Check its power and its network. If it is gone for good, run `edgeswarm node rm {{ $labels.node }}`.
      - alert: EdgeswarmManagerUnreachable
        expr: max(edgeswarm_managers{state="unreachable"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The leader does not reach {{ $value }} of the managers.
          description: The cluster needs a majority of them. See `edgeswarm node ls`.
      - alert: EdgeswarmReplicasMissing
        expr: max by (service) (edgeswarm_service_desired_replicas - edgeswarm_service_running_replicas) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Service {{ $labels.service }} lacks {{ $value }} of its replicas.
          description: See `edgeswarm service ps {{ $labels.service }}`.
      # The delay between restarts grows to two minutes, so a crash loop stays above this.
      - alert: EdgeswarmCrashLoop
        expr: sum by (service) (increase(edgeswarm_task_restarts_total[15m])) >= 3
        labels: {severity: warning}
        annotations:
          summary: Tasks of service {{ $labels.service }} fail again and again.
          description: See `edgeswarm service logs {{ $labels.service }}`.
      - alert: EdgeswarmOutOfMemory
        expr: sum by (service) (increase(edgeswarm_task_oom_kills_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: A task of service {{ $labels.service }} ran out of memory.
          description: Compare edgeswarm_task_memory_bytes with its limit, and with the memory of its node.

  - name: boards
    rules:
      - alert: EdgeswarmScrapeFailed
        expr: up{job="edgeswarm"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Prometheus gets no metrics from {{ $labels.instance }}.
          description: If the board is up, check its metrics-addr, its firewall, and the warnings of `edgeswarm info`.
      - alert: EdgeswarmNodeWithoutLeader
        expr: edgeswarm_has_leader == 0 and on () edgeswarm_raft_leader == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: The cluster has a leader, but {{ $labels.instance }} knows none.
          description: It is cut off, locked, or in no cluster. Run `edgeswarm info` there.
      - alert: EdgeswarmDiskAlmostFull
        expr: edgeswarm_disk_available_bytes / edgeswarm_disk_size_bytes < 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The data disk of {{ $labels.instance }} has {{ $value | humanizePercentage }} free.
          description: Remove images or volumes that are no longer needed.
      - alert: EdgeswarmMirrorTooOld
        expr: >
          min by (volume) (edgeswarm_volume_mirror_max_age_seconds) unless
          min by (volume) (edgeswarm_volume_mirror_age_seconds) <= min by (volume) (edgeswarm_volume_mirror_max_age_seconds)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The mirror of volume {{ $labels.volume }} is missing or too old.
          description: Run `edgeswarm status` for the reason.
      - alert: EdgeswarmDiskNotWritable
        expr: edgeswarm_disk_trouble == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The data disk of {{ $labels.instance }} accepts no writes.
          description: Run `edgeswarm info` there for the reason.
      - alert: EdgeswarmDiskSlow
        expr: histogram_quantile(0.9, rate(edgeswarm_store_flush_duration_seconds_bucket[30m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: One in ten flushes on {{ $labels.instance }} takes more than a second.
          description: The card is overloaded, or about to fail.
      - alert: EdgeswarmUndervoltage
        expr: edgeswarm_board_undervoltage_since_boot == 1
        labels: {severity: warning}
        annotations:
          summary: The voltage of {{ $labels.instance }} has been too low since its boot.
          description: Use a better power supply or cable.
      - alert: EdgeswarmBoardHot
        expr: edgeswarm_board_temperature_celsius >= 80
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The processor of {{ $labels.instance }} has {{ $value }} °C.
          description: A Raspberry Pi slows down at this temperature. Cool it.
      # With the default validity of 90 days, a node renews its certificate at least 18 days before the end.
      - alert: EdgeswarmCertificateNotRenewed
        expr: edgeswarm_certificate_expiry_timestamp_seconds{certificate="node"} - time() < 7 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The renewal of the certificate of {{ $labels.instance }} is overdue.
          description: The node keeps working. Check its clock, and that of the leader.
