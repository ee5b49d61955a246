{{- if (.Values.metrics.dashboards).enabled }}
{{- $metadata := include "parley.metadata" (list . "-dashboards") | fromYaml }}
apiVersion: v1
kind: ConfigMap
metadata: {{- merge $metadata (pick .Values.metrics.dashboards "labels" "annotations") | toYaml | nindent 2 }}
data:
  parley-overview.json: {{ .Files.Get "files/overview.json" | mustFromJson | toRawJson | quote }}
  parley.json: {{ .Files.Get "files/parley.json" | mustFromJson | toRawJson | quote }}
{{- end }}
