global:
  scrape_interval: 10s
  evaluation_interval: 10s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: edgeswarm
    file_sd_configs:
      - files: [boards.yml]
  - job_name: boards
    dns_sd_configs:
      - {names: [tasks.exporter], type: A, port: 9100, refresh_interval: 10s}
