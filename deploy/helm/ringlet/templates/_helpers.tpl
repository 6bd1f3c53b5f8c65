{{/* The name of the Service for clients, and the prefix of all other names. */}}
{{- define "ringlet.name" -}}
{{- $name := ternary .Release.Name (print .Release.Name "-ringlet") (contains "ringlet" .Release.Name) -}}
{{- $name | replace "." "-" | trunc 52 | trimSuffix "-" -}}
{{- end }}

{{- define "ringlet.secret" -}}
{{- .Values.existingSecret | default (include "ringlet.name" .) -}}
{{- end }}

{{- define "ringlet.replicas" -}}
{{- ternary 1 (int .Values.members) (eq .Values.mode "standalone") -}}
{{- end }}

{{/* Takes the root context and a component. Returns the labels of its pods. */}}
{{- define "ringlet.labels" -}}
{{- dict "app.kubernetes.io/name" "ringlet" "app.kubernetes.io/instance" (first .).Release.Name "app.kubernetes.io/component" (last .) | toJson -}}
{{- end }}

{{/* Takes the same arguments. Returns the part of a pod that members and balancers share. */}}
{{- define "ringlet.pod" -}}
{{- $values := (first .).Values -}}
automountServiceAccountToken: false
enableServiceLinks: false
imagePullSecrets: {{ $values.imagePullSecrets | default list | toJson }}
nodeSelector: {{ $values.nodeSelector | default dict | toJson }}
tolerations: {{ $values.tolerations | default list | toJson }}
affinity:
  podAntiAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector: { matchLabels: {{ include "ringlet.labels" . }} }
{{- end }}

{{- define "ringlet.restrictions" -}}
{ allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
{{- end }}
