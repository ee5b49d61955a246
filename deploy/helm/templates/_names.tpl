{{- define "parley.name" -}}
{{- $app := .Values.nameOverride | default "parley" }}
{{- .Values.fullnameOverride | default (contains $app .Release.Name | ternary .Release.Name (print .Release.Name "-" $app)) }}
{{- end }}

{{/* Not empty if the chart creates the ServiceAccount. After "helm upgrade --reuse-values", newer values such as this one are missing. */}}
{{- define "parley.createsAccount" -}}
{{ if dig "create" true .Values.serviceAccount }}true{{ end }}
{{- end }}

{{- define "parley.account" -}}
{{ .Values.serviceAccount.name | default (empty (include "parley.createsAccount" .) | ternary "default" (include "parley.name" .)) }}
{{- end }}

{{/* Not empty if the release has gateways. */}}
{{- define "parley.hasGateways" -}}
{{ if or .Values.gateways.replicas (.Values.gateways.autoscaling).enabled }}true{{ end }}
{{- end }}

{{/* The record of the values that cannot be changed. */}}
{{- define "parley.persistence" -}}
{{- $p := .Values.persistence }}
{{- empty $p.existingClaim | ternary (pick $p "size" "storageClass") (pick $p "existingClaim") | toJson }}
{{- end }}

{{/* Takes (list $ COMPONENT). */}}
{{- define "parley.podLabels" -}}
{{- $v := (first .).Values }}
{{- merge (include "parley.selector" . | fromYaml) $v.podLabels ($v.commonLabels | default dict) | toYaml }}
{{- end }}

{{/* The component label of the server pods. It is part of an immutable selector and is copied to the claims, so it records the mode. */}}
{{- define "parley.component" -}}
{{ get (dict "standalone" "standalone" "cluster" "node" "gateways" "gateway") .Values.mode }}
{{- end }}

{{- define "parley.releaseSelector" -}}
app.kubernetes.io/name: {{ .Values.nameOverride | default "parley" | quote }}
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{/* Takes (list $ COMPONENT). */}}
{{- define "parley.selector" -}}
{{ include "parley.releaseSelector" (first .) }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* Takes (list $ SUFFIX), and ends in the labels, so that a caller can add more. */}}
{{- define "parley.metadata" -}}
{{- $ := first . -}}
name: {{ include "parley.name" $ }}{{ last . }}
namespace: {{ quote $.Release.Namespace }}
labels:
  {{- include "parley.releaseSelector" $ | nindent 2 }}
  app.kubernetes.io/managed-by: {{ $.Release.Service }}
  helm.sh/chart: {{ printf "parley-%s" $.Chart.Version | replace "+" "_" | trunc 63 | trimAll "._-" }}
  {{- with omit ($.Values.commonLabels | default dict) "app.kubernetes.io/name" "app.kubernetes.io/instance"
        "app.kubernetes.io/managed-by" "helm.sh/chart" }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}

{{- define "parley.replicas" -}}
{{- if kindIs "invalid" .Values.replicas }}{{ eq .Values.mode "cluster" | ternary 3 1 }}{{ else }}{{ int .Values.replicas }}{{ end }}
{{- end }}

{{/* Each node finds its own entry by its host name. */}}
{{- define "parley.peers" -}}
{{- $name := include "parley.name" . }}
{{- range $i := until (include "parley.replicas" . | int) }}{{ if $i }},{{ end }}{{ $name }}-{{ $i }}.{{ $name }}-peers:7400{{ end }}
{{- end }}

{{- define "parley.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion | replace "+" "_" }}
{{- with .Values.image.digest }}@{{ . }}{{ end }}
{{- end }}

{{/* The name of the Secret with the token keys; empty if only an identity provider's keys are used. */}}
{{- define "parley.keysSecret" -}}
{{- if eq .Values.mode "gateways" }}
{{- else if .Values.auth.existingSecret }}{{ .Values.auth.existingSecret }}
{{- else if not .Values.settings.issuer }}{{ include "parley.name" . }}-keys{{ end }}
{{- end }}

{{- define "parley.clusterSecret" -}}
{{ .Values.cluster.existingSecret | default (printf "%s-cluster" (include "parley.name" .)) }}
{{- end }}

{{- define "parley.job" -}}
{{ .Release.Namespace }}/{{ include "parley.name" . }}
{{- end }}
