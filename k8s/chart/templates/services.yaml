# For gateways; with sidecar.nginx, for clients.
apiVersion: v1
kind: Service
metadata:
  {{- include "starling.metadata" (list . "") | nindent 2 }}
spec:
  selector:
    {{- include "starling.selector" . | nindent 4 }}
  ports:
    {{- if .Values.sidecar.nginx.enabled }}
    - {name: http, port: 80, targetPort: gateway, appProtocol: http}
    {{- else }}
    {{- include "starling.service-ports" . | nindent 4 }}
---
# For clients that keep a connection to each pod, such as an Envoy with STRICT_DNS.
apiVersion: v1
kind: Service
metadata:
  {{- include "starling.metadata" (list . "-nodes") | nindent 2 }}
spec:
  clusterIP: None
  selector:
    {{- include "starling.selector" . | nindent 4 }}
  ports:
    {{- include "starling.service-ports" . | nindent 4 }}
    {{- end }}
---
# For the nodes, to find each other. Before Kubernetes 1.32, a Service does not find the port of a sidecar by name.
apiVersion: v1
kind: Service
metadata:
  {{- include "starling.metadata" (list . "-peers") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "starling.selector" . | nindent 4 }}
  ports:
    {{- $byNumber := .Values.sidecar.nginx.enabled }}
    - {name: rate-limit-dc, port: 4290, protocol: UDP, targetPort: {{ ternary 4290 "rate-limit-dc" $byNumber }}}
    - {name: dc-heartbeat, port: 4291, protocol: UDP, targetPort: {{ ternary 4291 "dc-heartbeat" $byNumber }}}
