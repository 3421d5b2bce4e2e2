{{- if .Values.networkPolicy.enabled }}
{{- $nginx := .Values.sidecar.nginx.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "starling.metadata" (list . "") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "starling.selector" . | nindent 6 }}
  policyTypes: {{ ternary "[Ingress]" "[Ingress, Egress]" $nginx }}
  ingress:
    {{- if $nginx }}
    - ports:
        - {protocol: TCP, port: 8000}
    {{- end }}
    - from:
        - podSelector:
            matchLabels:
              {{- include "starling.selector" . | nindent 14 }}
      ports:
        - {protocol: UDP, port: 4290}
        - {protocol: UDP, port: 4291}
    {{- if not $nginx }}
    - from:
        - namespaceSelector: {}
          podSelector:
            matchLabels: {starling-client: "true"}
      ports:
        - {protocol: TCP, port: 8080}
        - {protocol: TCP, port: 8081}
        {{- if (.Values.spoe).enabled }}
        - {protocol: TCP, port: 8082}
        {{- end }}
        {{- if (.Values.report).enabled }}
        - {protocol: UDP, port: 4292}
        {{- end }}
    {{- end }}
    - from:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: {{ .Values.networkPolicy.monitoringNamespace }}}
      ports:
        - {protocol: TCP, port: 9090}
        {{- if (.Values.tls).admin }}
        - {protocol: TCP, port: 9091}
        {{- end }}
  {{- /* nginx must reach its backend, wherever that is. */}}
  {{- if not $nginx }}
  egress:
    - to:
        - podSelector:
            matchLabels:
              {{- include "starling.selector" . | nindent 14 }}
      ports:
        - {protocol: UDP, port: 4290}
        - {protocol: UDP, port: 4291}
    - ports:
        - {protocol: UDP, port: 53}
        - {protocol: TCP, port: 53}
  {{- end }}
{{- end }}
