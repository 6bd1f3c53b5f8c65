{{- /* Refuses a name that is invalid or taken, or that would leave stored data unused. Renders nothing. */ -}}
{{- $name := include "ringlet.name" . }}
{{- $value := print (include "ringlet.valuesPrefix" .Template.BasePath) "fullnameOverride" }}
{{- $releaseName := include "ringlet.releaseName" . }}
{{- $defaultName := include "ringlet.defaultName" . }}

{{- if and (regexMatch "^[0-9]" $name) (ne $name $releaseName) }}
{{- fail (printf "%s=%s must begin with a letter, because it names a Service." $value $name) }}
{{- end }}

{{- /* Nothing records which dependency owns the volumes, so only an explicit name claims them. */}}
{{- $taken := list }}
{{- range $path, $other := omit .Release.ringletInstances .Template.BasePath }}
{{- if eq ($other.name | default "") $name }}
{{- fail (printf "Two dependencies would have the name %s. Nothing was changed. Set %s or %sfullnameOverride to another name, for the dependency that has no data yet." $name $value (include "ringlet.valuesPrefix" $path)) }}
{{- end }}
{{- $taken = append $taken $other.override }}
{{- end }}

{{- if not .Values.fullnameOverride }}
{{- range $other := list $defaultName $releaseName }}
{{- if and (ne $other $name) (not (has $other $taken)) }}
{{- if and (include "ringlet.storedMode" (list $ $other)) (not (include "ringlet.storedMode" (list $ $name))) }}
{{- fail (printf "%s would start empty, and the volumes of %s would stay unused. Nothing was changed. To keep using them, set fullnameOverride=%s in the values of the chart or dependency that owns them, as in %s=%s. To start empty, set %s=%s. See docs/operations/helm.md#names" $name $other $other $value $other $value $name) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
