{{- $name := include "ringlet.name" . }}
{{- $namespace := .Release.Namespace }}
{{- $labels := include "ringlet.labels" (list . "member") }}
{{- $replicas := include "ringlet.replicas" . | int }}
{{- $isCluster := ne .Values.mode "standalone" }}
{{- $secret := include "ringlet.secret" . }}
{{- $tls := .Values.tls.existingSecret }}
{{- $wildcard := ternary "[::]" "0.0.0.0" (.Values.ipv6 | default false) }}

{{- $env := dict "RINGLET_STATS_LISTEN" (print $wildcard ":22222") }}
{{- $_ := set $env "RINGLET_REQUIREPASS" (dict "secretKeyRef" (dict "name" $secret "key" "password")) }}
{{- if .Values.ipv6 }}{{ $_ = set $env "RINGLET_BIND" "0.0.0.0 ::" }}{{ end }}
{{- if .Values.web }}{{ $_ = set $env "RINGLET_WEB_LISTEN" (print $wildcard ":8104") }}{{ end }}
{{- if $isCluster }}
{{- $_ = set $env "RINGLET_CLUSTER_SECRET" (dict "secretKeyRef" (dict "name" $secret "key" "cluster")) }}
{{- $_ = set $env "RINGLET_CLUSTER_PREVIOUS_SECRET" (dict "secretKeyRef" (dict "name" $secret "key" "previous-cluster" "optional" true)) }}
{{- $_ = set $env "RINGLET_PEERS" (dict "configMapKeyRef" (dict "name" (print $name "-peers") "key" "peers")) }}
{{- $_ = set $env "RINGLET_ADVERTISE" (printf "$(POD_NAME).%s.svc" $namespace) }}
{{- $_ = set $env "RINGLET_STRICT" (ternary "all" "no" (eq .Values.mode "strict")) }}
{{- end }}
{{- if eq .Values.mode "strict" }}
{{- /* With these variables, the members would no longer act as one server behind the balancer. */}}
{{- range list "ANSWER_AS" "SENTINEL_PORT" "OPEN_SENTINEL" "CLUSTER_ENABLED" "CLUSTER_REDIRECTS" }}
{{- if hasKey ($.Values.env | default dict) (print "RINGLET_" .) }}{{ $_ = set $env "RINGLET_ONE_SERVER" "yes" }}{{ end }}
{{- end }}
{{- end }}
{{- if $tls }}
{{- $_ = set $env "RINGLET_TLS_CERT_FILE" "/tls/tls.crt" }}
{{- $_ = set $env "RINGLET_TLS_KEY_FILE" "/tls/tls.key" }}
{{- $_ = set $env "RINGLET_TLS_AUTH_CLIENTS" (ternary "yes" "no" .Values.tls.authClients) }}
{{- if .Values.tls.authClients }}{{ $_ = set $env "RINGLET_TLS_CA_CERT_FILE" "/tls/ca.crt" }}{{ end }}
{{- end }}
{{- range $variable, $value := .Values.env }}{{ $_ = set $env $variable $value }}{{ end }}
# The address for clients.
apiVersion: v1
kind: Service
metadata: { name: {{ quote $name }}, namespace: {{ quote $namespace }}, labels: {{ $labels }} }
spec:
  selector: {{ include "ringlet.labels" (list . (ternary "balancer" "member" $isCluster)) }}
  ports: [{ name: redis, port: 6379, targetPort: redis }{{ if .Values.web }}, { name: web, port: 8180, targetPort: web }{{ end }}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ quote $name }}
  namespace: {{ quote $namespace }}
  labels: {{ merge (dict "ringlet-mode" .Values.mode "ringlet-members" (toString $replicas)) (fromJson $labels) | toJson }}
