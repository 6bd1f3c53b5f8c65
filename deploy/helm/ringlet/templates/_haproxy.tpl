{{/* The configuration in deploy/kubernetes.yaml, for any number of members. deploy/haproxy.cfg explains it. */}}
{{- define "ringlet.haproxy" -}}
{{- $hosts := list -}}
{{- range $i := until (int .Values.members) -}}
{{- $hosts = append $hosts (printf "%s-%d.%s.svc.%s" (include "ringlet.name" $) $i $.Release.Namespace $.Values.clusterDomain) -}}
{{- end -}}
global
  fd-hard-limit 65536
  hard-stop-after 5s
resolvers dns
  parse-resolv-conf
  hold nx 1d
  hold timeout 1d
  hold refused 1d
  hold other 1d
defaults
  mode tcp
  timeout client 24d
  timeout server 24d
  timeout client-fin 30s
  option tcpka
  clitcpka-idle 300s
  clitcpka-intvl 100s
  clitcpka-cnt 3
  srvtcpka-idle 300s
  srvtcpka-intvl 100s
  srvtcpka-cnt 3
  timeout connect 1s
  retries 3
  option redispatch 1
  default-server resolvers dns resolve-prefer {{ if .Values.ipv6 }}ipv6{{ else }}ipv4{{ end }} init-addr none
listen ringlet
  bind {{ if .Values.ipv6 }}:::8100 v4v6{{ else }}:8100{{ end }}
  balance roundrobin
  option httpchk
  http-check send meth GET uri-lf %[nbsrv(ready),iif(/readyz,/healthz)]
  http-check expect error-status L7OKC ! rstring ^(draining|busy)
  http-check expect status 200
  timeout check 1s
  default-server inter 500ms fastinter 1s downinter 500ms fall 2 rise 1 on-marked-down shutdown-sessions
  {{- range $i, $host := $hosts }}
  server member{{ add1 $i }} "{{ $host }}:8102" check port 22222
  {{- end }}
backend ready
  option httpchk GET /readyz
  timeout check 500ms
  default-server inter 250ms fall 1 rise 1
  {{- range $i, $host := $hosts }}
  server member{{ add1 $i }} "{{ $host }}:8102" check port 22222
  {{- end }}
{{- if .Values.web }}
listen web
  bind {{ if .Values.ipv6 }}:::8180 v4v6{{ else }}:8180{{ end }}
  balance roundrobin
  default-server on-marked-down shutdown-sessions
  {{- range $i, $host := $hosts }}
  server member{{ add1 $i }} "{{ $host }}:8104" track ringlet/member{{ add1 $i }}
  {{- end }}
{{- end }}
listen probes
  bind {{ if .Values.ipv6 }}:::8404 v4v6{{ else }}:8404{{ end }}
  mode http
  timeout client 5s
  timeout server 5s
  monitor-uri /self
  http-request set-method GET
  http-request set-uri /healthz
  {{- range $i, $host := $hosts }}
  server member{{ add1 $i }} "{{ $host }}:22222" track ringlet/member{{ add1 $i }}
  {{- end }}
{{- end }}
