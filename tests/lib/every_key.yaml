version: "3.13"
x-edgeswarm: {defaults: swarm}
x-steps: &steps {parallelism: 2, delay: 1s, monitor: 1m30s, max_failure_ratio: 0.5, order: start-first}
services:
  full:
    image: busybox:${TAG:-latest}
    entrypoint: [sh, -c]
    command: '"echo $$HOME" ''a b'' c'
    hostname: "{{.Task.Slot}}"
    user: "1:2"
    working_dir: /tmp
    tty: true
    stdin_open: true
    init: true
    read_only: true
    stop_grace_period: 1s
    stop_signal: SIGINT
    cap_add: [SYS_TIME, net_admin]
    cap_drop: [MKNOD]
    env_file: variables
    environment: {Z: 1, A: "", HOME: ~, NOT_SET: ~}
    labels: [a=b, c]
    sysctls: {net.core.somaxconn: 99}
    ulimits: {nproc: 100, nofile: {soft: 10, hard: 20}}
    extra_hosts: ["b:10.0.0.2", "a:10.0.0.1"]
    dns: 10.0.0.53
    dns_search: [example.org]
    logging: {driver: json-file, options: {max-size: 1m}}
    healthcheck: {test: [CMD, "true"], interval: 1s, timeout: 2s, retries: 3, start_period: 4s, start_interval: 5s}
    ports: ["8001-8002:81-82", "53:53/udp", 99, {target: 80, published: 80, mode: host}]
    networks: {front: {aliases: [www]}, back: ~}
    secrets: [key, {source: another, target: other, uid: "1", gid: "2", mode: 0440}]
    configs: [site]
    volumes:
      - data:/data
      - ./here:/here:ro
      - /var/log/:/log
      - /anonymous
      - {type: volume, source: memory, target: /memory, volume: {nocopy: true}}
      - {type: tmpfs, target: /scratch, tmpfs: {size: 4096}}
    deploy:
      replicas: 2
      labels: {tier: web}
      placement: {constraints: [node.role == worker], preferences: [{spread: node.labels.rack}], max_replicas_per_node: 1}
      resources:
        limits: {cpus: "0.5", memory: 64M, pids: 10}
        reservations: {cpus: "0.1", memory: 16m, generic_resources: [{discrete_resource_spec: {kind: gpu, value: 1}}]}
      restart_policy: {condition: on-failure, delay: 1s, max_attempts: 2, window: 3s}
      update_config: {<<: *steps, failure_action: rollback}
      rollback_config: *steps
  small:
    image: busybox
    init: true
    command: sleep 1d
    restart: on-failure:3
    healthcheck: {disable: true}
    deploy: {mode: global, endpoint_mode: dnsrr, update_config: {delay: 1s}}
networks:
  front: {name: "", attachable: true, ipam: {config: [{subnet: 10.77.0.0/24}]}}
  back: {name: inner, internal: true, labels: {a: b}}
volumes:
  data:
  memory: {driver: local, driver_opts: {type: tmpfs, device: tmpfs}, labels: [a=b]}
secrets:
  key: {file: ./variables}
  another: {file: ./variables, name: named}
configs:
  site: {file: ./variables, template_driver: golang}
