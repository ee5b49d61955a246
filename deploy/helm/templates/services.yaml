{{- $component := include "parley.component" . }}
{{- $gateways := and (not (empty (include "parley.hasGateways" .))) .Values.gateways.serve -}}
apiVersion: v1
kind: Service
metadata:
  {{- include "parley.metadata" (list . "") | nindent 2 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  {{- range $name := list "externalTrafficPolicy" "loadBalancerClass" "loadBalancerSourceRanges" }}
  {{- with get $.Values.service $name }}
  {{ $name }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  selector: {{- include "parley.selector" (list . ($gateways | ternary "gateway" $component)) | nindent 4 }}
  ports:
    - name: {{ include "parley.scheme" . }}
      port: {{ int .Values.service.port }}
      targetPort: http
      {{- with .Values.service.nodePort }}
      nodePort: {{ int . }}
      {{- end }}
      {{- with .Values.service.appProtocol }}
      appProtocol: {{ quote . }}
      {{- end }}
{{- if ne .Values.mode "gateways" }}
---
apiVersion: v1
kind: Service
metadata: {{- include "parley.metadata" (list . "-peers") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # a node is ready only after it has reached the others
  selector: {{- include "parley.selector" (list . $component) | nindent 4 }}
  {{- if eq .Values.mode "cluster" }}
  ports:
    - {name: cluster, port: 7400, targetPort: cluster}
  {{- end }}
{{- end }}
