# The web app, two workers, Temporal and one PostgreSQL. docs/guides/production.md has the commands.
name: shop

x-app: &app
  build: .
  init: true
  restart: unless-stopped
  depends_on:
    temporal-namespace: { condition: service_completed_successfully }

x-addresses: &addresses
  TEMPORAL_ADDRESS: temporal:7233
  CADRE_ARTIFACTS: postgres://shop:${POSTGRES_PASSWORD}@postgres:5432/shop

services:
  web:
    <<: *app
    command: [node_modules/.bin/next, start]
    environment: *addresses
    # Only this machine can connect, because the example's sign-in has no passwords.
    ports: ['127.0.0.1:3000:3000']

  worker:
    <<: *app
    command: [node_modules/.bin/cadre, worker]
    deploy: { replicas: 2 }
    # Longer than the 10 s that a worker gives its agents.
    stop_grace_period: 30s
    # Only workers get the key of the model's provider.
    env_file: .env
    environment:
      <<: *addresses
      CADRE_MODEL: ${CADRE_MODEL:?Set it in .env, with the key of its provider}
      # These files replace a payment service and a carrier. Cadre itself needs no volume.
      REFUNDS_FILE: logs/refunds.log
      BOOKINGS_FILE: logs/bookings.log
    volumes: ['logs:/app/logs']

  postgres:
    image: postgres:18
    restart: unless-stopped
    environment:
      POSTGRES_USER: shop
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?Set it in .env, with only letters and digits}
      POSTGRES_DB: shop
    volumes: ['postgres:/var/lib/postgresql']
    healthcheck:
      test: [CMD, pg_isready, --host, 127.0.0.1, --username, shop]
      interval: 2s
      retries: 60

  # Creates or upgrades Temporal's two databases, and exits.
  temporal-schema:
    image: temporalio/admin-tools:1.31.0
    depends_on:
      postgres: { condition: service_healthy }
    environment:
      SQL_PLUGIN: postgres12
      SQL_HOST: postgres
      SQL_PORT: 5432
      SQL_USER: shop
      SQL_PASSWORD: ${POSTGRES_PASSWORD}
    command:
      - sh
      - -ec
      - |
        for name in temporal visibility; do
          temporal-sql-tool --database $$name create-database
          temporal-sql-tool --database $$name setup-schema --version 0.0
          temporal-sql-tool --database $$name update-schema --schema-name postgresql/v12/$$name
        done

  # This server has no authentication, so do not publish its port.
  temporal:
    image: temporalio/server:1.31.0
    restart: unless-stopped
    depends_on:
      temporal-schema: { condition: service_completed_successfully }
    environment:
      DB: postgres12
      POSTGRES_SEEDS: postgres
      DB_PORT: 5432
      POSTGRES_USER: shop
      POSTGRES_PWD: ${POSTGRES_PASSWORD}
      DBNAME: temporal
      VISIBILITY_DBNAME: visibility
      # Each of Temporal's services has its own pools, and PostgreSQL allows 100 connections.
      SQL_MAX_CONNS: 10
      SQL_VIS_MAX_CONNS: 4
      BIND_ON_IP: 0.0.0.0
      DYNAMIC_CONFIG_FILE_PATH: /etc/temporal/settings.yaml
      LOG_LEVEL: warn
    configs:
      - { source: temporal, target: /etc/temporal/settings.yaml }

  # Creates the namespace and Cadre's search attribute, waits until both are usable, and exits.
  temporal-namespace:
    image: temporalio/admin-tools:1.31.0
    depends_on: [temporal]
    environment:
      TEMPORAL_ADDRESS: temporal:7233
    command:
      - sh
      - -ec
      - |
        retry() { for try in $$(seq 60); do "$$@" && return; sleep 2; done; return 1; }
        create_namespace() {
          temporal operator namespace describe --namespace default ||
            temporal operator namespace create --namespace default --retention 720h
        }
        retry create_namespace
        retry temporal operator search-attribute create --name CadreNeedsAttention --type Keyword
        retry temporal workflow count --query 'CadreNeedsAttention = "no"'

configs:
  # docs/reference/operations.md explains these settings.
  temporal:
    content: |
      history.transferProcessorMaxPollRPS: [{ value: 5000 }]
      history.transferProcessorMaxPollHostRPS: [{ value: 5000 }]
      history.timerProcessorMaxPollRPS: [{ value: 5000 }]
      history.timerProcessorMaxPollHostRPS: [{ value: 5000 }]
      history.visibilityProcessorMaxPollRPS: [{ value: 5000 }]
      history.visibilityProcessorMaxPollHostRPS: [{ value: 5000 }]
      history.timerProcessorMaxTimeShift: [{ value: 1ms }]
      system.enableActivityEagerExecution: [{ value: true }]
      matching.numTaskqueueReadPartitions: [{ value: 1 }]
      matching.numTaskqueueWritePartitions: [{ value: 1 }]
      matching.enableFairness: [{ value: true }]
      frontend.namespaceRPS.visibility: [{ value: 100 }]

volumes:
  postgres:
  logs:
