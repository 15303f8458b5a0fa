# One image for the web app and the workers. It needs a packed Cadre in this folder: npm pack ../..
FROM node:26-slim
# The worker needs the system's certificates for TLS. Slim images have none.
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates && rm -rf /var/lib/apt/lists/*
WORKDIR /app
RUN chown node:node /app
USER node
ENV NEXT_TELEMETRY_DISABLED=1
COPY --chown=node:node package.json package-lock.json cadre-*.tgz ./
RUN npm ci --ignore-scripts && npm install --no-save --ignore-scripts ./cadre-*.tgz && node_modules/.bin/cadre build --prune && npm cache clean --force
COPY --chown=node:node . .
RUN node_modules/.bin/next build && node_modules/.bin/cadre build && mkdir -p logs
# A smaller young generation saves memory.
ENV NODE_OPTIONS=--max-semi-space-size=16
CMD ["node_modules/.bin/cadre", "worker"]
