{{- include "quell.defaults" . -}}
{{- define "quell.settingsPod" -}}
metadata:
  labels: {{- include "quell.job" . | nindent 4 }}{{ with include "quell.podLabels" . }}{{ indent 4 . }}{{ end }}
  annotations:
    checksum/settings: {{ toYaml .Values.settings | sha256sum | quote }}
spec:
  {{- include "quell.pod" . | nindent 2 }}
  restartPolicy: Never
  {{- with .Values.voters.nodeSelector }}
  nodeSelector: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.voters.tolerations }}
  tolerations: {{- toYaml . | nindent 4 }}
  {{- end }}
  containers:
    - name: settings
      {{- include "quell.container" . | nindent 6 }}
      command:
        - sh
        - -ec
        - |
          until quell tenant list >/dev/null; do sleep 1; done
          quell settings apply /run/quell/settings/settings.yaml{{ if .Values.settingsUnrelated }} --unrelated{{ end }}
          # A cluster is ready only once it has an API key. The text of this one is discarded.
          keys=`quell key list --tenant "$TENANT"`
          [ -n "$keys" ] || quell key add readiness --tenant "$TENANT" --scopes check >/dev/null
      env:
        - name: TENANT
          value: {{ required "settings needs `tenants`" .Values.settings.tenants | keys | sortAlpha | first | quote }}
        - name: QUELL_ADMIN_URL
          value: {{ include "quell.voterAddresses" (dict "root" . "before" (.Values.tls.enabled | ternary "https://" "http://") "after" ":8101") | quote }}
        - {name: QUELL_ADMIN_KEY, value: "@/run/quell/keys/admin.key"}
        {{- if .Values.tls.enabled }}
        - {name: QUELL_CA_FILE, value: /run/quell/ca/ca.crt}
        {{- end }}
      resources:
        requests: {cpu: 100m, memory: 64Mi}
        limits: {memory: 256Mi}
      volumeMounts:
        - {name: settings, mountPath: /run/quell/settings, readOnly: true}
        - {name: keys, mountPath: /run/quell/keys, readOnly: true}
        {{- if .Values.tls.enabled }}
        - {name: ca, mountPath: /run/quell/ca, readOnly: true}
        {{- end }}
  volumes:
    - name: settings
      configMap: {name: {{ include "quell.name" . }}-settings}
    - name: keys
      secret:
        secretName: {{ .Values.keysSecret | quote }}
        defaultMode: 288 # 0440
        items: [{key: admin.key, path: admin.key}]
    {{- if .Values.tls.enabled }}
    - name: ca
      secret:
        secretName: {{ include "quell.internalSecret" . | quote }}
        items: [{key: ca.crt, path: ca.crt}]
    {{- end }}
{{- end }}

{{- /* A missing publicUrl and a long release name are reported first. */}}
{{- if and (include "quell.name" .) .Values.publicUrl .Release.IsInstall (include "quell.bootstraps" .) (not .Values.settings) }}
{{- fail "set settings.tenants: a new cluster becomes ready only once it has a tenant" }}
{{- end }}
{{- if and .Values.settings (not .Values.restore) }}
{{- $name := include "quell.name" . }}
{{- $pod := include "quell.settingsPod" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-settings
  labels: {{- include "quell.labels" . | nindent 4 }}
data:
  settings.yaml: {{ toYaml .Values.settings | quote }}
---
# Not a hook: `helm install --wait` runs hooks after the pods are ready, which needs this Job.
# A Job cannot be changed, so its name changes with its pod.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-settings-{{ sha256sum $pod | trunc 8 }}
  labels: {{- include "quell.job" . | nindent 4 }}
spec:
  backoffLimit: 4
  activeDeadlineSeconds: 1800
  template: {{- $pod | nindent 4 }}
{{- end }}
