# Dumps the database of the stack `shop` into a volume. To run it again:
#   edgeswarm service update --force backup_dump
x-edgeswarm: {defaults: swarm}
services:
  dump:
    image: postgres:15-alpine
    entrypoint: [sh, -ec]
    command:
      - |
        export PGPASSWORD=$$(cat /run/secrets/db_password)
        pg_dump -h db -U postgres -f /dumps/unfinished
        mv /dumps/unfinished /dumps/$$(date +%F).sql
    secrets: [db_password]
    volumes: ["dumps:/dumps"]
    networks: [shop_back]
    deploy:
      mode: replicated-job
      restart_policy: {condition: on-failure, max_attempts: 3}
      placement:
        constraints: [node.labels.storage == true]

networks:
  shop_back:
    external: true
volumes:
  dumps:
secrets:
  db_password:
    external: true
