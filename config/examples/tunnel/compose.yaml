# Holds a way to the sshd of one board open on your own server (docs/guide/sites/fleet.md). It needs BOARD, SERVER (as
# USER@HOST) and a PORT that no other site has, and two files beside this one: `key`, and `known_hosts` with the server's key.
services:
  ssh:
    image: tunnel:1
    build: .
    command:
      - ssh
      - -N
      - -i/run/secrets/key
      - -oUserKnownHostsFile=/known_hosts
      - -oBatchMode=yes
      # It connects again if the link is dead, or if the server still holds the port for the last connection.
      - -oServerAliveInterval=60
      - -oExitOnForwardFailure=yes
      - -R127.0.0.1:${PORT:?set it to the port of this site}:board:22
      - ${SERVER:?set it to USER@HOST}
    # An outage of the uplink must not look like a crash loop, which would fail a release.
    entrypoint: [sh, -c, 'while :; do "$$@"; sleep 10; done', loop]
    init: true
    restart: unless-stopped
    extra_hosts: ["board:host-gateway"]
    secrets: [{source: key, mode: 0o400}]
    configs: [{source: known_hosts, target: /known_hosts}]
    deploy:
      placement:
        constraints: ["node.hostname == ${BOARD:?set it to a manager}"]

secrets:
  key: {file: key}
configs:
  known_hosts: {file: known_hosts}
