{{- with .Values.hpa }}
{{- if .enabled }}
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  {{- include "starling.metadata" (list $ "") | nindent 2 }}
spec:
  {{- $kind := include "starling.kind" $ }}
  scaleTargetRef: {apiVersion: apps/v1, kind: {{ $kind }}, name: {{ include "starling.workload-name" (list $ $kind) }}}
  minReplicas: {{ .minReplicas }}
  maxReplicas: {{ .maxReplicas }}
  metrics:
    - type: Resource
      resource:
        name: cpu
        target: {type: AverageValue, averageValue: {{ .cpu }}}
  behavior:
    scaleUp:
      policies: [{type: Pods, value: 2, periodSeconds: 30}]
    scaleDown:
      stabilizationWindowSeconds: 600
      policies: [{type: Pods, value: 1, periodSeconds: 120}]
{{- end }}
{{- end }}
