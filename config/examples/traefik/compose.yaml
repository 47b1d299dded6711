# Traefik on each manager, at ports 80 and 443 of every board. It finds services by their labels, through the API.
# Deploy it under the name "traefik", which is part of the name of its network. Then:
#
#   curl -k -H 'Host: app.example' https://FLOATING-ADDRESS/
#
# With :ro, Traefik can change nothing and gets no secret, but it can read the variables and logs of all services.
x-edgeswarm: {defaults: swarm}
services:
  traefik:
    image: traefik:v3.7
    command:
      - --entrypoints.web.address=:80
      - --entrypoints.web.http.redirections.entrypoint.to=websecure
      - --entrypoints.websecure.address=:443
      - --entrypoints.websecure.http.tls=true # with a self-signed certificate, until you add one
      - --providers.swarm.endpoint=unix:///var/run/docker.sock
      - --providers.swarm.exposedbydefault=false
      - --providers.swarm.network=traefik_proxy
      - --providers.swarm.refreshseconds=5
    ports: ["80:80", "443:443"]
    volumes:
      - /var/run/docker.sock:/var/run/docker.sock:ro
    networks: [proxy]
    deploy:
      mode: global
      placement:
        constraints: [node.role == manager] # only managers list services

  app:
    image: busybox
    init: true
    hostname: "app-{{.Task.Slot}}"
    command: sh -c 'hostname >/tmp/index.html && exec httpd -f -h /tmp'
    healthcheck:
      test: wget -q -O /dev/null http://127.0.0.1/
      start_period: 30s
      start_interval: 1s
    networks: [proxy]
    deploy:
      replicas: 2
      update_config:
        order: start-first
      labels:
        - traefik.enable=true
        - traefik.http.routers.app.rule=Host(`app.example`)
        - traefik.http.routers.app.entrypoints=websecure
        - traefik.http.services.app.loadbalancer.server.port=80
        # Use the service's virtual IP. Otherwise, Traefik sends requests to a stopped task until
        # its next refresh.
        - traefik.swarm.lbswarm=true

networks:
  proxy:
    attachable: true
