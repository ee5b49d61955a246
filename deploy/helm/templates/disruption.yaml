{{- if .Values.disruptionBudget }}
{{- range $component := list (and (eq .Values.mode "cluster") "node") (and (include "parley.hasGateways" .) "gateway") | compact }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "parley.metadata" (list $ (eq $component "node" | ternary "" "-gateway")) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "parley.selector" (list $ $component) | nindent 6 }}
{{- end }}
{{- end }}
