# HTTPS without the internet: Caddy on every board, with certificates from your own root.
# docs/guide/run/https.md shows how to make the two secrets.
x-edgeswarm: {defaults: swarm}
services:
  caddy:
    image: caddy:2
    command: caddy run --config /etc/caddy/Caddyfile
    environment:
      SITE: ${SITE:?set SITE to the floating address, or to a name for it}
    ports: ["443:443"]
    # It has no volume: with one, it would be tied to a board, and die with it.
    volumes: ["./Caddyfile:/etc/caddy/Caddyfile:ro"]
    secrets: [root.crt, root.key]
    healthcheck:
      test: wget -q -O /dev/null http://127.0.0.1:2019/config/
    deploy:
      mode: global
      update_config: {order: start-first}

  web:
    image: busybox
    init: true
    command: sh -c 'echo hello >/tmp/index.html && exec httpd -f -p 8000 -h /tmp'
    healthcheck:
      test: wget -q -O /dev/null http://127.0.0.1:8000/
    deploy:
      replicas: 2
      update_config: {order: start-first}

secrets:
  root.crt: {external: true}
  root.key: {external: true}
