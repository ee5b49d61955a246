{{- /*
These settings are outside the pod template. Servers that have lost their volumes never get ready, so a rolling update would stop
at the first of them, whereas a container reads a ConfigMap again each time it restarts.
*/}}
{{- if ne .Values.mode "gateways" }}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "parley.metadata" (list . "-restore") | nindent 2 }}
{{- with .Values.restore.from }}
data:
  PARLEY_RESTORE_FROM: {{ include "parley.location" (list $ .) | quote }}
  PARLEY_RESTORE_TO: {{ quote $.Values.restore.to }}
  PARLEY_RESTORE_ALLOW_INCOMPLETE: {{ quote $.Values.restore.allowIncomplete }}
{{- end }}
{{- end }}
