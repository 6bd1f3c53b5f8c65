# A cluster of three members. Before you apply this file, set the image, and create a Secret named
# "ringlet" with the keys "password" and "cluster". Clients connect to ringlet-balancer:8100.
# See docs/operations/deployment.md#kubernetes. deploy/helm/ringlet is a Helm chart.
#
# For HTTP and WebSocket clients at ringlet-balancer:8180, uncomment the lines that are marked "web".
# See docs/cluster/clients.md#http-and-websockets.
#
# A new cluster is strict: linearizable, and replicated with Raft. An existing cluster keeps its mode.

# Gives each pod a stable DNS name, such as ringlet-0.ringlet-peers.
apiVersion: v1
kind: Service
metadata: { name: ringlet-peers }
spec:
  clusterIP: None
  # Members must find each other before they are ready.
  publishNotReadyAddresses: true
  selector: { app: ringlet }
  ports: [{ name: peers, port: 8101 }]
---
# For clients that bypass the balancer. It routes new connections only to members that are ready, but
# leaves existing connections at a frozen member.
apiVersion: v1
kind: Service
metadata: { name: ringlet }
spec:
  selector: { app: ringlet }
  ports: [{ name: redis, port: 8102 }]
---
# Each pod has an address that outlives it, for HAProxy and for members that start. DNS returns the
# address of a replaced pod for up to 30 seconds.
apiVersion: v1
kind: Service
metadata: { name: ringlet-0 }
spec:
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: ringlet-0 }
  ports:
    - { name: peers, port: 8101 }
    - { name: redis, port: 8102 }
    - { name: stats, port: 22222 }
    #web - { name: web, port: 8104 }
---
apiVersion: v1
kind: Service
metadata: { name: ringlet-1 }
spec:
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: ringlet-1 }
  ports:
    - { name: peers, port: 8101 }
    - { name: redis, port: 8102 }
    - { name: stats, port: 22222 }
    #web - { name: web, port: 8104 }
---
apiVersion: v1
kind: Service
metadata: { name: ringlet-2 }
spec:
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: ringlet-2 }
  ports:
    - { name: peers, port: 8101 }
    - { name: redis, port: 8102 }
    - { name: stats, port: 22222 }
    #web - { name: web, port: 8104 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: ringlet }
spec:
  serviceName: ringlet-peers
  # A new cluster with more than three members needs RINGLET_STRICT, with all or "no".
  replicas: 3
  # A member is ready only when a majority is running, so the pods must start together.
  podManagementPolicy: Parallel
  # A restarted pod has a new address, and DNS may return the old one for 30 seconds. Cluster and
  # Sentinel clients must know the new address before the next pod stops. Other clients need no pause.
  minReadySeconds: 35
  selector: { matchLabels: { app: ringlet } }
  template:
    metadata: { labels: { app: ringlet } }
    spec:
      # Longer than --drain-timeout-ms.
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      # Kubernetes would otherwise set variables such as RINGLET_PORT.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: { matchLabels: { app: ringlet } }
      containers:
        - name: ringlet
          # Replace this with the image that you built from deploy/Dockerfile and pushed.
          image: registry.example/ringlet
          # Pods that exceed their request are evicted first, in spite of the disruption budget. Raise
          # the request as the data grows.
          resources: { requests: { cpu: 100m, memory: 1Gi } }
          args:
            - serve
            - --peers
            - ringlet-0.ringlet-peers,ringlet-1.ringlet-peers,ringlet-2.ringlet-peers
            - --stats-listen
            - 0.0.0.0:22222
          env:
            # Uncomment both before the first start for an eventually consistent ring.
            # - { name: RINGLET_STRICT, value: "no" }
            # - { name: RINGLET_HASH, value: slot }
            - name: RINGLET_REQUIREPASS
              valueFrom: { secretKeyRef: { name: ringlet, key: password } }
            - name: RINGLET_CLUSTER_SECRET
              valueFrom: { secretKeyRef: { name: ringlet, key: cluster } }
            - name: RINGLET_CLUSTER_PREVIOUS_SECRET
              valueFrom: { secretKeyRef: { name: ringlet, key: previous-cluster, optional: true } }
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            # The name that Cluster and Sentinel clients get. It resolves in every namespace.
            - name: RINGLET_ADVERTISE
              value: $(POD_NAME).ringlet-peers.$(POD_NAMESPACE).svc
            #web - { name: RINGLET_WEB_LISTEN, value: "0.0.0.0:8104" }
            # Uncomment for Sentinel clients. It opens port 28102 at the names of the pods.
            # - { name: RINGLET_ANSWER_AS, value: sentinel }
            # Uncomment for Redis Cluster clients. Plain clients then need RINGLET_MEMBERS.
            # - { name: RINGLET_CLUSTER_REDIRECTS, value: "yes" }
            # Uncomment before the first start to use four cores and up to 16 GiB in each pod, and
            # enlarge the volume. Pods then also use ports 8202-8205 and 8302-8304. Also set
            # RINGLET_STRICT, to all or "no".
            # - { name: RINGLET_MEMBERS, value: "4" }
          ports:
            - { name: redis, containerPort: 8102 }
            - { name: peers, containerPort: 8101 }
            - { name: stats, containerPort: 22222 }
          # Allows an hour for loading the data.
          startupProbe:
            httpGet: { path: /healthz, port: 22222 }
            periodSeconds: 1
            timeoutSeconds: 2
            failureThreshold: 3600
          readinessProbe:
            httpGet: { path: /readyz, port: 22222 }
            periodSeconds: 1
            timeoutSeconds: 2
            failureThreshold: 5
          livenessProbe:
            httpGet: { path: /healthz, port: 22222 }
            periodSeconds: 10
            timeoutSeconds: 5
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
      # Imports and migrations write temporary files, which can be as large as the data.
      volumes: [{ name: tmp, emptyDir: {} }]
  volumeClaimTemplates:
    # Kubernetes adds these two fields, so Argo CD would report a difference without them.
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 10Gi } } }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: ringlet }
spec: { maxUnavailable: 1, selector: { matchLabels: { app: ringlet } } }
---
# One address for clients. HAProxy moves them away from a member that is frozen or cut off.
apiVersion: v1
kind: Service
metadata: { name: ringlet-balancer }
spec:
  selector: { app: ringlet-balancer }
  ports:
    - { name: redis, port: 8100 }
    #web - { name: web, port: 8180 }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: ringlet-balancer }
