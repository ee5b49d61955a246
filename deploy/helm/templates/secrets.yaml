{{- /*
Generated Secrets are reused through lookup, and outlive the release as its volumes do. They are immutable, so that the API
server refuses the new content from a tool that renders without lookup.
*/}}
{{- define "parley.generatedSecret" -}}
{{- $ := .root }}
{{- $name := print (include "parley.name" $) .suffix }}
{{- $existing := lookup "v1" "Secret" $.Release.Namespace $name }}
{{- $claim := printf "data-%s-0" (include "parley.name" $) }}
{{- if and (not $existing) (not .first) (or (lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim)
      (lookup "apps/v1" "StatefulSet" $.Release.Namespace (include "parley.name" $))) }}
  {{- fail (printf "the Secret %s is missing, but the servers or their volumes exist, and a new one would %s; restore it, or set %s"
        $name .harm .value) }}
{{- end -}}
apiVersion: v1
kind: Secret
metadata:
  {{- include "parley.metadata" (list $ .suffix) | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
immutable: true
data: {{- if $existing }}{{ toYaml $existing.data | nindent 2 }}{{ else }}{{ include .generate $ | nindent 2 }}{{ end }}
{{- end }}

{{- define "parley.newKeys" -}}
{{- $secret := randBytes 32 | replace "+" "-" | replace "/" "_" | trimAll "=" }}
{{- $key := dict "kid" (randAlphaNum 10 | lower) "alg" "HS256" "kty" "oct" "k" $secret -}}
keys.json: {{ dict "keys" (list $key) | toJson | b64enc }}
{{- end }}

{{- define "parley.newCredentials" -}}
{{- $ca := genCAWithKey (print "Parley cluster CA " (randAlphaNum 8)) 10950 (genPrivateKey "ecdsa") }}
{{- $certificate := genSignedCertWithKey "parley-cluster" nil (list "parley-cluster") 3650 $ca (genPrivateKey "ecdsa") -}}
ca.crt: {{ b64enc $ca.Cert }}
ca.key: {{ b64enc $ca.Key }}
tls.crt: {{ b64enc $certificate.Cert }}
tls.key: {{ b64enc $certificate.Key }}
{{- end }}

{{- if and (include "parley.keysSecret" .) (not .Values.auth.existingSecret) }}
---
{{ include "parley.generatedSecret" (dict "root" . "suffix" "-keys" "generate" "parley.newKeys"
     "value" "auth.existingSecret" "harm" "invalidate all tokens") }}
{{- end }}
{{- if and (eq .Values.mode "cluster") (not .Values.cluster.existingSecret) }}
---
{{ include "parley.generatedSecret" (dict "root" . "suffix" "-cluster" "generate" "parley.newCredentials"
     "value" "cluster.existingSecret" "harm" "cut restarted nodes off from the others" "first" (.Values.convert).enabled) }}
{{- end }}
