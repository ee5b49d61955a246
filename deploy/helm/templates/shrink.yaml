{{- if eq .Values.mode "cluster" }}
{{- $name := include "parley.name" . }}
{{- $replicas := include "parley.replicas" . | int }}
# Records the number of nodes for the hook, and for the next installation on the retained volumes.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "parley.metadata" (list . "-size") | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
data:
  PARLEY_CURRENT_SIZE: "{{ $replicas }}"
{{- /*
The Job retires the nodes that go, and takes back retired ones that stay. An upgrade skips it only if lookup shows the same size,
and no Job that failed halfway. A rollback runs the hooks as they were rendered for its revision, so it always needs this one.
For the same reason, the Job reads the current size when it runs, which is before the ConfigMap changes. Argo CD also runs it before
the first installation, when neither the ConfigMap nor the Secret exists.
*/}}
{{- $installed := include "parley.installedReplicas" . | int }}
{{- $resize := or (ne $installed $replicas) (lookup "batch/v1" "Job" .Release.Namespace (print $name "-shrink")) }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "parley.metadata" (list . "-shrink") | nindent 2 }}
  annotations:
    helm.sh/hook: {{ if $resize }}pre-upgrade,{{ end }}pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {{- include "parley.podLabels" (list . "shrink") | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "parley.podDefaults" . | nindent 6 }}
      restartPolicy: Never
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with (.Values.affinity).nodeAffinity }}
      affinity:
        nodeAffinity: {{- toYaml . | nindent 10 }}
      {{- end }}
      containers:
        - {{ include "parley.containerDefaults" . | indent 10 | trim }}
          args: [cluster, shrink, --to, "{{ $replicas }}", --if-installed, --only, "{{ $name }}-*.{{ $name }}-peers:7400"]
          envFrom:
            - configMapRef: {name: {{ $name }}-size, optional: true}
          env:
            - name: PARLEY_PEERS
              value: {{ include "parley.peers" . | quote }}
            {{- with .Values.shardReplicas }}
            - name: PARLEY_REPLICAS
              value: "{{ int . }}"
            {{- end }}
            - name: PARLEY_CLUSTER_CREDENTIALS
              value: /etc/parley/cluster
          resources:
            requests: {cpu: 50m, memory: 128Mi}
            limits: {memory: 128Mi}
          volumeMounts:
            - {name: cluster, mountPath: /etc/parley/cluster, readOnly: true}
      volumes:
        - name: cluster
          secret:
            secretName: {{ include "parley.clusterSecret" . | quote }}
            optional: true
            defaultMode: 288 # 0440
            {{ include "parley.clusterItems" . }}
{{- end }}
