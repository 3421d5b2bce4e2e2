{{/* The name of all objects, alone or with a suffix: that of the release, with "starling" in it. Services take 63 characters. */}}
{{- define "starling.name" -}}
{{- $name := .Release.Name -}}
{{- if not (contains "starling" $name) -}}{{- $name = printf "%s-starling" $name -}}{{- end -}}
{{- .Values.fullnameOverride | default $name | trunc 57 | trimSuffix "-" -}}
{{- end -}}

{{/* These can never be changed, so no version is among them. */}}
{{- define "starling.selector" -}}
app.kubernetes.io/name: starling
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{- define "starling.labels" -}}
{{ include "starling.selector" . }}
app.kubernetes.io/component: {{ ternary "gateway" "rate-limiter" .Values.sidecar.nginx.enabled }}
app.kubernetes.io/part-of: starling
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}

{{/* Of an object with a suffix to its name:  include "starling.metadata" (list . "-peers") */}}
{{- define "starling.metadata" -}}
{{- $top := first . -}}
name: {{ include "starling.name" $top }}{{ last . }}
namespace: {{ $top.Release.Namespace }}
labels:
  {{- include "starling.labels" $top | nindent 2 }}
  helm.sh/chart: {{ $top.Chart.Name }}-{{ $top.Chart.Version | replace "+" "_" }}
{{- end -}}

{{/* The files of nginx, name by name. */}}
{{- define "starling.nginx-files" -}}
{{- $files := dict -}}
{{- range $path, $_ := .Files.Glob "files/nginx/*.conf" -}}
{{- $_ := set $files (base $path) ($.Files.Get $path) -}}
{{- end -}}
{{- with .Values.sidecar.nginx.site -}}{{- $_ := set $files "site.conf" . -}}{{- end -}}
{{- toYaml $files -}}
{{- end -}}

{{/* The container that runs a node. k8s/base/deployment.yaml says why each line is there. */}}
{{- define "starling.node" -}}
{{- $nginx := .Values.sidecar.nginx.enabled -}}
{{- $image := .Values.image -}}
name: starling
{{- if $nginx }}
restartPolicy: Always  # a sidecar: nginx starts after the node, and ends before it
{{- end }}
image: {{ if $image.digest }}{{ $image.repository }}@{{ $image.digest }}{{ else }}{{ $image.repository }}:{{ $image.tag | default .Chart.AppVersion }}{{ end }}
{{- with $image.pullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
command: [/usr/bin/starling, node]
env:
  {{- $env := list (list "neighborhood.host" (printf "%s-peers" (include "starling.name" .))) (list "STARLING_CONFIG" "/etc/starling") }}
  {{- if $nginx }}
  {{- $env = append $env (list "STARLING_HTTP_LISTEN" "unix:/run/starling/http.sock") }}
  {{- $env = append $env (list "STARLING_ATTRIBUTES" "principal=X-Api-Key|@client_ip") }}
  {{- $env = append $env (list "STARLING_TRUSTED_HOPS" "1") }}
  {{- end }}
  {{- range $env }}
  {{- if not (hasKey $.Values.env (first .)) }}
  - {name: {{ first . }}, value: {{ last . | quote }}}
  {{- end }}
  {{- end }}
  {{- if not (hasKey .Values.env "STARLING_NODE_NAME") }}
  - name: STARLING_NODE_NAME
    valueFrom: {fieldRef: {fieldPath: metadata.name}}
  {{- end }}
  {{- if not (hasKey .Values.env "STARLING_UNLISTED_TIMEOUT") }}
  - {name: STARLING_UNLISTED_TIMEOUT, value: 45s}
  {{- end }}
  {{- if .Values.adminTokenSecret }}
  - {name: STARLING_ADMIN_TOKEN_FILE, value: /etc/starling-admin/token}
  {{- end }}
  {{- if .Values.keysSecret }}
  - {name: STARLING_KEY_FILE, value: /etc/starling-keys/keys}
  {{- end }}
  {{- range $name, $value := .Values.env }}
  - {name: {{ $name }}, value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }}}
  {{- end }}
ports:
  - {name: http, containerPort: 8080}
  - {name: grpc, containerPort: 8081}
  - {name: admin, containerPort: 9090}
  - {name: rate-limit-dc, containerPort: 4290, protocol: UDP}
  - {name: dc-heartbeat, containerPort: 4291, protocol: UDP}
startupProbe:
  httpGet: {path: /readyz, port: admin}
  periodSeconds: 1
  failureThreshold: 90
readinessProbe:
  httpGet: {path: /readyz, port: admin}
  periodSeconds: 2
  timeoutSeconds: 2
livenessProbe:
  httpGet: {path: /livez, port: admin}
  periodSeconds: 10
  timeoutSeconds: 5
{{- if not $nginx }}
lifecycle:
  preStop:
    sleep: {seconds: {{ .Values.dnsClients | default false | ternary 40 5 }}}
{{- end }}
resources:
  {{- toYaml .Values.resources | nindent 2 }}
securityContext:
  {{- if $nginx }}
  runAsUser: 65532
  runAsGroup: 65532
  {{- end }}
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
volumeMounts:
  - {name: rules, mountPath: /etc/starling, readOnly: true}
  {{- if $nginx }}
  - {name: socket, mountPath: /run/starling}
  {{- end }}
  {{- if .Values.adminTokenSecret }}
  - {name: admin-token, mountPath: /etc/starling-admin, readOnly: true}
  {{- end }}
  {{- if .Values.keysSecret }}
  - {name: keys, mountPath: /etc/starling-keys, readOnly: true}
  {{- end }}
{{- end -}}

{{/* The container of sidecar.nginx. k8s/overlays/sidecar-nginx/deployment.yaml says why each line is there. */}}
{{- define "starling.nginx" -}}
name: nginx
image: {{ .Values.sidecar.nginx.image }}
command: [nginx, -e, stderr, -c, /etc/nginx/starling/nginx.conf]
ports:
  - {name: gateway, containerPort: 8000}
readinessProbe:
  tcpSocket: {port: gateway}
  periodSeconds: 2
livenessProbe:
  tcpSocket: {port: gateway}
  periodSeconds: 10
lifecycle:
  preStop:
    sleep: {seconds: 5}
resources:
  {{- toYaml .Values.sidecar.nginx.resources | nindent 2 }}
securityContext:
  runAsUser: 101
  runAsGroup: 101
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
volumeMounts:
  - {name: nginx, mountPath: /etc/nginx/starling, readOnly: true}
  - {name: socket, mountPath: /run/starling}
  - {name: tmp, mountPath: /tmp}
{{- end -}}
