# A program with a database and a migration. docs/guide/run/deploy.md explains it.
#   echo DB_PASSWORD=$(openssl rand -hex 16) >.env && edgeswarm stack deploy --build
name: notes
services:
  web:
    build: .
    ports: ["8080:8000"]
    deploy: {update_config: {order: start-first}}  # the old task serves until the new one is healthy
    secrets: [password]
    depends_on:
      migrate: {condition: service_completed_successfully}
    healthcheck:
      test: [CMD, python3, -c, "import urllib.request as r; r.urlopen('http://127.0.0.1:8000/')"]
      interval: 5s
  migrate:
    build: .
    command: dbmate --no-dump-schema migrate
    secrets: [password]
    depends_on:
      db: {condition: service_healthy}
  db:
    image: postgres:15-alpine
    environment: {POSTGRES_PASSWORD_FILE: /run/secrets/password}
    secrets: [password]
    volumes: ["data:/var/lib/postgresql/data"]
    healthcheck:
      test: pg_isready -h 127.0.0.1 -U postgres
      start_period: 2m
secrets:
  password: {environment: DB_PASSWORD}
volumes:
  data:
