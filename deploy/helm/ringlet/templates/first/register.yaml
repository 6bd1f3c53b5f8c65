{{- /*
Registers this instance of the chart, and renders nothing. Helm renders deeper files first, so all
dependencies of a parent chart are registered before one of them chooses its name.
*/ -}}
{{- include "ringlet.register" . -}}
