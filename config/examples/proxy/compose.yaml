# HAProxy at port 80 of every node. A host port lets it see the addresses of clients.
x-edgeswarm: {defaults: swarm}
services:
  edge:
    image: haproxy:lts-alpine
    ports:
      - {published: 80, target: 8000, mode: host}
    configs:
      - {source: haproxy, target: /usr/local/etc/haproxy/haproxy.cfg}
    deploy:
      mode: global

  app:
    image: busybox
    init: true
    hostname: "app-{{.Task.Slot}}"
    command: sh -c 'hostname >/tmp/index.html && exec httpd -f -h /tmp'
    deploy:
      replicas: 2
      endpoint_mode: dnsrr # the proxy chooses the task

configs:
  haproxy:
    file: ./haproxy.cfg
