{{- $job := include "parley.job" . }}
{{- $metadata := include "parley.metadata" (list . "") | fromYaml }}
{{- $_ := merge $metadata.labels .Values.metrics.labels }}
{{- if .Values.metrics.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {{- toYaml $metadata | nindent 2 }}
spec:
  selector:
    matchLabels: {{- include "parley.releaseSelector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      interval: {{ .Values.metrics.interval }}
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ quote $job }}}
        # A pod keeps its name across restarts, but not its address.
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}
{{- if .Values.metrics.rules }}
{{- /* An autoscaler removes gateways on purpose. */}}
{{- $disabled := append .Values.metrics.disabledAlerts (and (.Values.gateways.autoscaling).enabled "ParleyGatewayGone") }}
{{- $groups := list }}
{{- range $group := (.Files.Get "files/parley.rules.yml" | fromYaml).groups }}
  {{- $rules := list }}
  {{- range $rule := $group.rules }}
    {{- if not (has $rule.alert $disabled) }}
      {{- /* Every metric gets the job as a matcher, which is then joined with the matchers that it had. */}}
      {{- $matcher := printf "{job=%q}" $job }}
      {{- $expr := regexReplaceAll "\\b((parley|process|go)_\\w+|up)\\b" $rule.expr (print "${1}" $matcher) }}
      {{- $_ := set $rule "expr" (replace (print $matcher "{") (printf "{job=%q," $job) $expr) }}
      {{- $_ := set $rule "labels" (merge (dict "namespace" $.Release.Namespace) $rule.labels) }}
      {{- $rules = append $rules $rule }}
    {{- end }}
  {{- end }}
  {{- if $rules }}{{ $groups = append $groups (set $group "rules" $rules) }}{{ end }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{- toYaml $metadata | nindent 2 }}
spec:
  groups: {{- toYaml $groups | nindent 4 }}
{{- end }}
