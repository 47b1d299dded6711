services:
  page:
    image: busybox
    init: true
    command: httpd -f -p 8000 -h /www
    configs: [{source: index, target: /www/index.html}]
    ports: ["8081:8000"]
    deploy: {replicas: 5}
configs:
  index: {content: The shop is open}
