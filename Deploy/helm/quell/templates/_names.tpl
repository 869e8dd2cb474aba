{{/* Names and labels. */}}

{{/* A voter advertises NAME-0.NAME-nodes, which may have 58 characters. */}}
{{- define "quell.name" -}}
{{- $name := contains "quell" .Release.Name | ternary .Release.Name (print .Release.Name "-quell") -}}
{{- if gt (len $name) 24 }}{{ fail (printf "the name %s has more than 24 characters; choose a shorter release name" $name) }}{{ end -}}
{{- $name -}}
{{- end }}

{{/* Selects voters and cache nodes, but not the settings Job. */}}
{{- define "quell.nodes" -}}
app.kubernetes.io/name: quell
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "quell.voters" -}}
{{ include "quell.nodes" . }}
app.kubernetes.io/component: voter
{{- end }}

{{- define "quell.caches" -}}
{{ include "quell.nodes" . }}
app.kubernetes.io/component: cache
{{- end }}

{{- define "quell.job" -}}
app.kubernetes.io/name: quell-settings
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "quell.forwarders" -}}
app.kubernetes.io/name: quell-forward
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "quell.labels" -}}
{{ include "quell.nodes" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{- define "quell.internalSecret" -}}
{{ .Values.tls.internalSecret | default (print (include "quell.name" .) "-internal-tls") }}
{{- end }}

{{/* Empty if the operator already has a Service NAME-voters, over which Helm would refuse to upgrade. */}}
{{- define "quell.ownsVotersService" -}}
{{- $found := lookup "v1" "Service" .Release.Namespace (print (include "quell.name" .) "-voters") -}}
{{- if or (not $found) (eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $found) .Release.Name) }}true{{ end -}}
{{- end }}

{{/* Empty if the pods' certificate lacks the name of the Service NAME-voters, or cannot be read.
Helm cannot parse a certificate, but its bytes contain each name after its length. */}}
{{- define "quell.certifiesVotersService" -}}
{{- $secret := (lookup "v1" "Secret" .Release.Namespace (include "quell.internalSecret" .)).data -}}
{{- if not (and .Values.tls.enabled (or $secret .Values.tls.internalSecret)) -}}
true
{{- else -}}
  {{- $first := get ($secret | default dict) "tls.crt" | b64dec | regexFind "CERTIFICATE-----[^-]+" -}}
  {{- $bytes := trimPrefix "CERTIFICATE-----" $first | nospace | b64dec -}}
  {{- range list (print (include "quell.name" .) "-voters") "*" -}}
    {{- $host := printf "%s.%s.svc" . $.Release.Namespace -}}
    {{- if contains (printf "%c%s" (len $host) $host) $bytes }}true{{ end -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/* All voters, separated by commas. Takes the root, and a text before and after each host. */}}
{{- define "quell.voterAddresses" -}}
{{- $name := include "quell.name" .root -}}
{{- range $at := until (int .root.Values.voters.count) -}}
{{ if $at }},{{ end }}{{ $.before }}{{ $name }}-{{ $at }}.{{ $name }}-nodes{{ $.after }}
{{- end -}}
{{- end }}
