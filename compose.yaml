# Three nodes on this machine, reachable on 127.0.0.1:7001 to 7003, and in a browser on http://127.0.0.1:8001 to 8003:
#   (umask 077; set -C; printf 'RINGKV_REQUIREPASS=%s\nRINGKV_CLUSTER_SECRET=%s\n' $(openssl rand -hex 16) $(openssl rand -hex 32) > .env)
#   docker compose up --build
# The first line is needed once. Every compose command reads .env, which has the password for clients.
x-node: &node
  build: .
  # A node that has left the cluster, or was taken out of it, starts again each minute and ends again: remove its container.
  restart: unless-stopped
  stop_grace_period: 30s
  # Asked without starting Node.js each time.
  healthcheck:
    test:
      - CMD
      - bash
      - -c
      - exec 3<>/dev/tcp/127.0.0.1/8080 && printf 'GET /ready HTTP/1.0\r\n\r\n' >&3 && grep -q ' 200 ' <&3
    interval: 10s

x-settings: &settings
  RINGKV_SEEDS: node1:16379,node2:16379,node3:16379
  RINGKV_CLUSTER_SECRET: ${RINGKV_CLUSTER_SECRET:?put a long random text into .env, as the top of compose.yaml shows}
  # For apps in this network: the Sentinels are node1:26379 to node3:26379.
  RINGKV_SENTINEL_PORT: 26379
  RINGKV_SENTINEL_NAME: mymaster
  RINGKV_SINGLE_MASTER: "yes"
  RINGKV_HTTP_PORT: 8080
  RINGKV_HTTP_HOST: 0.0.0.0
  RINGKV_REQUIREPASS: ${RINGKV_REQUIREPASS:?put the password for clients into .env, as the top of compose.yaml shows}

services:
  node1:
    <<: *node
    hostname: node1
    environment:
      <<: *settings
      RINGKV_ANNOUNCE_HOST: node1
      RINGKV_RACK: rack1
    ports: ["127.0.0.1:7001:6379", "127.0.0.1:8001:8080"]
    volumes: ["node1:/data"]
  node2:
    <<: *node
    hostname: node2
    environment:
      <<: *settings
      RINGKV_ANNOUNCE_HOST: node2
      RINGKV_RACK: rack2
    ports: ["127.0.0.1:7002:6379", "127.0.0.1:8002:8080"]
    volumes: ["node2:/data"]
  node3:
    <<: *node
    hostname: node3
    environment:
      <<: *settings
      RINGKV_ANNOUNCE_HOST: node3
      RINGKV_RACK: rack3
    ports: ["127.0.0.1:7003:6379", "127.0.0.1:8003:8080"]
    volumes: ["node3:/data"]

volumes:
  node1:
  node2:
  node3:
