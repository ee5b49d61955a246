{{/* Takes (list $ LOCATION), and adds the parameters of an S3-compatible server. */}}
{{- define "parley.location" -}}
{{- $s3 := (first .).Values.s3 }}
{{- $location := last . }}
{{- if and (hasPrefix "s3://" $location) (not (regexMatch "[?&]endpoint=" $location)) }}
  {{- $parameters := list }}
  {{- with $s3.endpoint }}{{ $parameters = append $parameters (print "endpoint=" .) }}{{ end }}
  {{- if and $s3.pathStyle (not (regexMatch "[?&]style=" $location)) }}{{ $parameters = append $parameters "style=path" }}{{ end }}
  {{- with $parameters }}{{ $location = print $location (contains "?" $location | ternary "&" "?") (join "&" .) }}{{ end }}
{{- end }}
{{- $location }}
{{- end }}

{{/* The text of a setting. Helm reads numbers as floats, and only toJson prints a large one without an exponent. */}}
{{- define "parley.text" -}}
{{- if kindIs "string" . }}{{ . }}
{{- else if and (kindIs "slice" .) (not (kindIs "map" (first .))) }}
  {{- range $i, $item := . }}{{ if $i }},{{ end }}{{ include "parley.text" $item }}{{ end }}
{{- else }}{{ toRawJson . }}{{ end }}
{{- end }}

{{- define "parley.variable" -}}
PARLEY_{{ upper . | replace "-" "_" }}
{{- end }}

{{/* What the client port speaks. */}}
{{- define "parley.scheme" -}}
http{{ if or .Values.tls.existingSecret (and (eq .Values.mode "standalone") .Values.settings.domain) }}s{{ end }}
{{- end }}

{{/* The settings that the chart sets, each with the value to use instead. */}}
{{- define "parley.owned" -}}
config: settings
data: persistence
listen: service.port
admin-listen: metrics.enabled
keys: auth.existingSecret
tls-cert: tls.existingSecret
tls-key: tls.existingSecret
peers: replicas
cluster-listen: mode
cluster-advertise: mode
cluster-previous-address: mode
cluster-join: replicas
cluster-credentials: cluster.existingSecret
shards: shards
replicas: shardReplicas
zone: zones.label
media-store: media.store
archive: archive.store
backup-location: backup.location
backup-key-file: backup.keySecret
backup-every: backup.every
backup-keep-last: backup.keepLast
backup-keep-daily: backup.keepDaily
backup-keep-weekly: backup.keepWeekly
backup-keep-monthly: backup.keepMonthly
backup-keep-yearly: backup.keepYearly
backup-keep-log: backup.keepLog
restore-from: restore.from
restore-to: restore.to
restore-allow-incomplete: restore.allowIncomplete
livekit-url: livekit.url
livekit-api-url: livekit.apiUrl
livekit-key-file: livekit.keySecret
redis: redis.addresses
kafka-brokers: kafka.brokers
kafka-topic: kafka.topic
kafka-sasl: kafka.sasl
{{- range list "redis" "kafka" }}
{{ . }}-user: {{ . }}.user
{{ . }}-password-file: {{ . }}.passwordSecret
{{ . }}-tls: {{ . }}.tls.enabled
{{ . }}-tls-ca: {{ . }}.tls.caSecret
{{ . }}-tls-cert: {{ . }}.tls.clientSecret
{{ . }}-tls-key: {{ . }}.tls.clientSecret
{{- end }}
{{- end }}