spec:
  # Required, but unused: each member has a Service of its own.
  serviceName: {{ quote $name }}
  replicas: {{ $replicas }}
  # A member is ready only when a majority is running, so the pods must start together.
  podManagementPolicy: Parallel
  selector: { matchLabels: {{ $labels }} }
  template:
    metadata:
      labels: {{ $labels }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- range $key, $value := . }}
        {{ quote $key }}: {{ quote $value }}
        {{- end }}
      {{- end }}
    spec:
      {{- include "ringlet.pod" (list . "member") | nindent 6 }}
      # Longer than --drain-timeout-ms.
      terminationGracePeriodSeconds: 30
      securityContext: {{ include "ringlet.podSecurityContext" (list . .Values.podSecurityContext) }}
      containers:
        - name: ringlet
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          resources: {{ .Values.resources | default dict | toJson }}
          args:
            - serve
            # For ringlet commands in the pod, which then need no certificate.
            - --unixsocket
            - /tmp/ringlet.sock
            {{- if eq .Values.mode "ring" }}
            - --hash
            - slot
            {{- end }}
            {{- if $isCluster }}
            - --dyn-listen
            - "{{ $wildcard }}:8101"
            - --dyn-advertise
            - $(POD_NAME):8101
            {{- end }}
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            {{- range $variable, $value := $env }}
            {{- if kindIs "map" $value }}
            - { name: {{ quote $variable }}, valueFrom: {{ toJson $value }} }
            {{- else if kindIs "bool" $value }}
            - { name: {{ quote $variable }}, value: {{ ternary "yes" "no" $value | quote }} }
            {{- else if not (kindIs "invalid" $value) }}
            - { name: {{ quote $variable }}, value: {{ ternary $value (toJson $value) (kindIs "string" $value) | toJson }} }
            {{- end }}
            {{- end }}
          ports:
            - { name: redis, containerPort: 8102 }
            - { name: stats, containerPort: 22222 }
            {{- if .Values.web }}
            - { name: web, containerPort: 8104 }
            {{- end }}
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
          securityContext: {{ include "ringlet.restrictions" . }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
            {{- if $tls }}
            - { name: tls, mountPath: /tls, readOnly: true }
            {{- end }}
      volumes:
        # Imports and migrations write temporary files, which can be as large as the data.
        - { name: tmp, emptyDir: {} }
        {{- if $tls }}
        - { name: tls, secret: { secretName: {{ quote $tls }} } }
        {{- end }}
  volumeClaimTemplates:
    # Kubernetes adds these two fields, so Argo CD would report a difference without them.
    - apiVersion: v1
      kind: PersistentVolumeClaim
      # Kubernetes refuses a change of this label, also where the chart's own check cannot run.
      metadata: { name: data, labels: { ringlet-mode: {{ .Values.mode }} } }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: {{ quote .Values.storage.size }} } }
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
{{- if $isCluster }}
{{- $peers := list }}
{{- range $i := until $replicas }}
{{- $pod := printf "%s-%d" $name $i }}
{{- $peers = append $peers $pod }}
---
# An address that outlives the pod, so that nobody waits for DNS when the pod is replaced.
apiVersion: v1
kind: Service
metadata: { name: {{ $pod }}, namespace: {{ quote $namespace }}, labels: {{ $labels }} }
spec:
  # Members must reach each other before they are ready, and HAProxy has its own checks.
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: {{ $pod }} }
  ports:
    - { name: peers, port: 8101 }
    - { name: redis, port: 8102 }
    - { name: sentinel, port: 28102 }
    - { name: stats, port: 22222 }
    {{- if $.Values.web }}
    - { name: web, port: 8104 }
    {{- end }}
{{- end }}
---
# The list is not in the StatefulSet, because running members need no restart when it changes.
apiVersion: v1
kind: ConfigMap
metadata: { name: {{ $name }}-peers, namespace: {{ quote $namespace }}, labels: {{ $labels }} }
data: { peers: {{ join "," $peers | quote }} }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: {{ quote $name }}, namespace: {{ quote $namespace }}, labels: {{ $labels }} }
spec: { maxUnavailable: 1, selector: { matchLabels: {{ $labels }} } }
{{- end }}
{{- if .Values.prometheus.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ quote $name }}
  namespace: {{ quote $namespace }}
  labels: {{ merge (fromJson $labels) (.Values.prometheus.labels | default dict) | toJson }}
spec:
  selector: { matchLabels: {{ $labels }} }
  podMetricsEndpoints:
    # deploy/prometheus-alerts.yaml expects this job name.
    - { port: stats, relabelings: [{ targetLabel: job, replacement: ringlet }] }
{{- end }}
