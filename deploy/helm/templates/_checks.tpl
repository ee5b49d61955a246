{{/* Fails for values that cannot work. values.schema.json checks the types. */}}
{{- define "parley.checkValues" -}}
{{- $v := .Values }}
{{- $name := include "parley.name" . }}
{{- if gt (len $name) 52 }}
  {{- fail (printf "the name %s has %d characters, and a StatefulSet's can have 52; use a shorter release name or fullnameOverride"
        $name (len $name)) }}
{{- else if not (regexMatch "^[a-z][a-z0-9-]*$" $name) }}
  {{- fail (printf "the name %s is not valid for a Service; use a release name that starts with a letter and has no dots" $name) }}
{{- end }}
{{- include "parley.checkSize" . }}
{{- include "parley.checkSettings" . }}
{{- include "parley.checkLocations" . }}
{{- range $service, $list := dict "redis" "addresses" "kafka" "brokers" }}
  {{- $s := get $v $service }}
  {{- if and (not (get $s $list)) (or $s.user $s.passwordSecret $s.sasl $s.topic $s.tls.enabled $s.tls.caSecret $s.tls.clientSecret) }}
    {{- fail (printf "the %s values need %s.%s" $service $service $list) }}
  {{- end }}
{{- end }}
{{- if and $v.ingress.enabled (not $v.ingress.host) }}
  {{- fail "ingress.enabled needs ingress.host, such as chat.example.com" }}
{{- else if and $v.service.externalTrafficPolicy (eq $v.service.type "ClusterIP") }}
  {{- fail "service.externalTrafficPolicy needs service.type LoadBalancer or NodePort" }}
{{- else if and $v.service.nodePort (eq $v.service.type "ClusterIP") }}
  {{- fail "service.nodePort needs service.type LoadBalancer or NodePort" }}
{{- else if and (or $v.service.loadBalancerClass $v.service.loadBalancerSourceRanges) (ne $v.service.type "LoadBalancer") }}
  {{- fail "service.loadBalancerClass and service.loadBalancerSourceRanges need service.type LoadBalancer" }}
{{- else if and ($v.httpRoute).enabled (not $v.httpRoute.parentRefs) }}
  {{- fail "httpRoute.enabled needs httpRoute.parentRefs, such as [{name: my-gateway}]" }}
{{- else if and ($v.regions).label (eq $v.mode "standalone") }}
  {{- fail "regions.label needs mode=cluster or mode=gateways" }}
{{- else if and ($v.regions).label (hasKey $v.settings "region") }}
  {{- fail "settings.region gives all pods one region; remove it or regions.label" }}
{{- else if and $v.settings.domain (or (eq $v.mode "cluster") $v.tls.existingSecret) }}
  {{- fail "settings.domain needs mode=standalone, and excludes tls.existingSecret; remove it, and use that Secret or an Ingress" }}
{{- else if get $v.settings "redirect-listen" }}
  {{- fail "settings.redirect-listen has no port in the Service; redirect at an Ingress or a Gateway" }}
{{- else if and $v.persistence.existingClaim (ne $v.mode "standalone") }}
  {{- fail (printf "persistence.existingClaim needs mode=standalone; a cluster adopts claims named data-%s-0 and so on" $name) }}
{{- else if and ($v.convert).enabled (or (ne $v.mode "cluster") (gt (int $v.shards) 1) (include "parley.hasGateways" .)) }}
  {{- fail "convert.enabled needs mode=cluster with one shard and no gateways; split it and add gateways afterwards" }}
{{- else if and (or $v.metrics.podMonitor $v.metrics.rules) (not $v.metrics.enabled) }}
  {{- fail "metrics.podMonitor and metrics.rules need metrics.enabled=true" }}
{{- else if regexMatch "^v?0\\.[1-6]\\.[0-9]+" $v.image.tag }}
  {{- fail (printf "image.tag is %s, but the chart needs 0.7.0 or later; see docs/operate/upgrading.md" $v.image.tag) }}
{{- end }}
{{- range $v.metrics.disabledAlerts }}
  {{- if not (contains (printf "alert: %s\n" .) ($.Files.Get "files/parley.rules.yml")) }}
    {{- fail (printf "metrics.disabledAlerts: there is no alert %s; see docs/reference/alerts.md" .) }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "parley.checkSize" -}}
{{- $v := .Values }}
{{- $replicas := include "parley.replicas" . | int }}
{{- $copies := int $v.shardReplicas }}
{{- $partitions := $v.settings.partitions | default 256 | int }}
{{- $scaling := $v.gateways.autoscaling | default dict }}
{{- if and $scaling.enabled (or (not $scaling.minReplicas) (gt (int $scaling.minReplicas) (int $scaling.maxReplicas))) }}
  {{- fail "gateways.autoscaling.minReplicas must be between 1 and maxReplicas" }}
{{- else if eq $v.mode "gateways" }}
  {{- if not (and $v.gateways.peers $v.cluster.existingSecret (include "parley.hasGateways" .)) }}
    {{- fail "mode=gateways needs gateways.peers, cluster.existingSecret, and gateways.replicas or gateways.autoscaling.enabled" }}
  {{- else if or $v.replicas (gt (int $v.shards) 1) $copies $v.media.store $v.archive.store $v.backup.location $v.restore.from
        $v.kafka.brokers }}
    {{- fail "mode=gateways runs no server; set replicas, shards, media, archive, backup, restore and kafka in the cluster's release" }}
  {{- end }}
{{- else if $v.gateways.peers }}
  {{- fail "gateways.peers needs mode=gateways" }}
{{- else if eq $v.mode "standalone" }}
  {{- if ne $replicas 1 }}
    {{- fail (printf "replicas is %d, but a standalone server is one pod; for 3 or more, install with mode=cluster" $replicas) }}
  {{- else if or (gt (int $v.shards) 1) $copies (include "parley.hasGateways" .) $v.cluster.existingSecret }}
    {{- fail "shards, shardReplicas, gateways and cluster.existingSecret need mode=cluster" }}
  {{- end }}
{{- else if lt $replicas 3 }}
  {{- fail (printf "replicas is %d, but a cluster needs at least 3 nodes to keep a majority when one stops" $replicas) }}
{{- else if gt $copies $replicas }}
  {{- fail (printf "shardReplicas (%d) must be at most replicas (%d)" $copies $replicas) }}
{{- else if gt (int $v.shards) $partitions }}
  {{- fail (printf "shards (%d) must be at most the number of partitions (%d)" (int $v.shards) $partitions) }}
{{- else if $v.settings.gateways }}
  {{- fail "settings.gateways is for a standalone server; in a cluster, use gateways.replicas" }}
{{- end }}
{{- end }}

