{{/*
Chooses the name of the Service for clients, which is also the prefix of all other names. The volumes
are found by this name, so an installed release must always get the same one.
*/}}
{{- define "ringlet.name" -}}
{{- include "ringlet.register" . -}}
{{- $instance := get .Release.ringletInstances .Template.BasePath -}}
{{- if not $instance.name -}}
{{- $name := include "ringlet.defaultName" . -}}
{{- if $instance.override -}}
{{- $name = $instance.override -}}
{{- else if $instance.isAlias -}}
{{- /* The alias is part of the name only if the release has, or had, several instances. */ -}}
{{- $withAlias := include "ringlet.validName" (print .Release.Name "-" .Chart.Name) -}}
{{- if or (gt (len .Release.ringletInstances) 1) (include "ringlet.storedMode" (list . $withAlias)) -}}
{{- $name = $withAlias -}}
{{- end -}}
{{- end -}}
{{- $_ := set $instance "name" $name -}}
{{- end -}}
{{- $instance.name -}}
{{- end }}

{{/* Adds this instance to a map in .Release, which is the only object that dependencies share. */}}
{{- define "ringlet.register" -}}
{{- $instances := .Release.ringletInstances | default dict -}}
{{- if not (hasKey $instances .Template.BasePath) -}}
{{- $_ := set $instances .Template.BasePath (dict "isAlias" (ne .Chart.Name "ringlet") "override" (.Values.fullnameOverride | default "")) -}}
{{- $_ = set .Release "ringletInstances" $instances -}}
{{- end -}}
{{- end }}

{{/* The name that follows from the release's name alone. It may begin with a digit. */}}
{{- define "ringlet.releaseName" -}}
{{- $name := ternary .Release.Name (print .Release.Name "-ringlet") (contains "ringlet" .Release.Name) -}}
{{- $name | replace "." "-" | trunc 52 | trimAll "-" -}}
{{- end }}

{{/* Kubernetes refuses a Service whose name begins with a digit, unless its validation is relaxed. */}}
{{- define "ringlet.defaultName" -}}
{{- $name := include "ringlet.releaseName" . -}}
{{- if regexMatch "^[0-9]" $name -}}
{{- if not (lookup "v1" "Service" .Release.Namespace $name) -}}
{{- $name = include "ringlet.validName" .Release.Name -}}
{{- end -}}
{{- end -}}
{{- $name -}}
{{- end }}

{{/* Converts a text to a name for Services and StatefulSets. A hash keeps shortened names distinct. */}}
{{- define "ringlet.validName" -}}
{{- $name := . | lower | replace "." "-" | replace "_" "-" | trimAll "-" -}}
{{- if regexMatch "^[0-9]" $name }}{{ $name = print "ringlet-" $name }}{{ end -}}
{{- if gt (len $name) 52 }}{{ $name = print (trunc 43 $name) "-" (sha256sum $name | trunc 8) }}{{ end -}}
{{- $name -}}
{{- end }}

{{/*
Takes the root context and a name. Returns the mode of the data with that name, or nothing. Volumes
outlast an uninstall, so they count if there is no StatefulSet.
*/}}
{{- define "ringlet.storedMode" -}}
{{- $namespace := (first .).Release.Namespace -}}
{{- $stored := lookup "apps/v1" "StatefulSet" $namespace (last .) | default (lookup "v1" "PersistentVolumeClaim" $namespace (printf "data-%s-0" (last .))) -}}
{{- dig "metadata" "labels" "ringlet-mode" "" $stored -}}
{{- end }}

{{/* Takes the path of an instance's templates. Returns the prefix of its values, such as "cache.". */}}
{{- define "ringlet.valuesPrefix" -}}
{{- range regexFindAll "/charts/[^/]+" . -1 }}{{ base . }}.{{ end -}}
{{- end }}
