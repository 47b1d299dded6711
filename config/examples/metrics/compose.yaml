# Prometheus at port 9090 collects the metrics of all boards, and shows alerts. Before the first deploy, list the boards in
# boards.yml, and choose the one that stores the data:
#   edgeswarm node update --label-add storage=true NODE
x-edgeswarm: {defaults: swarm}
services:
  prometheus:
    image: prom/prometheus
    command:
      - --config.file=/etc/prometheus/prometheus.yml
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.size=500MB
    ports: ["9090:9090"]
    volumes: ["data:/prometheus"]
    configs:
      - {source: prometheus, target: /etc/prometheus/prometheus.yml}
      - {source: alerts, target: /etc/prometheus/alerts.yml}
      - {source: boards, target: /etc/prometheus/boards.yml}
    deploy:
      placement:
        constraints: [node.labels.storage == true]

  exporter:
    image: prom/node-exporter
    hostname: "{{.Node.Hostname}}"
    command: [--path.procfs=/host/proc, --path.sysfs=/host/sys]
    volumes: ["/proc:/host/proc:ro", "/sys:/host/sys:ro"]
    read_only: true
    cap_drop: [ALL]
    deploy:
      mode: global

volumes:
  data:
configs:
  prometheus:
    file: ./prometheus.yml
  alerts:
    file: ./alerts.yml
  boards:
    file: ./boards.yml
