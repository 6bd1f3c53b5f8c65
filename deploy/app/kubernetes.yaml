# The example application as a Deployment. Before you apply this file, set the image, and create the
# Secret "app" and the ConfigMap "app-bootstrap". See docs/cluster/autopilot.md#kubernetes.

# The name "app-peers" resolves to every pod that runs Ringlet.
apiVersion: v1
kind: Service
metadata: { name: app-peers }
spec:
  clusterIP: None
  # Instances must find each other before they are ready, and while they stop.
  publishNotReadyAddresses: true
  # Omits the pods of a release without Ringlet, which would keep the cluster from being created.
  selector: { app: app, ringlet: peer }
  ports: [{ name: peers, port: 8101 }]
---
apiVersion: v1
kind: Service
metadata: { name: app }
spec:
  selector: { app: app }
  ports: [{ name: http, port: 80, targetPort: 3000 }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: app }
spec:
  # Three owners and a standby.
  replicas: 4
  # A release that crashes within this time stops the rollout before it holds a majority of the copies.
  minReadySeconds: 40
  # The strategy Recreate would stop all pods at once, and lose the data. The first rollout to an
  # existing Deployment must start all new pods together: see the guide.
  strategy:
    type: RollingUpdate
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  selector: { matchLabels: { app: app } }
  template:
    metadata: { labels: { app: app, ringlet: peer } }
    spec:
      # Longer than the preStop hook plus the timeoutMs of handleSignals() in app.mjs.
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: app } }
      containers:
        - name: app
          # Replace this with the image that you built from deploy/app/Dockerfile and pushed.
          image: registry.example/ringlet-app
          # Pods that exceed their request are evicted first, without a grace period. Every pod can
          # become an owner, so raise the request as the data grows.
          resources: { requests: { memory: 512Mi } }
          env:
            - { name: DISCOVER, value: app-peers }
            - { name: STATS_LISTEN, value: "0.0.0.0:22222" }
            # Delete the ConfigMap after the first deployment, so that no pod creates a cluster.
            - name: BOOTSTRAP
              valueFrom: { configMapKeyRef: { name: app-bootstrap, key: expect, optional: true } }
            - name: MACHINE
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
            - name: CLUSTER_SECRET
              valueFrom: { secretKeyRef: { name: app, key: cluster } }
            - name: SESSION_SECRET
              valueFrom: { secretKeyRef: { name: app, key: session } }
          ports:
            - { name: http, containerPort: 3000 }
            - { name: peers, containerPort: 8101 }
            # Scrape /metrics here, also while the pod is not ready.
            - { name: stats, containerPort: 22222 }
          # Never use /readyz for liveness: restarting all pods during an outage would lose the data.
          readinessProbe:
            httpGet: { path: /readyz, port: 3000 }
            periodSeconds: 2
            timeoutSeconds: 2
          # Gives the Service time to stop sending requests.
          lifecycle: { preStop: { exec: { command: [sleep, "3"] } } }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: app }
spec: { maxUnavailable: 1, selector: { matchLabels: { app: app } } }
