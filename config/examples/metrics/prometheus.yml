scrape_configs:
  - job_name: boards
    scrape_interval: 10s
    dns_sd_configs:
      - {names: [tasks.exporter], type: A, port: 9100, refresh_interval: 10s}
