{{- /* One workload, or both while savedCounts.moving is set. Their pods have the same labels, so they are one cluster. */}}
{{- $kinds := (.Values.savedCounts).moving | default false | ternary (list "Deployment" "StatefulSet") (list (include "starling.kind" .)) }}
{{- range $kind := $kinds }}
{{- with dict "Kind" $kind "Values" $.Values "Release" $.Release "Chart" $.Chart "Files" $.Files "Capabilities" $.Capabilities }}
{{- $nginx := .Values.sidecar.nginx.enabled }}
{{- $stateful := eq $kind "StatefulSet" }}
---
apiVersion: apps/v1
kind: {{ $kind }}
metadata:
  {{- $metadata := include "starling.metadata" (list . "") | fromYaml }}
  {{- set $metadata "name" (include "starling.workload-name" (list . $kind)) | toYaml | nindent 2 }}
spec:
  {{- with include "starling.replicas" . }}
  replicas: {{ . }}
  {{- end }}
  minReadySeconds: {{ .Values.dnsClients | default false | ternary 40 15 }}
  selector:
    matchLabels:
      {{- include "starling.selector" . | nindent 6 }}
  {{- if $stateful }}
  serviceName: {{ include "starling.name" . }}-peers
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: counts}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.savedCounts.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.savedCounts.size | default "1Gi" | quote }}}}
  {{- else }}
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  {{- end }}
  template:
    metadata:
      labels:
        {{- merge (fromYaml (include "starling.labels" .)) .Values.podLabels (.Values.commonLabels | default dict) | toYaml | nindent 8 }}
      {{- $annotations := .Values.podAnnotations }}
      {{- /* nginx reads its files only at start, so a change of them must restart the pods. */}}
      {{- if $nginx }}
      {{- $annotations = merge (dict "checksum/nginx" (include "starling.nginx-files" . | sha256sum)) $annotations }}
      {{- end }}
      {{- with $annotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ include "starling.name" . }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds | default (.Values.dnsClients | default false | ternary 65 60) }}
      securityContext:
        {{- $ids := ternary (dict) (dict "runAsUser" 65532 "runAsGroup" 65532) $nginx }}
        {{- if or .Values.keysSecret .Values.adminTokenSecret (.Values.tls).secret .Values.extraVolumes $stateful }}
        {{- $_ := set $ids "fsGroup" 65532 }}
        {{- end }}
        {{- include "starling.pod-security" (list . $ids) | nindent 8 }}
      {{- with include "starling.placement" . }}{{ trim . | nindent 6 }}{{ end }}
      {{- with .Values.affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
        {{- with .Values.topologySpreadConstraints }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
        - maxSkew: 1
          topologyKey: {{ . }}
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- include "starling.selector" $ | nindent 14 }}
        {{- end }}
        {{- end }}
      {{- if $nginx }}
      initContainers:
        - {{ include "starling.node" . | indent 10 | trim }}
      containers:
        - {{ include "starling.nginx" . | indent 10 | trim }}
      {{- else }}
      containers:
        - {{ include "starling.node" . | indent 10 | trim }}
      {{- end }}
      volumes:
        - name: rules
          {{- if and .Values.rulesConfigMap (kindIs "slice" .Values.rulesConfigMap) }}
          projected:
            sources:
              {{- range .Values.rulesConfigMap }}
              - configMap: {name: {{ quote . }}}
              {{- end }}
          {{- else }}
          configMap: {name: {{ .Values.rulesConfigMap | default (printf "%s-rules" (include "starling.name" .)) }}}
          {{- end }}
        {{- if $nginx }}
        - name: nginx
          configMap: {name: {{ include "starling.name" . }}-nginx}
        - name: socket
          emptyDir: {medium: Memory, sizeLimit: 1Mi}
        - name: tmp
          emptyDir: {}
        {{- end }}
        {{- with .Values.adminTokenSecret }}
        - name: admin-token
          secret: {secretName: {{ . }}, defaultMode: 0440}
        {{- end }}
        {{- with .Values.keysSecret }}
        - name: keys
          secret: {secretName: {{ . }}, defaultMode: 0440}
        {{- end }}
        {{- with (.Values.tls).secret }}
        - name: tls
          secret: {secretName: {{ . }}, defaultMode: 0440}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
{{- end }}
