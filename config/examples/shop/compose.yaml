# A web server at port 8080 of every node, a database and a cache. Before the first deploy:
#   head -c 18 /dev/urandom | base64 | edgeswarm secret create db_password -
#   edgeswarm node update --label-add storage=true NODE
x-edgeswarm: {defaults: swarm}
x-check: &check
  interval: 10s
  start_period: 2m
  start_interval: 1s

services:
  web:
    image: nginx:alpine
    ports: ["${SHOP_PORT:-8080}:80"]
    networks: [back]
    configs:
      - {source: nginx, target: /etc/nginx/nginx.conf}
    healthcheck:
      <<: *check
      test: wget -q -O /dev/null http://127.0.0.1/
    deploy:
      replicas: 3
      update_config: {order: start-first, failure_action: rollback}
      resources:
        reservations: {memory: 16M}
        limits: {memory: 64M}

  db:
    image: postgres:15-alpine
    environment:
      POSTGRES_PASSWORD_FILE: /run/secrets/db_password
    secrets: [db_password]
    volumes: ["db:/var/lib/postgresql/data"]
    networks: [back]
    healthcheck:
      <<: *check
      test: [CMD, pg_isready, -h, 127.0.0.1, -U, postgres]
    deploy:
      placement:
        constraints: [node.labels.storage == true] # a volume stays on its node

  cache:
    image: redis:7-alpine
    command: redis-server --save "" --maxmemory 32mb --protected-mode no
    networks: [back]
    healthcheck:
      <<: *check
      test: [CMD, redis-cli, ping]

networks:
  back:
    internal: true
volumes:
  db:
secrets:
  db_password:
    external: true
configs:
  nginx:
    file: ./nginx.conf
