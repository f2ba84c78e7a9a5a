---
# Source: ringkv/templates/cluster.yaml
# Refuses to evict a pod, for an upgrade or a drain, while another pod is not ready.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: rk }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: ringkv } }
---
# Source: ringkv/templates/cluster.yaml
# The address for apps, redis://:password@ringkv:6379. It leads to the nodes that are ready.
apiVersion: v1
kind: Service
metadata: { name: ringkv }
spec:
  selector: { app: ringkv }
  ports: [{ name: redis, port: 6379 }, { name: sentinel, port: 26379 }]
---
# Source: ringkv/templates/cluster.yaml
# Stable names for the nodes, which must find each other before they are ready.
apiVersion: v1
kind: Service
metadata: { name: rk }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: ringkv }
  ports: [{ name: redis, port: 6379 }, { name: bus, port: 16379 }, { name: sentinel, port: 26379 }]
---
# Source: ringkv/templates/cluster.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: rk, annotations: { ringkv/nodes: "3" } }
spec:
  serviceName: rk
  replicas: 3
  # Start all pods at once, because none is ready until they have met.
  podManagementPolicy: Parallel
  # With Parallel, a rolling update may stop a pod while another is down. Evict the pods instead.
  updateStrategy: { type: OnDelete, rollingUpdate: null }
  selector: { matchLabels: { app: ringkv } }
  template:
    metadata: { labels: { app: ringkv } }
    spec:
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext: { runAsNonRoot: true, fsGroup: 1000, seccompProfile: { type: RuntimeDefault } }
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - { topologyKey: kubernetes.io/hostname, labelSelector: { matchLabels: { app: ringkv } } }
      containers:
        - name: ringkv
          image: REGISTRY/ringkv:VERSION
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          # The node sizes its caches to fit this memory. A CPU limit would make it pause.
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 1
              memory: 2Gi
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: RINGKV_ANNOUNCE_HOST, value: $(POD).rk }
            - { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            # Where apps reconnect before a pod stops. Remove it if some apps run outside the Kubernetes cluster.
            - { name: RINGKV_MOVING_ENDPOINT, value: ringkv.$(NAMESPACE):6379 }
            # For the probes, and for Prometheus.
            - { name: RINGKV_HTTP_PORT, value: '8080' }
            - { name: RINGKV_HTTP_HOST, value: 0.0.0.0 }
            # Each seed names one node exactly as it is announced. Behind the Service's name, a node could find itself.
            - { name: RINGKV_SEEDS, value: 'rk-0.rk:16379,rk-1.rk:16379,rk-2.rk:16379' }
            - { name: RINGKV_SENTINEL_NAME, value: "mymaster" }
            - { name: RINGKV_SENTINEL_PORT, value: "26379" }
            - { name: RINGKV_SINGLE_MASTER, value: "yes" }
          envFrom: [{ secretRef: { name: ringkv } }]
          ports: [{ containerPort: 6379 }, { containerPort: 16379 }, { containerPort: 8080 }]
          readinessProbe: { httpGet: { path: /ready, port: 8080 }, timeoutSeconds: 5 }
          livenessProbe: { httpGet: { path: /health, port: 8080 }, timeoutSeconds: 5, failureThreshold: 6 }
          # Keep serving until the Service has stopped sending new connections to this pod.
          lifecycle: { preStop: { exec: { command: [sleep, '5'] } } }
          volumeMounts:
            - { name: data, mountPath: /data }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 20Gi } }
