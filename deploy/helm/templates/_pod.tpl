{{/* What every pod's spec has. It meets the restricted Pod Security Standard. */}}
{{- define "parley.podDefaults" -}}
automountServiceAccountToken: false
enableServiceLinks: false # they would add PARLEY_* variables
securityContext:
  runAsNonRoot: true
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
  {{- range $name, $id := .Values.podSecurityContext }}
  {{- if not (kindIs "invalid" $id) }}
  {{ $name }}: {{ toJson $id }}
  {{- end }}
  {{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.dnsConfig }}
dnsConfig: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- end }}

{{- define "parley.containerDefaults" -}}
name: parley
image: {{ include "parley.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* Only these keys are mounted, so that the CA's key never reaches a pod. */}}
{{- define "parley.clusterItems" -}}
items: [{key: ca.crt, path: ca.crt}, {key: tls.crt, path: tls.crt}, {key: tls.key, path: tls.key}]
{{- end }}

{{/* The pod template of the servers or of the gateways. Takes (list $ COMPONENT). */}}
{{- define "parley.pod" -}}
{{- $ := first . }}
{{- $v := $.Values }}
{{- $component := last . }}
{{- $server := ne $component "gateway" }}
{{- $own := $server | ternary $v $v.gateways }}
{{- $selector := include "parley.selector" . }}
{{- $configuration := include "parley.configuration" . | fromJson }}
{{- $directories := keys $configuration.secrets | sortAlpha }}
{{- $scheme := include "parley.scheme" $ | upper -}}
metadata:
  labels: {{- include "parley.podLabels" . | nindent 4 }}
  {{- with $v.podAnnotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- include "parley.podDefaults" $ | nindent 2 }}
  {{- if or $server (eq $v.mode "gateways") }}
  serviceAccountName: {{ include "parley.account" $ | quote }}
  {{- end }}
  terminationGracePeriodSeconds: {{ max 40 (int $v.terminationGracePeriodSeconds) }}
  {{- with $own.nodeSelector }}
  nodeSelector: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with $own.tolerations }}
  tolerations: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- $affinity := $own.affinity | default dict | deepCopy }}
  {{- if and (eq $component "node") $v.onePodPerMachine }}
    {{- $required := "requiredDuringSchedulingIgnoredDuringExecution" }}
    {{- $anti := $affinity.podAntiAffinity | default dict }}
    {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (fromYaml $selector)) }}
    {{- $_ := set $affinity "podAntiAffinity" (set $anti $required (append (get $anti $required | default list) $term)) }}
  {{- end }}
  {{- with $affinity }}
  affinity: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- if $own.topologySpreadConstraints }}
  topologySpreadConstraints: {{- toYaml $own.topologySpreadConstraints | nindent 4 }}
  {{- else if ne $component "standalone" }}
  topologySpreadConstraints:
    - topologyKey: kubernetes.io/hostname
      maxSkew: 1
      whenUnsatisfiable: ScheduleAnyway
      labelSelector:
        matchLabels: {{- $selector | nindent 10 }}
    {{- with ($v.regions).label }}
    - topologyKey: {{ quote . }}
      maxSkew: 1
      {{- if $server }}
      minDomains: 3
      {{- end }}
      whenUnsatisfiable: {{ $server | ternary "DoNotSchedule" "ScheduleAnyway" }}
      labelSelector:
        matchLabels: {{- $selector | nindent 10 }}
    {{- end }}
    {{- if ne $v.zones.spread "none" }}
    - topologyKey: {{ quote $v.zones.label }}
      maxSkew: 1
      whenUnsatisfiable: {{ eq $v.zones.spread "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
      labelSelector:
        matchLabels: {{- $selector | nindent 10 }}
    {{- end }}
  {{- end }}
  {{- with $own.initContainers }}
  initContainers: {{- toYaml . | nindent 4 }}
  {{- end }}
  containers:
    - {{ include "parley.containerDefaults" $ | indent 6 | trim }}
      args: [{{ $server | ternary "serve" "gateway" }}]
      env:
        {{- range $name, $text := $configuration.settings }}
        - name: {{ include "parley.variable" $name }}
          value: {{ replace "$" "$$" $text | quote }}{{/* Kubernetes expands $(NAME), and reduces $$ to $ */}}
        {{- end }}
        {{- if eq $component "node" }}
        - name: PARLEY_ZONE
          valueFrom:
            fieldRef: {fieldPath: "metadata.labels['{{ $v.zones.label }}']"}
        {{- else if not $server }}
        - name: PARLEY_NAME
          valueFrom:
            fieldRef: {fieldPath: metadata.name}
        {{- end }}
        {{- with ($v.regions).label }}
        - name: PARLEY_REGION
          valueFrom:
            fieldRef: {fieldPath: "metadata.labels['{{ . }}']"}
        {{- end }}
        {{- if and $server $v.s3.region }}
        - name: AWS_REGION
          value: {{ quote $v.s3.region }}
        {{- end }}
        {{- if and $server $v.s3.existingSecret }}
        {{- range list "AWS_ACCESS_KEY_ID" "AWS_SECRET_ACCESS_KEY" }}
        - name: {{ . }}
          valueFrom:
            secretKeyRef: {name: {{ quote $v.s3.existingSecret }}, key: {{ . }}}
        {{- end }}
        {{- end }}
        {{- with $v.extraEnv }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- if or $server $v.extraEnvFrom }}
      envFrom:
        {{- with $v.extraEnvFrom }}{{ toYaml . | nindent 8 }}{{ end }}
        {{- if $server }}
        - configMapRef: {name: {{ include "parley.name" $ }}-restore}
        {{- end }}
      {{- end }}
      ports:
        - {name: http, containerPort: 8080}
        {{- if eq $component "node" }}
        - {name: cluster, containerPort: 7400}
        {{- end }}
        {{- if $v.metrics.enabled }}
        - {name: metrics, containerPort: 8081}
        {{- end }}
      startupProbe:
        httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}
        periodSeconds: 2
        timeoutSeconds: 2
        failureThreshold: 300
      livenessProbe:
        httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}
        timeoutSeconds: 5
        failureThreshold: 6
      readinessProbe:
        httpGet: {path: /readyz, port: http, scheme: {{ $scheme }}}
        periodSeconds: 2
        timeoutSeconds: 2
        failureThreshold: 2 # a pod that is cut off must leave the Service before it sends its clients away
      resources: {{- toYaml $own.resources | nindent 8 }}
      {{- $tmp := true }}
      {{- range $own.extraVolumeMounts }}{{ if eq (clean .mountPath) "/tmp" }}{{ $tmp = false }}{{ end }}{{ end }}
      volumeMounts:
        {{- if $tmp }}
        - {name: parley-tmp, mountPath: /tmp}
        {{- end }}
        {{- if $server }}
        - {name: data, mountPath: /data}
        {{- if $v.sharedVolume }}
        - {name: shared, mountPath: /shared}
        {{- end }}
        {{- end }}
        {{- range $i, $directory := $directories }}
        - {name: secret-{{ $i }}, mountPath: /etc/parley/{{ $directory }}, readOnly: true}
        {{- end }}
        {{- with $own.extraVolumeMounts }}{{ toYaml . | nindent 8 }}{{ end }}
    {{- with $own.extraContainers }}{{ toYaml . | nindent 4 }}{{ end }}
  volumes:
    {{- if $tmp }}
    - {name: parley-tmp, emptyDir: {}}
    {{- end }}
    {{- with $v.persistence.existingClaim }}
    - name: data
      persistentVolumeClaim: {claimName: {{ quote . }}}
    {{- end }}
    {{- if and $server $v.sharedVolume }}
    - name: shared
      {{- toYaml $v.sharedVolume | nindent 6 }}
    {{- end }}
    {{- range $i, $directory := $directories }}
    - name: secret-{{ $i }}
      secret:
        secretName: {{ get $configuration.secrets $directory | quote }}
        defaultMode: 288 # 0440
        {{- if eq $directory "cluster" }}
        {{ include "parley.clusterItems" $ }}
        {{- end }}
    {{- end }}
    {{- with $own.extraVolumes }}{{ toYaml . | nindent 4 }}{{ end }}
{{- end }}
