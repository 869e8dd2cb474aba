{{- include "quell.defaults" . -}}
{{- $name := include "quell.name" . }}
{{- $count := int .Values.voters.count }}
{{- include "quell.checkUpgrade" . }}
{{- /* Each pod is its own zone, because pods fail independently. */}}
{{- $config := dict "data" "/var/lib/quell/data" "zone" "$(QUELL_NAME)" "advertise" (printf "$(QUELL_NAME).%s-nodes" $name) }}
{{- $keys := list "cluster.key" }}
{{- if gt $count 1 }}
  {{- $_ := set $config "join" (include "quell.voterAddresses" (dict "root" . "before" "" "after" ":8103")) }}
{{- end }}
{{- if include "quell.bootstraps" . }}
  {{- $names := list }}
  {{- range until $count }}{{ $names = append $names (printf "%s-%d" $name .) }}{{ end }}
  {{- $config = merge $config (dict "bootstrap" true "voters" $names) }}
  {{- $keys = concat $keys (list "admin.key" "deployer.key" "recovery.pub") }}
{{- end }}
{{- if .Values.sites.enabled }}
  {{- $_ := set $config "site_listen" (dig "listen" "0.0.0.0" (.Values.config | default dict)) }}
{{- end }}
{{- $mounts := list }}
{{- $volumes := list }}
{{- with .Values.backup.destination }}
  {{- $command := print "rclone --config /run/quell/rclone/rclone.conf --retries 1 copyto %p " (trimSuffix "/" .) "/%f" }}
  {{- $config = merge $config (dict "backup" "/var/lib/quell/backups" "backup_increment_every" "1m" "backup_keep" 1 "backup_upload_command" $command) }}
  {{- $mounts = list (dict "name" "rclone" "mountPath" "/run/quell/rclone" "readOnly" true) }}
  {{- $volumes = list (dict "name" "rclone" "secret" (dict "secretName" $.Values.backup.rcloneSecret "defaultMode" 288)) }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "quell.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ $count }}
  # The first voter creates the cluster only once it is connected to all others.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "quell.voters" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "quell.voters" . | nindent 8 }}{{ with include "quell.podLabels" . }}{{ indent 8 . }}{{ end }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "quell.node" (dict "root" . "role" .Values.voters "config" $config "keys" $keys "mounts" $mounts "volumes" $volumes) | nindent 6 }}
      {{- if .Values.restore }}
      initContainers:
        - name: restore
          {{- include "quell.container" . | nindent 10 }}
          command:
            - sh
            - -c
            {{- /* Without the trap, process 1 would ignore SIGTERM for the whole grace period. */}}
            - trap 'exit 1' TERM; until [ "$POD" != {{ $name }}-0 ] || [ -d /var/lib/quell/data ]; do sleep 1; done
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
          resources: {{- toYaml .Values.voters.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/quell}
      {{- end }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "quell.voters" . | nindent 14 }}
      {{- if .Values.voters.separateHosts }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "quell.voters" . | nindent 18 }}
      {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [{{ .Values.voters.storage.accessMode }}]
        {{- with .Values.voters.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.voters.storage.size | quote }}}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}-voters
  labels: {{- include "quell.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "quell.voters" . | nindent 6 }}
