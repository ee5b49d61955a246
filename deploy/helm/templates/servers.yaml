{{- include "parley.checkValues" . }}
{{- include "parley.checkInstalled" . }}
{{- $server := list . (include "parley.component" .) }}
{{- if include "parley.createsAccount" . }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- set (include "parley.metadata" (list . "") | fromYaml) "name" (include "parley.account" .) | toYaml | nindent 2 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
{{- end }}
{{- if and (ne .Values.mode "gateways") (not (.Values.convert).enabled) }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "parley.metadata" (list . "") | nindent 2 }}
  annotations:
    parley/persistence: {{ include "parley.persistence" . | quote }}
spec:
  replicas: {{ include "parley.replicas" . }}
  serviceName: {{ include "parley.name" . }}-peers
  podManagementPolicy: Parallel # no node is ready alone; updates still replace one pod at a time
  minReadySeconds: 10
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels: {{- include "parley.selector" $server | nindent 6 }}
  template: {{- include "parley.pod" $server | nindent 4 }}
  {{- if not .Values.persistence.existingClaim }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ quote .Values.persistence.size }}
  {{- end }}
{{- end }}
