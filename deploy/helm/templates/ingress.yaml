{{- if .Values.ingress.enabled }}
{{- /* The server enforces its own limits on bodies, so the proxy passes them through. */}}
{{- $annotations := dict }}
{{- range $name, $value := dict "proxy-read-timeout" "3600" "proxy-send-timeout" "3600" "proxy-body-size" "0"
      "proxy-request-buffering" "off" "backend-protocol" (include "parley.scheme" . | upper) }}
  {{- $_ := set $annotations (print "nginx.ingress.kubernetes.io/" $name) $value }}
{{- end }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  {{- include "parley.metadata" (list . "") | nindent 2 }}
  annotations: {{- mergeOverwrite $annotations .Values.ingress.annotations | toYaml | nindent 4 }}
spec:
  {{- with .Values.ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- with .Values.ingress.tlsSecret }}
  tls:
    - hosts: [{{ quote $.Values.ingress.host }}]
      secretName: {{ quote . }}
  {{- end }}
  rules:
    - host: {{ quote .Values.ingress.host }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: {{ include "parley.name" . }}
                port: {number: {{ int .Values.service.port }}}
{{- end }}
