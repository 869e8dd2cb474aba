{{- include "quell.defaults" . -}}
{{- if and .Values.tls.enabled (not .Values.tls.internalSecret) }}
{{- $name := include "quell.name" . }}
{{- $secret := include "quell.internalSecret" . }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $secret }}
  labels: {{- include "quell.labels" . | nindent 4 }}
type: kubernetes.io/tls
{{- /* An upgrade keeps the certificate, because clients trust its CA. */}}
{{- with (lookup "v1" "Secret" .Release.Namespace $secret).data }}
data: {{- toYaml . | nindent 2 }}
{{- else }}
{{- $hosts := list $name (print $name "-voters") (print $name "-optouts") }}
{{- range until 5 }}{{ $hosts = append $hosts (printf "%s-%d.%s-nodes" $name . $name) }}{{ end }}
{{- $names := list "localhost" }}
{{- range $hosts }}
  {{- $long := print . "." $.Release.Namespace }}
  {{- $names = concat $names (list . $long (print $long ".svc") (print $long ".svc." $.Values.clusterDomain)) }}
{{- end }}
{{- $authority := genCA (print $name " private CA") 3650 }}
{{- $certificate := genSignedCert $name (list "127.0.0.1") $names 3650 $authority }}
data:
  ca.crt: {{ b64enc $authority.Cert }}
  tls.crt: {{ b64enc $certificate.Cert }}
  tls.key: {{ b64enc $certificate.Key }}
{{- end }}
{{- end }}
