{{- /* Refuses values that do not fit each other, or the data in the cluster. Renders nothing. */ -}}
{{- $name := include "ringlet.name" . }}
{{- $namespace := .Release.Namespace }}
{{- $mode := .Values.mode }}
{{- $members := include "ringlet.replicas" . | int }}
{{- $confirmed := int .Values.confirmRemovalTo }}
{{- /* The advice names each value as the user must write it, which differs for a dependency. */}}
{{- $at := include "ringlet.valuesPrefix" .Template.BasePath }}
{{- $set := lookup "apps/v1" "StatefulSet" $namespace $name }}

{{- $before := include "ringlet.storedMode" (list . $name) | default $mode }}
{{- if ne $before $mode }}
{{- $advice := printf "To change it: 1. Install a second release with %smode=%s. 2. Stop the writes, and copy the data with ringlet snapshot export and import. 3. Point the clients at the new release. 4. Uninstall this release, and delete its volumes." $at $mode }}
{{- if not $set }}
{{- $selector := list }}
{{- range $label, $value := include "ringlet.labels" (list . "member") | fromJson }}{{ $selector = append $selector (print $label "=" $value) }}{{ end }}
{{- $advice = printf "You can then copy the data to a second release. Or delete all its data, and repeat this command:\n  kubectl delete pvc --namespace %s --selector %s\n" $namespace (join "," $selector) }}
{{- end }}
{{- fail (printf "The volumes of %s have the mode %s, and cannot be opened in the mode %s. Nothing was changed. To keep the mode, use --set %smode=%s. %s See docs/operations/helm.md#changing-the-mode" $name $before $mode $at $before $advice) }}
{{- end }}

{{- if and (ne $mode "standalone") (lt $members 3) }}
{{- fail (printf "A cluster needs at least 3 members to survive a failure. Raise %smembers, or for one node, install a new release with %smode=standalone." $at $at) }}
{{- end }}

{{- $count := dig "metadata" "labels" "ringlet-members" 0 $set | int }}
{{- $claims := list }}
{{- if not $set }}
{{- range $i := untilStep $members 200 1 }}
{{- $claim := printf "data-%s-%d" $name $i }}
{{- if not (lookup "v1" "PersistentVolumeClaim" $namespace $claim) }}{{ break }}{{ end }}
{{- $claims = append $claims $claim }}
{{- $count = add1 $i | int }}
{{- end }}
{{- end }}
{{- if and (lt $members $count) (ne $confirmed $members) }}
{{- if not $set }}
{{- fail (printf "%s has the volumes of %d members, and %smembers=%d would leave out members that still hold data or votes. Nothing was changed. Install with --set %smembers=%d%s. If those members have already left the cluster, delete their volumes instead:\n  kubectl delete pvc --namespace %s %s\nSee docs/operations/helm.md#changing-the-number-of-members" $name $count $at $members $at $count (ternary (printf " --set %sconfirmRemovalTo=0" $at) "" (ne $confirmed 0)) $namespace (join " " $claims)) }}
{{- end }}
{{- $steps := "" }}
{{- range $i := untilStep (sub $count 1 | int) (sub $members 1 | int) -1 }}
{{- $steps = printf "%s\n  kubectl exec --namespace %s %s-0 -- ringlet leave %s-%d:8101 --node /tmp/ringlet.sock" $steps $namespace $name $name $i }}
{{- end }}
{{- fail (printf "%s has %d members, and %smembers=%d would stop members that still hold data or votes. Nothing was changed. To keep them, use --set %smembers=%d. Otherwise, while all of them run, remove them from the cluster:%s\nThen repeat this command with --set %sconfirmRemovalTo=%d, and delete their volumes. See docs/operations/helm.md#changing-the-number-of-members" $name $count $at $members $at $count $steps $at $members) }}
{{- end }}
{{- if and $confirmed (ne $confirmed $members) }}
{{- fail (printf "%sconfirmRemovalTo=%d is left from an earlier removal, and would confirm a later one. Set it to 0. Before you add members, delete the volumes of those that were removed." $at $confirmed) }}
{{- end }}

{{- range $variable := list "RINGLET_STRICT" "RINGLET_STRICT_SHARDS" "RINGLET_MEMBERS" "RINGLET_PEERS" }}
{{- if hasKey ($.Values.env | default dict) $variable }}
{{- fail (printf "%senv cannot set %s, because the values mode and members decide the layout. Remove the variable. For shards or several cores, use deploy/kubernetes.yaml." $at $variable) }}
{{- end }}
{{- end }}

{{- if not (has (kindOf .Values.image.tag) (list "string" "invalid")) }}
{{- fail (printf "%simage.tag must be a string, because a number can lose digits. Quote it, as in tag: \"1.10\", or use --set-string %simage.tag=1.10." $at $at) }}
{{- end }}

{{- if and .Values.tls.authClients (not .Values.tls.existingSecret) }}
{{- fail (printf "%stls.authClients needs a certificate: set %stls.existingSecret." $at $at) }}
{{- end }}

{{- if .Values.web }}
{{- $env := .Values.env | default dict }}
{{- if and (hasKey $env "RINGLET_REQUIREPASS") (not $env.RINGLET_REQUIREPASS) (not $env.RINGLET_TICKET_KEYS) }}
{{- fail (printf "%sweb needs a password or tickets, but %senv.RINGLET_REQUIREPASS is empty. Nothing was changed. Remove that variable, or set %senv.RINGLET_TICKET_KEYS." $at $at $at) }}
{{- end }}
{{- /* The chart cannot see whether the Secret's password is empty. Protected mode covers that case. */}}
{{- if hasKey $env "RINGLET_PROTECTED_MODE" }}
{{- fail (printf "%sweb needs protected mode, which refuses clients if the password is empty. Nothing was changed. Remove %senv.RINGLET_PROTECTED_MODE." $at $at) }}
{{- end }}
{{- if hasKey $env "RINGLET_WEB_LISTEN" }}
{{- fail (printf "%sweb sets the members' address for web clients. Nothing was changed. Remove %senv.RINGLET_WEB_LISTEN." $at $at) }}
{{- end }}
{{- end }}
