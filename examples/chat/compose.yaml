# The web app, two workers, Temporal and one PostgreSQL. docs/guides/production.md has the commands.
name: shop

x-app: &app
  build: .
  init: true
  restart: unless-stopped
  depends_on:
    temporal-namespace: { condition: service_completed_successfully }

# The web app and the workers must agree on these settings. One without a value comes from .env, if it is set there.
x-shared: &shared
  TEMPORAL_ADDRESS: temporal:7233
  TEMPORAL_NAMESPACE: ${TEMPORAL_NAMESPACE:-default}
  CADRE_ENCRYPTION_KEYS:
  CADRE_LEDGER:
  CADRE_STREAMS:
  LOG_LEVEL:
  LOG_FORMAT:
  OTEL_EXPORTER_OTLP_ENDPOINT:
  OTEL_EXPORTER_OTLP_HEADERS:
  OTEL_EXPORTER_OTLP_PROTOCOL:

# Other variables that both need, such as your app's own secrets. Those of `x-shared` have no effect in this file.
x-app-file: &app-file { path: .env.app, required: false }

services:
  web:
    <<: *app
    command: [node_modules/.bin/next, start]
    env_file: [*app-file]
    environment:
      <<: *shared
      CADRE_ARTIFACTS: postgres://web:${POSTGRES_WEB_PASSWORD:-${POSTGRES_PASSWORD}}@postgres:5432/shop
    # Only this machine can connect, because the example's sign-in has no passwords.
    ports: ['127.0.0.1:3000:3000']

  worker:
    <<: *app
    # Running calls have 120 s to finish when a worker stops.
    command: [node_modules/.bin/cadre, worker, --grace, '120']
    deploy: { replicas: 2 }
    # Longer than --grace, so that Docker does not kill a worker that is still closing.
    stop_grace_period: 130s
    # Only workers get the key of the model's provider.
    env_file: [.env, *app-file]
    environment:
      <<: *shared
      CADRE_ARTIFACTS: postgres://worker:${POSTGRES_WORKER_PASSWORD:-${POSTGRES_PASSWORD}}@postgres:5432/shop
      # .env also has the passwords of the other roles.
      POSTGRES_PASSWORD: ''
      POSTGRES_WEB_PASSWORD: ''
      POSTGRES_TEMPORAL_PASSWORD: ''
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

  # Gives each service its role and its databases, and exits. Unlike an init script, it also runs on an existing volume.
  postgres-roles:
    image: postgres:18
    depends_on:
      postgres: { condition: service_healthy }
    environment:
      PGHOST: postgres
      PGPORT: 5432
      PGUSER: shop
      PGPASSWORD: ${POSTGRES_PASSWORD}
      # The superuser must not call a function that a service has defined.
      PGOPTIONS: -c search_path=pg_catalog
      WEB_PASSWORD: ${POSTGRES_WEB_PASSWORD:-${POSTGRES_PASSWORD}}
      WORKER_PASSWORD: ${POSTGRES_WORKER_PASSWORD:-${POSTGRES_PASSWORD}}
      TEMPORAL_PASSWORD: ${POSTGRES_TEMPORAL_PASSWORD:-${POSTGRES_PASSWORD}}
    command:
      - sh
      - -ec
      - |
        run() { psql --no-psqlrc --quiet --set ON_ERROR_STOP=1 "$$@"; }
        run --set web="$$WEB_PASSWORD" --set worker="$$WORKER_PASSWORD" --set temporal="$$TEMPORAL_PASSWORD" shop <<'END'
          SELECT 'CREATE ROLE ' || name FROM unnest('{app,web,worker,temporal}'::text[]) AS name
            WHERE to_regrole(name) IS NULL \gexec
          SELECT 'CREATE DATABASE ' || name FROM unnest('{temporal,visibility}'::text[]) AS name
            WHERE name NOT IN (SELECT datname FROM pg_database) \gexec
          ALTER ROLE web LOGIN PASSWORD :'web';
          ALTER ROLE worker LOGIN PASSWORD :'worker';
          ALTER ROLE temporal LOGIN PASSWORD :'temporal';
          -- The web app and the workers share their tables, so both act as the owner `app`.
          GRANT app TO web, worker;
          ALTER ROLE web SET role = app;
          ALTER ROLE worker SET role = app;
          REVOKE ALL ON DATABASE temporal, visibility FROM PUBLIC;
        END
        # REASSIGN OWNED refuses the first superuser, so this hands over its objects one by one.
        for pair in shop:app temporal:temporal visibility:temporal; do
          run --set owner="$${pair#*:}" "$${pair%:*}" <<'END'
          ALTER DATABASE :"DBNAME" OWNER TO :"owner";
          SELECT format('ALTER %s %s OWNER TO %I', replace(type, 'composite ', ''), identity, :'owner')
          FROM (
            SELECT tableoid, oid, nspowner FROM pg_namespace
            UNION ALL SELECT tableoid, oid, relowner FROM pg_class WHERE relkind IN ('r', 'p', 'v', 'm', 'S', 'c')
            UNION ALL SELECT tableoid, oid, proowner FROM pg_proc WHERE prokind IN ('f', 'p')
            UNION ALL SELECT tableoid, oid, typowner FROM pg_type WHERE typtype IN ('e', 'd')
          ) AS objects (catalog, id, owner), pg_identify_object(catalog, id, 0)
          WHERE owner = 'shop'::regrole AND coalesce(schema, name) !~ '^(pg_|information_schema)'
            -- Parts of extensions stay, and the sequence of a column follows its table.
            AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = catalog AND objid = id
              AND (deptype = 'e' OR type = 'sequence' AND deptype IN ('a', 'i'))) \gexec
        END
        done

  # Creates or upgrades the tables in Temporal's two databases, and exits.
  temporal-schema:
    image: temporalio/admin-tools:1.31.0
    depends_on:
      postgres-roles: { condition: service_completed_successfully }
    environment:
      SQL_PLUGIN: postgres12
      SQL_HOST: postgres
      SQL_PORT: 5432
      SQL_USER: temporal
      SQL_PASSWORD: ${POSTGRES_TEMPORAL_PASSWORD:-${POSTGRES_PASSWORD}}
    command:
      - sh
      - -ec
      - |
        for name in temporal visibility; do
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
      POSTGRES_USER: temporal
      POSTGRES_PWD: ${POSTGRES_TEMPORAL_PASSWORD:-${POSTGRES_PASSWORD}}
      DBNAME: temporal
      VISIBILITY_DBNAME: visibility
      # Only the first start uses this number. On an existing volume, Temporal logs a warning and keeps its own.
      NUM_HISTORY_SHARDS: 512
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
      TEMPORAL_NAMESPACE: ${TEMPORAL_NAMESPACE:-default}
    command:
      - sh
      - -ec
      - |
        retry() { for try in $$(seq 60); do "$$@" && return; sleep 2; done; return 1; }
        create_namespace() {
          temporal operator namespace describe --namespace "$$TEMPORAL_NAMESPACE" ||
            temporal operator namespace create --namespace "$$TEMPORAL_NAMESPACE" --retention 720h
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
