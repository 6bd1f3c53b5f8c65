{{- if not .Values.existingSecret }}
{{- $name := include "ringlet.name" . }}
{{- $stored := (lookup "v1" "Secret" .Release.Namespace $name).data | default dict }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ quote $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{ include "ringlet.labels" (list . "member") }}
  # The volumes outlast an uninstall too.
  annotations: { helm.sh/resource-policy: keep }
data:
  {{- range $key := list "password" "cluster" }}
  {{ $key }}: {{ get $stored $key | default (randAlphaNum 48 | b64enc) | quote }}
  {{- end }}
{{- end }}
