{{- if (.Values.convert).enabled }}
{{- /* The Job is the first node's pod, with its settings and its volume, but with another command and no sidecar. */}}
{{- $pod := include "parley.pod" (list . "node") | fromYaml }}
{{- $container := omit (first $pod.spec.containers) "ports" "startupProbe" "livenessProbe" "readinessProbe" }}
{{- $address := include "parley.peers" . | splitList "," | first }}
{{- $_ := set $container "args" (concat (list "cluster" "init" "--cluster-advertise" $address) (.Values.convert.args | default list)) }}
{{- $data := dict "name" "data" "persistentVolumeClaim" (dict "claimName" (printf "data-%s-0" (include "parley.name" .))) }}
{{- $_ := set $pod.spec "containers" (list $container) }}
{{- $_ := set $pod.spec "volumes" (append $pod.spec.volumes $data) }}
{{- $_ := set $pod.spec "restartPolicy" "Never" }}
{{- $_ := set $pod.metadata.labels "app.kubernetes.io/component" "convert" }}
apiVersion: batch/v1
kind: Job
metadata: {{- include "parley.metadata" (list . "-convert") | nindent 2 }}
spec:
  backoffLimit: 0
  template: {{- toYaml $pod | nindent 4 }}
{{- end }}
