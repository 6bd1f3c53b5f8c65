{{- /* Refuses values that do not fit each other, or the data in the cluster. Renders nothing. */ -}}
{{- $name := include "ringlet.name" . }}
{{- $namespace := .Release.Namespace }}
{{- $mode := .Values.mode }}
{{- $members := include "ringlet.replicas" . | int }}
{{- $confirmed := int .Values.confirmRemovalTo }}

{{- /* Volumes outlast an uninstall, so they count if there is no StatefulSet. */}}
{{- $set := lookup "apps/v1" "StatefulSet" $namespace $name }}
{{- $installed := $set | default (lookup "v1" "PersistentVolumeClaim" $namespace (printf "data-%s-0" $name)) }}
{{- $before := dig "metadata" "labels" "ringlet-mode" $mode $installed }}
{{- if ne $before $mode }}
{{- fail (printf "The volumes of %s have the mode %s, and cannot be opened in the mode %s. Nothing was changed. To keep the mode, set mode=%s. To change it: 1. Install a second release with mode=%s. 2. Stop the writes, and copy the data with ringlet snapshot export and import. 3. Point the clients at the new release. 4. Uninstall this release, and delete its volumes. See docs/operations/helm.md#changing-the-mode" $name $before $mode $before $mode) }}
{{- end }}

{{- if and (ne $mode "standalone") (lt $members 3) }}
{{- fail "A cluster needs at least 3 members to survive a failure. For one node, install with mode=standalone." }}
{{- end }}

{{- $count := dig "metadata" "labels" "ringlet-members" 0 $set | int }}
{{- if not $set }}
{{- range $i := untilStep $members 200 1 }}
{{- if not (lookup "v1" "PersistentVolumeClaim" $namespace (printf "data-%s-%d" $name $i)) }}{{ break }}{{ end }}
{{- $count = add1 $i | int }}
{{- end }}
{{- end }}
{{- if and (lt $members $count) (ne $confirmed $members) }}
{{- $steps := "" }}
{{- range $i := untilStep (sub $count 1 | int) (sub $members 1 | int) -1 }}
{{- $steps = printf "%s\n  kubectl exec --namespace %s %s-0 -- ringlet leave %s-%d:8101 --node /tmp/ringlet.sock" $steps $namespace $name $name $i }}
{{- end }}
{{- fail (printf "%s has %d members, and members=%d would stop members that still hold data or votes. Nothing was changed. While all run with members=%d, remove them from the cluster:%s\nThen repeat this command with --set confirmRemovalTo=%d, and delete their volumes. See docs/operations/helm.md#changing-the-number-of-members" $name $count $members $count $steps $members) }}
{{- end }}
{{- if and $confirmed (ne $confirmed $members) }}
{{- fail (printf "confirmRemovalTo=%d is left from an earlier removal, and would confirm a later one. Set it to 0. Before you add members, delete the volumes of those that were removed." $confirmed) }}
{{- end }}

{{- range $variable := list "RINGLET_STRICT" "RINGLET_STRICT_SHARDS" "RINGLET_MEMBERS" "RINGLET_PEERS" }}
{{- if hasKey ($.Values.env | default dict) $variable }}
{{- fail (printf "env cannot set %s, because the values mode and members decide the layout. For shards or several cores, use deploy/kubernetes.yaml." $variable) }}
{{- end }}
{{- end }}

{{- if not (has (kindOf .Values.image.tag) (list "string" "invalid")) }}
{{- fail "image.tag must be a string, because a number can lose digits. Quote it, as in tag: \"1.10\", or use --set-string image.tag=1.10." }}
{{- end }}

{{- if and .Values.tls.authClients (not .Values.tls.existingSecret) }}
{{- fail "tls.authClients needs a certificate: set tls.existingSecret." }}
{{- end }}