spec:
  replicas: 2
  selector: { matchLabels: { app: ringlet-balancer } }
  template:
    metadata: { labels: { app: ringlet-balancer } }
    spec:
      automountServiceAccountToken: false
      # The image's user "haproxy".
      securityContext:
        { runAsNonRoot: true, runAsUser: 99, seccompProfile: { type: RuntimeDefault } }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: { matchLabels: { app: ringlet-balancer } }
      containers:
        - name: haproxy
          image: haproxy:2.6
          resources: { requests: { cpu: 50m, memory: 128Mi } }
          env:
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            # HAProxy needs full names. Replace cluster.local if your cluster has another domain.
            - { name: DOMAIN, value: "$(POD_NAMESPACE).svc.cluster.local" }
            - { name: MEMBER1, value: "ringlet-0.$(DOMAIN)" }
            - { name: MEMBER2, value: "ringlet-1.$(DOMAIN)" }
            - { name: MEMBER3, value: "ringlet-2.$(DOMAIN)" }
            #web - { name: WEB_BIND, value: ":8180" }
          ports:
            - { name: redis, containerPort: 8100 }
            #web - { name: web, containerPort: 8180 }
          # The pod is ready once it has reached a member, and stays ready without a leader.
          startupProbe:
            { httpGet: { path: /member, port: 8404 }, periodSeconds: 1, failureThreshold: 3600 }
          readinessProbe: { httpGet: { path: /self, port: 8404 }, periodSeconds: 2 }
          # Accepts clients until every node has removed the pod from the Service.
          lifecycle: { preStop: { exec: { command: [sleep, "5"] } } }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts: [{ name: config, mountPath: /usr/local/etc/haproxy }]
      volumes: [{ name: config, configMap: { name: ringlet-balancer } }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: ringlet-balancer }
spec: { maxUnavailable: 1, selector: { matchLabels: { app: ringlet-balancer } } }
---
# A copy of deploy/haproxy.cfg, which explains the settings. The added section "probes" answers /self,
# and turns any other request into a health check of a member.
apiVersion: v1
kind: ConfigMap
metadata: { name: ringlet-balancer }
data:
  haproxy.cfg: |
    global
      presetenv MEMBER1 ringlet1
      presetenv MEMBER2 ringlet2
      presetenv MEMBER3 ringlet3
      fd-hard-limit 65536
      hard-stop-after 5s
    resolvers dns
      parse-resolv-conf
      hold nx 1d
      hold timeout 1d
      hold refused 1d
      hold other 1d
    defaults
      mode tcp
      timeout client 24d
      timeout server 24d
      timeout client-fin 30s
      option tcpka
      clitcpka-idle 300s
      clitcpka-intvl 100s
      clitcpka-cnt 3
      srvtcpka-idle 300s
      srvtcpka-intvl 100s
      srvtcpka-cnt 3
      timeout connect 1s
      retries 3
      option redispatch 1
      default-server resolvers dns resolve-prefer ipv4 init-addr none
    listen ringlet
      bind :8100
      balance roundrobin
      option httpchk
      http-check send meth GET uri-lf %[nbsrv(ready),iif(/readyz,/healthz)]
      http-check expect error-status L7OKC ! rstring ^(draining|busy)
      http-check expect status 200
      timeout check 1s
      default-server inter 500ms fastinter 1s downinter 500ms fall 2 rise 1 on-marked-down shutdown-sessions
      server member1 "${MEMBER1}:8102" check port 22222
      server member2 "${MEMBER2}:8102" check port 22222
      server member3 "${MEMBER3}:8102" check port 22222
    backend ready
      option httpchk GET /readyz
      timeout check 500ms
      default-server inter 250ms fall 1 rise 1
      server member1 "${MEMBER1}:8102" check port 22222
      server member2 "${MEMBER2}:8102" check port 22222
      server member3 "${MEMBER3}:8102" check port 22222
    .if strneq("x${WEB_BIND}",x)
    listen web
      bind "${WEB_BIND}"
      balance roundrobin
      default-server on-marked-down shutdown-sessions
      server member1 "${MEMBER1}:8104" track ringlet/member1
      server member2 "${MEMBER2}:8104" track ringlet/member2
      server member3 "${MEMBER3}:8104" track ringlet/member3
    .endif
    listen probes
      bind :8404
      mode http
      timeout client 5s
      timeout server 5s
      monitor-uri /self
      http-request set-method GET
      http-request set-uri /healthz
      server member1 "${MEMBER1}:22222" track ringlet/member1
      server member2 "${MEMBER2}:22222" track ringlet/member2
      server member3 "${MEMBER3}:22222" track ringlet/member3
