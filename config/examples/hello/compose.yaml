# Your own program, built on the laptop: edgeswarm stack deploy --build
# docs/guide/run/deploy.md explains it.
services:
  web:
    build: .
    ports: ["8080:8000"]
    init: true
    healthcheck:
      test: wget -q -O /dev/null http://127.0.0.1:8000/
    deploy:
      replicas: 2
      update_config: {order: start-first}
