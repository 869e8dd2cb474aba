{{- include "quell.defaults" . -}}
{{- if .Values.caches.enabled }}
{{- $name := include "quell.name" . }}
{{- $join := include "quell.voterAddresses" (dict "root" . "before" "" "after" ":8103") }}
{{- $config := dict "storage_mode" "cache" "data" "/var/lib/quell/data" "join" $join "admin_listen" "127.0.0.1" }}
{{- $volumes := list (dict "name" "data" "emptyDir" dict) }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-caches
  labels: {{- include "quell.labels" . | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "quell.caches" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "quell.caches" . | nindent 8 }}{{ with include "quell.podLabels" . }}{{ indent 8 . }}{{ end }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "quell.node" (dict "root" . "role" .Values.caches "config" $config "keys" (list "cluster.key") "mounts" list "volumes" $volumes) | nindent 6 }}
{{- if .Values.caches.autoscale }}
{{- if gt (int .Values.caches.minReplicas) (int .Values.caches.maxReplicas) }}
{{- fail "caches.minReplicas must not exceed caches.maxReplicas" }}
{{- end }}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: {{ $name }}-caches
  labels: {{- include "quell.labels" . | nindent 4 }}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: {{ $name }}-caches}
  minReplicas: {{ .Values.caches.minReplicas }}
  maxReplicas: {{ .Values.caches.maxReplicas }}
  metrics:
    - type: Resource
      resource:
        name: cpu
        target: {type: Utilization, averageUtilization: {{ .Values.caches.targetCpuPercent }}}
{{- end }}
{{- end }}
