# One image for a node alone and for a member of a cluster: every setting is a RINGKV_ variable.
#   docker build -t ringkv .
# A member of a cluster needs RINGKV_ANNOUNCE_HOST, the name or address by which the others reach it (compose.yaml shows one).
#   docker run -p 6379:6379 -e RINGKV_REQUIREPASS=... -v ringkv-data:/data ringkv

# Not slim: RocksDB is compiled here.
FROM node:26-bookworm AS build
WORKDIR /app
COPY package.json package-lock.json .npmrc ./
COPY build/rocksdb.js build/
COPY build/no-compiler build/no-compiler
RUN npm ci --ignore-scripts --no-audit --no-fund && npm run build:rocksdb
COPY tsconfig.json ./
COPY build build
COPY server server
COPY cluster cluster
COPY storage storage
RUN npm run prepare && npm prune --omit=dev --no-audit --no-fund

FROM node:26-bookworm-slim
# For the probes and scripts that call redis-cli.
RUN apt-get update && apt-get install -y --no-install-recommends redis-tools && rm -rf /var/lib/apt/lists/*
# Without the MALLOC variables, glibc keeps the freed buffers of long values: see docs/deploying.md.
ENV NODE_ENV=production \
    MALLOC_MMAP_THRESHOLD_=262144 \
    MALLOC_TRIM_THRESHOLD_=4194304 \
    MALLOC_ARENA_MAX=2 \
    RINGKV_HOST=0.0.0.0 \
    RINGKV_PORT=6379 \
    RINGKV_BUS_PORT=16379 \
    RINGKV_DIR=/data
WORKDIR /app
COPY LICENSE NOTICES.md docker-entrypoint.sh ./
COPY --from=build /app/package.json ./
COPY --from=build /app/node_modules node_modules
COPY --from=build /app/dist dist
# /data belongs to the user the node runs as, also when a named volume is mounted there.
RUN mkdir /data && chown node:node /data
RUN chmod 755 dist/server/main.js docker-entrypoint.sh && \
    ln -s /app/dist/server/main.js /usr/local/bin/ringkv && \
    ln -s /usr/bin/redis-cli /usr/local/bin/valkey-cli && \
    for name in docker-entrypoint.sh redis-server valkey-server; do ln -sf /app/docker-entrypoint.sh /usr/local/bin/$name; done
# By its number: Kubernetes cannot tell from a name that it is not root.
USER 1000:1000
VOLUME /data
EXPOSE 6379 16379 26379
HEALTHCHECK --interval=10s --timeout=3s --start-period=20s CMD ["ringkv", "health"]
# node handles SIGTERM itself: connections are drained and the store is closed.
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["server"]
