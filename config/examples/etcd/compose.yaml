# Three members of etcd, each on its own board and with its own volume. Any one board can die, and no write is lost.
# It needs three boards. It has no TLS and no password, so it publishes no port: other services join its network.
services:
  member:
    image: quay.io/coreos/etcd:v3.5.21
    command: etcd
    restart: unless-stopped
    # The members find each other by these names, also before their health checks pass.
    hostname: "etcd-{{.Task.Slot}}"
    environment:
      ETCD_NAME: "etcd-{{.Task.Slot}}"
      ETCD_DATA_DIR: /data/etcd
      ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
      ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
      ETCD_ADVERTISE_CLIENT_URLS: "http://etcd-{{.Task.Slot}}:2379"
      ETCD_INITIAL_ADVERTISE_PEER_URLS: "http://etcd-{{.Task.Slot}}:2380"
      ETCD_INITIAL_CLUSTER: etcd-1=http://etcd-1:2380,etcd-2=http://etcd-2:2380,etcd-3=http://etcd-3:2380
    volumes: ["data:/data"]
    # This check needs a quorum.
    healthcheck: {test: [CMD, etcdctl, endpoint, health], interval: 5s, timeout: 8s, retries: 5, start_period: 1m}
    deploy:
      replicas: 3
      placement: {max_replicas_per_node: 1}
      # A release replaces one member at a time, and watches the first for this long. A bad one leaves the other two.
      update_config: {parallelism: 1, monitor: 10s}

volumes:
  # Give these no mirror and no failover: a member must never go back in time.
  data: {name: "etcd-{{.Task.Slot}}"}