{{- define "parley.checkSettings" -}}
{{- $v := .Values }}
{{- $owned := include "parley.owned" . | fromYaml }}
{{- $reference := .Files.Get "files/configuration.txt" }}
{{- /* These accept all that the server does, which checks the units and ranges. */}}
{{- $forms := dict "bool" "^(true|false|yes|no|on|off|[01tf])$" "int" "^[-+]?[0-9][0-9a-fox_]*$" "float" "^[-+]?[0-9.][-+0-9.e]*$"
      "duration" "^[-+]?(0|([0-9.]+ ?[a-zµμ]+ ?)+)$" "size" "^\\+?[0-9.]+ ?([kmgt]i?)?b?$" }}
{{- $taken := dict }}
{{- range $name, $value := $owned }}{{ $_ := set $taken (include "parley.variable" $name) $value }}{{ end }}
{{- range $name, $value := $v.settings }}
  {{- $variable := include "parley.variable" $name }}
  {{- if hasKey $owned $name }}
    {{- fail (printf "settings.%s is set by the chart; use the value %s" $name (get $owned $name)) }}
  {{- else if not (contains (printf "| `%s` | `%s` |" $name $variable) $reference) }}
    {{- fail (printf "settings.%s is not a setting; docs/reference/configuration.md lists the keys" $name) }}
  {{- else if and $value (has $name (list "dev" "dev-on-production-data")) }}
    {{- fail (printf "settings.%s would let anyone sign in as any user; the chart does not run development mode" $name) }}
  {{- end }}
  {{- $type := regexFind (printf "`%s` \\| [a-z]+" $variable) $reference | splitList " " | last }}
  {{- $text := include "parley.text" $value | lower | trimAll " \"'" }}
  {{- with and $value (not (contains "$(" $text)) (get $forms $type) }}
    {{- if not (regexMatch . $text) }}
      {{- fail (printf "settings.%s (%v) is not a valid %s; docs/reference/configuration.md has the formats" $name $value $type) }}
    {{- end }}
  {{- end }}
  {{- $_ := set $taken $variable (print "settings." $name) }}
{{- end }}
{{- if ($v.regions).label }}{{ $_ := set $taken "PARLEY_REGION" "regions.label" }}{{ end }}
{{- range $v.extraEnv }}
  {{- if hasKey $taken .name }}
    {{- fail (printf "extraEnv must not set %s; use the value %s" .name (get $taken .name)) }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "parley.checkLocations" -}}
{{- $v := .Values }}
{{- $used := dict }}
{{- range $value, $location := dict "media.store" $v.media.store "archive.store" $v.archive.store
      "backup.location" $v.backup.location "restore.from" $v.restore.from }}
  {{- $path := trimPrefix "file://" $location | clean | printf "%s/" }}
  {{- $ownVolume := and (eq $v.mode "standalone") (hasSuffix ".store" $value) (hasPrefix "/data/" $path) }}
  {{- if not $location }}
  {{- else if regexMatch "^s3://[^/?]*@" $location }}
    {{- fail (printf "%s must not contain credentials; use s3.existingSecret" $value) }}
  {{- else if regexMatch "^s3://[^/?]" $location }}
  {{- else if not (hasPrefix "/" $path) }}
    {{- fail (printf "%s (%s) must be s3://BUCKET/PREFIX or a directory below /shared" $value $location) }}
  {{- else if not (or $ownVolume (and $v.sharedVolume (hasPrefix "/shared/" $path))) }}
    {{- fail (printf "%s (%s) is a directory that the pods do not share or keep; use s3://, or sharedVolume and a directory below /shared"
          $value $location) }}
  {{- end }}
  {{- if and $location (ne $value "restore.from") }}
    {{- $place := regexReplaceAll "\\?.*" (trimPrefix "file://" $location) "" | clean | printf "%s/" }}
    {{- range $otherPlace, $other := $used }}
      {{- if or (hasPrefix $place $otherPlace) (hasPrefix $otherPlace $place) }}
        {{- fail (printf "%s (%s) overlaps %s; give each its own prefix, and put none inside another" $value $location $other) }}
      {{- end }}
    {{- end }}
    {{- $_ := set $used $place $value }}
  {{- end }}
{{- end }}
{{- $b := $v.backup }}
{{- if and $b.every (not $b.location) }}
  {{- fail "backup.every needs backup.location" }}
{{- else if and (not $b.every) (or $b.keepLast $b.keepDaily $b.keepWeekly $b.keepMonthly $b.keepYearly $b.keepLog) }}
  {{- fail "the backup.keep values need backup.every, because backups are pruned after a scheduled one" }}
{{- else if and (not $v.restore.from) (or $v.restore.to $v.restore.allowIncomplete) }}
  {{- fail "restore.to and restore.allowIncomplete need restore.from" }}
{{- else if and $v.restore.to (toDate "2006-01-02T15:04:05Z07:00" $v.restore.to).IsZero }}
  {{- fail (printf "restore.to (%s) must be an RFC 3339 time such as 2026-12-24T18:00:00Z" $v.restore.to) }}
{{- end }}
{{- end }}

