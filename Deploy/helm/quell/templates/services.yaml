{{- include "quell.defaults" . -}}
{{- $name := include "quell.name" . }}
{{- if include "quell.ownsVotersService" . }}
# For applications: the ready voters, which serve every route.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-voters
  labels: {{- include "quell.labels" . | nindent 4 }}
spec:
  selector: {{- include "quell.voters" . | nindent 4 }}
  ports:
    - {name: http, port: 8100}
    - {name: resp, port: 8102}
---
{{- end }}
# For bulk checks: all pods that may return `allow`, including cache nodes.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "quell.labels" . | nindent 4 }}
spec:
  selector: {{- include "quell.nodes" . | nindent 4 }}
  ports:
    - {name: http, port: 8100}
    - {name: resp, port: 8102}
---
# For unsubscribe links: the ready voters. Without a majority, those that store opt-outs are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-optouts
  labels: {{- include "quell.labels" . | nindent 4 }}
  {{- with .Values.service.optOutsAnnotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.optOutsType }}
  {{- if ne .Values.service.optOutsType "ClusterIP" }}
  # Keeps the clients' addresses, by which Quell limits invalid requests.
  externalTrafficPolicy: Local
  {{- end }}
  selector: {{- include "quell.voters" . | nindent 4 }}
  ports:
    - {name: http, port: {{ .Values.tls.enabled | ternary 443 80 }}, targetPort: http}
---
# The addresses of the ready voters, for the voters' readiness probes.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-ready
  labels: {{- include "quell.labels" . | nindent 4 }}
spec:
  clusterIP: None
  selector: {{- include "quell.voters" . | nindent 4 }}
  ports:
    - {name: health, port: 8107}
---
# The voters' DNS names. They become ready only after they have found each other.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels: {{- include "quell.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "quell.voters" . | nindent 4 }}
  ports:
    - {name: admin, port: 8101}
    - {name: peers, port: 8103}
    - {name: peers-udp, port: 8103, protocol: UDP}
{{- range until (.Values.sites.enabled | ternary (int .Values.voters.count) 0) }}
---
# For sites, which list every voter in `join` and choose among them by themselves.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-sites-{{ . }}
  labels: {{- include "quell.labels" $ | nindent 4 }}
  {{- with $.Values.sites.serviceAnnotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $.Values.sites.serviceType }}
  {{- if ne $.Values.sites.serviceType "ClusterIP" }}
  # Keeps the sites' addresses, which the network policy compares.
  externalTrafficPolicy: Local
  {{- end }}
  publishNotReadyAddresses: true
  selector: {{- include "quell.voters" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ $name }}-{{ . }}
  ports:
    - {name: sites, port: 8109}
{{- end }}
