{{- include "quell.defaults" . -}}
{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "quell.name" . }}
  labels: {{- include "quell.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "quell.nodes" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 8103, protocol: TCP}, {port: 8103, protocol: UDP}, {port: 8107, protocol: TCP}]
      from:
        - podSelector:
            matchLabels: {{- include "quell.nodes" . | nindent 14 }}
    - ports: [{port: 8101, protocol: TCP}]
      from:
        - podSelector:
            matchLabels: {{- include "quell.job" . | nindent 14 }}
    {{- if .Values.forwarders }}
    - ports: [{port: 8100, protocol: TCP}]
      from:
        - podSelector:
            matchLabels: {{- include "quell.forwarders" . | nindent 14 }}
    {{- end }}
    {{- range $listener, $port := dict "http" 8100 "admin" 8101 "resp" 8102 "metrics" 8107 "sites" 8109 }}
    {{- /* A rule with an empty `from` would admit everybody. */}}
    {{- with get $.Values.networkPolicy $listener }}
    - ports: [{port: {{ $port }}, protocol: TCP}]
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
    {{- end }}
{{- end }}
