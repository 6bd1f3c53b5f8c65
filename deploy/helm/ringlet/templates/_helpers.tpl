{{- define "ringlet.secret" -}}
{{- .Values.existingSecret | default (include "ringlet.name" .) -}}
{{- end }}

{{- define "ringlet.replicas" -}}
{{- ternary 1 (int .Values.members) (eq .Values.mode "standalone") -}}
{{- end }}

{{/* Takes the root context and a component. Returns the labels of its pods. */}}
{{- define "ringlet.labels" -}}
{{- $root := first . -}}
{{- $component := last . -}}
{{- $name := include "ringlet.name" $root -}}
{{- /* The selectors of several instances in one release must not overlap. */ -}}
{{- if not (has $name (list (include "ringlet.releaseName" $root) (include "ringlet.defaultName" $root))) -}}
{{- $component = print $name "-" $component -}}
{{- end -}}
{{- dict "app.kubernetes.io/name" "ringlet" "app.kubernetes.io/instance" $root.Release.Name "app.kubernetes.io/component" $component | toJson -}}
{{- end }}

{{/* Takes the same arguments. Returns the part of a pod that members and balancers share. */}}
{{- define "ringlet.pod" -}}
{{- $values := (first .).Values -}}
automountServiceAccountToken: false
enableServiceLinks: false
{{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" }}
{{- with get $values $field }}
{{ $field }}: {{ toJson . }}
{{- end }}
{{- end }}
affinity:
  podAntiAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector: { matchLabels: {{ include "ringlet.labels" . }} }
{{- end }}

{{/* Takes the root context and the security context of a pod. OpenShift assigns the IDs itself. */}}
{{- define "ringlet.podSecurityContext" -}}
{{- $context := last . | default dict -}}
{{- ternary (omit $context "fsGroup" "runAsUser") $context ((first .).Values.openshift | default false) | toJson -}}
{{- end }}

{{- define "ringlet.restrictions" -}}
{ allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
{{- end }}
