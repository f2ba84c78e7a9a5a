image: REGISTRY/ringkv:VERSION

# Each pod needs a machine of its own. Before you lower the number, let the last pods leave: see docs/deploying.md.
# A new release of more nodes than replicas (3) gets `sharding: consensus`, if the image's tag is 0.26 or later.
# If a pod that you add later waits to join, see `ringkv shard --check`, and then run `ringkv shard --consensus`.
nodes: 3

# The name of the Service for apps. The pods, and the Service that names them, are called after the release.
# Empty: RELEASE-client, or ringkv for the release rk. An installed release keeps its name: see docs/upgrading.md.
service: ''

storage:
  size: 20Gi
  # Empty: the default class.
  className: ''

# A node sizes its caches to fit the memory limit. A CPU limit would make it pause.
resources:
  requests: { cpu: 1, memory: 2Gi }
  limits: { memory: 2Gi }

# An existing Secret with RINGKV_REQUIREPASS, RINGKV_CLUSTER_SECRET and, if you like, RINGKV_SENTINEL_REQUIREPASS.
secret: ringkv

# Whether nodes announce names that also resolve in other namespaces. Choose this before the first start.
qualifiedNames: false

sentinel:
  enabled: true
  name: mymaster
  # Only one node reports itself as the master: see docs/failover.md. Images up to 0.19.0 need false.
  # `auto` is true for a new release, and keeps what an installed one has.
  singleMaster: auto

# Whether nodes have the port for cluster clients: see docs/clients.md. It is 7379, or `cluster-client-port` in `settings`.
# `auto` is true for a new release with shards, if the image's tag is 0.30 or later, and keeps what an installed one has.
clusterClients: auto

tls:
  # An existing Secret with tls.crt, tls.key and ca.crt, as cert-manager makes it. Empty: no TLS.
  secret: ''
  # Whether clients must show a certificate.
  authClients: false

# More settings, by their names in docs/settings.md.
settings: {}
