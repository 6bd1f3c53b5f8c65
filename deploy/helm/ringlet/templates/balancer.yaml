{{- if ne .Values.mode "standalone" }}
{{- $name := print (include "ringlet.name" .) "-balancer" }}
{{- $labels := include "ringlet.labels" (list . "balancer") }}
{{- $metadata := dict "name" $name "namespace" .Release.Namespace "labels" (fromJson $labels) | toJson }}
{{- $config := include "ringlet.haproxy" . }}
# HAProxy moves clients away from a member that is frozen or cut off.
apiVersion: apps/v1
kind: Deployment
metadata: {{ $metadata }}
spec:
  replicas: {{ .Values.balancer.replicas }}
  strategy: { rollingUpdate: { maxUnavailable: 0 } }
  selector: { matchLabels: {{ $labels }} }
  template:
    metadata:
      labels: {{ $labels }}
      # Replaces the pods when the members change.
      annotations: { checksum/config: {{ sha256sum $config | quote }} }
    spec:
      {{- include "ringlet.pod" (list . "balancer") | nindent 6 }}
      securityContext: {{ include "ringlet.podSecurityContext" (list . .Values.balancer.podSecurityContext) }}
      containers:
        - name: haproxy
          image: {{ quote .Values.balancer.image }}
          resources: {{ .Values.balancer.resources | default dict | toJson }}
          ports: [{ name: redis, containerPort: 8100 }{{ if .Values.web }}, { name: web, containerPort: 8180 }{{ end }}]
          # The pod is ready once it has reached a member, and stays ready without a leader.
          startupProbe: { httpGet: { path: /member, port: 8404 }, periodSeconds: 1, failureThreshold: 3600 }
          readinessProbe: { httpGet: { path: /self, port: 8404 }, periodSeconds: 2 }
          # Accepts clients until every node has removed the pod from the Service.
          lifecycle: { preStop: { exec: { command: [sleep, "5"] } } }
          securityContext: {{ include "ringlet.restrictions" . }}
          volumeMounts: [{ name: config, mountPath: /usr/local/etc/haproxy }]
      volumes: [{ name: config, configMap: { name: {{ $name }} } }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{ $metadata }}
spec: { maxUnavailable: 1, selector: { matchLabels: {{ $labels }} } }
---
apiVersion: v1
kind: ConfigMap
metadata: {{ $metadata }}
data:
  haproxy.cfg: |
    {{- $config | nindent 4 }}
{{- end }}
