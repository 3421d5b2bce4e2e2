{{/*
The field `replicas` of the workload .Kind, or nothing.

With an autoscaler the field should be absent. But when an upgrade removes it, Kubernetes sets it to 1, and one pod holds all counts.
So the chart repeats the number that runs. With server-side apply (Helm 4) it stops when the autoscaler has taken the field over,
because a rollback to an old number would then be a conflict. `helm template` sees no cluster and leaves the field out.
*/}}
{{- define "starling.replicas" -}}
{{- if not .Values.hpa.enabled -}}
  {{- .Values.replicas -}}
{{- else -}}
  {{- $other := eq .Kind "Deployment" | ternary "StatefulSet" "Deployment" -}}
  {{- with lookup "apps/v1" .Kind .Release.Namespace (include "starling.workload-name" (list . .Kind)) -}}
    {{- $applied := false -}}
    {{- $owned := false -}}
    {{- range .metadata.managedFields -}}
      {{- if eq .operation "Apply" -}}
        {{- $applied = true -}}
        {{- $owned = or $owned (hasKey (dig "fieldsV1" "f:spec" dict .) "f:replicas") -}}
      {{- end -}}
    {{- end -}}
    {{- if or $owned (not $applied) }}{{ .spec.replicas }}{{ end -}}
  {{- else -}}
    {{- /* After a move, the new workload begins with as many pods as the old one has. */ -}}
    {{- with lookup "apps/v1" $other .Release.Namespace (include "starling.workload-name" (list . $other)) }}{{ .spec.replicas }}{{ end -}}
  {{- end -}}
{{- end -}}
{{- end -}}