{{/* The number of nodes that are installed, or were until an uninstall; 0 if there are none or lookup is not available. */}}
{{- define "parley.installedReplicas" -}}
{{- $record := lookup "v1" "ConfigMap" .Release.Namespace (print (include "parley.name" .) "-size") }}
{{- dig "data" "PARLEY_CURRENT_SIZE" "0" $record }}
{{- end }}

{{/* Fails for values that do not fit what is installed. Without lookup, as in "helm template", it finds nothing. */}}
{{- define "parley.checkInstalled" -}}
{{- $v := .Values }}
{{- $name := include "parley.name" . }}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $claim := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" $name) }}
{{- $label := "app.kubernetes.io/component" }}
{{- $component := dig "spec" "selector" "matchLabels" $label "" $set | default (dig "metadata" "labels" $label "" $claim) }}
{{- $persistence := dig "metadata" "annotations" "parley/persistence" "" $set }}
{{- $installed := include "parley.installedReplicas" . | int }}
{{- $replicas := include "parley.replicas" . | int }}
{{- $running := dig "spec" "replicas" 0 $set | int }}
{{- if and .Release.IsUpgrade (not $set) (ne $v.mode "gateways") }}
  {{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
    {{- if and (dig "annotations" "parley/persistence" "" .metadata)
          (eq (dig "labels" "app.kubernetes.io/instance" "" .metadata) $.Release.Name) }}
      {{- fail (printf "the name cannot be changed from %s to %s, because the servers would start empty" .metadata.name $name) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- if ($v.convert).enabled }}
  {{- if $set }}{{ fail "convert.enabled needs a stopped server; run helm uninstall first, which keeps the volume" }}{{ end }}
{{- else if and $component (ne $component (include "parley.component" .)) }}
  {{- fail (printf "mode is %s, but %s and its volumes were installed in the other mode; see docs/operate/helm.md#from-standalone-to-a-cluster"
        $v.mode $name) }}
{{- else if and $persistence (ne $persistence (include "parley.persistence" .)) }}
  {{- fail (printf "persistence cannot be changed from %s; to get more space, edit the claims data-%s-0 and so on" $persistence $name) }}
{{- else if and (eq $v.mode "cluster") $claim (not $set) (gt $installed $replicas) }}
  {{- fail (printf "replicas is %d, but the retained volumes belong to %d nodes; install with that number, and lower it afterwards"
        $replicas $installed) }}
{{- else if and (eq $v.mode "cluster") (not $installed) (gt $running $replicas) }}
  {{- fail (printf "the ConfigMap %s-size is missing, so no data would be moved; upgrade with replicas=%d first" $name $running) }}
{{- else if and $set (include "parley.hasGateways" .) $v.gateways.serve
      (not (lookup "apps/v1" "Deployment" .Release.Namespace (print $name "-gateway"))) }}
  {{- fail "the Service would point at gateways that do not run yet; upgrade with gateways.serve=false first" }}
{{- end }}
{{- with and (eq $v.mode "cluster") $v.sharedVolume.persistentVolumeClaim }}
  {{- $modes := lookup "v1" "PersistentVolumeClaim" $.Release.Namespace .claimName | dig "spec" "accessModes" list }}
  {{- if and $modes (not (has "ReadWriteMany" $modes)) }}
    {{- fail (printf "the pods cannot share the claim %s of sharedVolume, because it is not ReadWriteMany" .claimName) }}
  {{- end }}
{{- end }}
{{- end }}
