{{- if include "parley.hasGateways" . }}
{{- $scaling := .Values.gateways.autoscaling | default dict }}
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "parley.metadata" (list . "-gateway") | nindent 2 }}
spec:
  {{- if not $scaling.enabled }}
  replicas: {{ int .Values.gateways.replicas }}
  {{- end }}
  minReadySeconds: 10
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels: {{- include "parley.selector" (list . "gateway") | nindent 6 }}
  template: {{- include "parley.pod" (list . "gateway") | nindent 4 }}
{{- if $scaling.enabled }}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {{- include "parley.metadata" (list . "-gateway") | nindent 2 }}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: {{ include "parley.name" . }}-gateway}
  minReplicas: {{ int $scaling.minReplicas }}
  maxReplicas: {{ int $scaling.maxReplicas }}
  metrics:
    {{- range $name, $target := dict "cpu" $scaling.targetCPUUtilizationPercentage "memory" $scaling.targetMemoryUtilizationPercentage }}
    {{- if $target }}
    - type: Resource
      resource:
        name: {{ $name }}
        target: {type: Utilization, averageUtilization: {{ int $target }}}
    {{- end }}
    {{- end }}
    {{- with $scaling.metrics }}{{ toYaml . | nindent 4 }}{{ end }}
  {{- with $scaling.behavior }}
  behavior: {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
{{- end }}
