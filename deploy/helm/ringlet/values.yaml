# See docs/operations/helm.md.

# Choose the mode before the first install. Changing it later means copying the data.
#   strict      Recommended. Linearizable (Raft), for replacing Redis, and for BullMQ and locks.
#   ring        Eventually consistent, and not for BullMQ or locks.
#   standalone  One node, without a balancer.
mode: strict

# The number of members of a cluster, from 3.
members: 3
# To lower `members`, first remove the members from the cluster. Then set this to the new number too.
confirmRemovalTo: 0

# The image that you built from deploy/Dockerfile. The tag defaults to the chart's appVersion.
image:
  repository: ringlet
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# A Secret with the keys "password" and "cluster". Required for `helm template` and Argo CD.
# Without it, the chart generates a Secret, which survives upgrades and uninstalling.
existingSecret: ""

tls:
  # A Secret with the keys tls.crt and tls.key. Clients must then use TLS.
  existingSecret: ""
  # Requires client certificates, signed by the Secret's ca.crt.
  authClients: false

# Adds port 8180 to the Service, for HTTP and WebSocket clients. They need the password or a ticket.
web: false

# Variables of the members, such as RINGLET_MAXMEMORY: 256mb. They override those of the chart.
# A map is used as valueFrom.
env: {}

# Pods that exceed their memory request are evicted first, in spite of the disruption budget. Raise
# the request as the data grows.
resources:
  requests: { cpu: 100m, memory: 512Mi }

storage:
  size: 10Gi
  className: ""

# For the members and the balancer.
nodeSelector: {}
tolerations: []
# For the members.
podAnnotations: {}
podSecurityContext:
  runAsNonRoot: true
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }

balancer:
  image: haproxy:2.6
  replicas: 2
  resources:
    requests: { cpu: 50m, memory: 128Mi }
  podSecurityContext:
    runAsNonRoot: true
    # The image's user "haproxy".
    runAsUser: 99
    seccompProfile: { type: RuntimeDefault }

prometheus:
  # Creates a PodMonitor with these labels, for the Prometheus Operator.
  enabled: false
  labels: {}

# Omits fsGroup and runAsUser from all pods, because OpenShift assigns these IDs.
openshift: false

# The name of the Service for clients, and the prefix of all other names. The volumes are found by
# this name, so a release that gets another one starts empty.
fullnameOverride: ""

clusterDomain: cluster.local
# Listens on IPv6 too. Required if the Kubernetes cluster has only IPv6, or prefers it.
ipv6: false