{{/*
Takes (list $ COMPONENT). Returns JSON with the pod's "settings", and its "secrets" by their directory below /etc/parley.
Settings are passed as variables, because an older image ignores those that it does not know.
*/}}
{{- define "parley.configuration" -}}
{{- $ := first . }}
{{- $v := $.Values }}
{{- $server := ne (last .) "gateway" }}
{{- $own := dict "listen" "0.0.0.0:8080" }}
{{- $secrets := dict }}
{{- if $v.metrics.enabled }}{{ $_ := set $own "admin-listen" "0.0.0.0:8081" }}{{ end }}
{{- with $v.tls.existingSecret }}
  {{- $_ := set $secrets "tls" . }}
  {{- $_ := merge $own (dict "tls-cert" "/etc/parley/tls/tls.crt" "tls-key" "/etc/parley/tls/tls.key") }}
{{- end }}
{{- if ne $v.mode "standalone" }}
  {{- $_ := set $secrets "cluster" (include "parley.clusterSecret" $) }}
  {{- $_ := merge $own (dict "peers" ($v.gateways.peers | default (include "parley.peers" $)) "cluster-credentials" "/etc/parley/cluster") }}
{{- end }}
{{- if eq (last .) "node" }}
  {{- $_ := merge $own (dict "cluster-listen" "0.0.0.0:7400" "cluster-join" true "replicas" $v.shardReplicas) }}
  {{- if gt (int $v.shards) 1 }}{{ $_ := set $own "shards" $v.shards }}{{ end }}
{{- end }}
{{- $_ := set $own "redis" $v.redis.addresses }}
{{- if $server }}
  {{- with include "parley.keysSecret" $ }}
    {{- $_ := set $secrets "keys" . }}
    {{- $_ := set $own "keys" "/etc/parley/keys/keys.json" }}
  {{- end }}
  {{- with $v.livekit }}
    {{- if and .url .keySecret }}
      {{- $_ := set $secrets "livekit" .keySecret }}
      {{- $_ := merge $own (dict "livekit-url" .url "livekit-api-url" .apiUrl "livekit-key-file" "/etc/parley/livekit/livekit.key") }}
    {{- else if or .url .apiUrl .keySecret }}
      {{- fail "calls need both livekit.url and livekit.keySecret" }}
    {{- end }}
  {{- end }}
  {{- with $v.backup.keySecret }}
    {{- $_ := set $secrets "backup" . }}
    {{- $_ := set $own "backup-key-file" "/etc/parley/backup/backup.key" }}
  {{- end }}
  {{- range $name, $location := dict "media-store" $v.media.store "archive" $v.archive.store "backup-location" $v.backup.location }}
    {{- $_ := set $own $name (include "parley.location" (list $ $location)) }}
  {{- end }}
  {{- $_ := merge $own (dict "data" "/data/parley" "backup-every" $v.backup.every "backup-keep-log" $v.backup.keepLog
        "backup-keep-last" $v.backup.keepLast "backup-keep-daily" $v.backup.keepDaily
        "backup-keep-weekly" $v.backup.keepWeekly "backup-keep-monthly" $v.backup.keepMonthly "backup-keep-yearly" $v.backup.keepYearly
        "kafka-brokers" $v.kafka.brokers "kafka-topic" $v.kafka.topic "kafka-sasl" $v.kafka.sasl) }}
{{- end }}
{{- range $name := $server | ternary (list "redis" "kafka") (list "redis") }}
  {{- $service := get $v $name }}
  {{- $_ := merge $own (dict (print $name "-user") $service.user (print $name "-tls") $service.tls.enabled) }}
  {{- with $service.passwordSecret }}
    {{- $_ := set $secrets $name . }}
    {{- $_ := set $own (print $name "-password-file") (printf "/etc/parley/%s/password" $name) }}
  {{- end }}
  {{- with $service.tls.caSecret }}
    {{- $_ := set $secrets (print $name "-ca") . }}
    {{- $_ := set $own (print $name "-tls-ca") (printf "/etc/parley/%s-ca/ca.crt" $name) }}
  {{- end }}
  {{- with $service.tls.clientSecret }}
    {{- $_ := set $secrets (print $name "-client") . }}
    {{- $_ := set $own (print $name "-tls-cert") (printf "/etc/parley/%s-client/tls.crt" $name) }}
    {{- $_ := set $own (print $name "-tls-key") (printf "/etc/parley/%s-client/tls.key" $name) }}
  {{- end }}
{{- end }}
{{- range $v.secretFiles }}{{ $_ := set $secrets (print "secrets/" .) . }}{{ end }}
{{- $settings := dict }}
{{- range $name, $value := $own }}{{ if $value }}{{ $_ := set $settings $name (include "parley.text" $value) }}{{ end }}{{ end }}
{{- range $name, $value := $v.settings }}
  {{- if not (kindIs "invalid" $value) }}{{ $_ := set $settings $name (include "parley.text" $value) }}{{ end }}
{{- end }}
{{- toJson (dict "settings" $settings "secrets" $secrets) }}
{{- end }}
