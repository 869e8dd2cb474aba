{{/* The parts that the pods share. */}}

{{/* The operator's own labels, which must not replace those that selectors use. */}}
{{- define "quell.podLabels" -}}
{{- range $key, $value := .Values.podLabels }}
  {{- if regexMatch "^app.kubernetes.io/(name|instance|component)$" $key }}
    {{- fail (printf "remove podLabels.%s: the chart selects its pods by that label" $key) }}
  {{- end }}
{{ $key | quote }}: {{ $value | quote }}
{{- end }}
{{- end }}

{{- define "quell.pod" -}}
enableServiceLinks: false
automountServiceAccountToken: false
{{- with .Values.serviceAccountName }}
serviceAccountName: {{ . | quote }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ . | quote }}
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . | quote }}
  {{- end }}
{{- end }}
securityContext:
  runAsNonRoot: true
  runAsUser: 8100
  runAsGroup: 8100
  fsGroup: 8100
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- define "quell.container" -}}
{{- if .Values.image.digest -}}
image: "{{ .Values.image.repository }}@{{ .Values.image.digest }}"
{{- else -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
{{- end }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* A script that waits while the node must not stop, for at most the given seconds. The
image has no HTTP client. Any other answer ends the wait, and so does a closed port or 30 seconds of
silence. If time runs out, the script fails, so that Kubernetes records the event
FailedPreStopHook. */}}
{{- define "quell.waitToStop" -}}
refusal() {
  exec 3<>"/dev/tcp/${QUELL_METRICS_LISTEN:-127.0.0.1}/8107" || return
  printf 'GET /readyz?for=stop HTTP/1.0\r\n\r\n' >&3
  timeout 30 grep '^must not stop' <&3
}
SECONDS=0
while reason=`refusal`; do
  if ((SECONDS >= {{ . }})); then echo "voters.stopWaitSeconds has passed; $reason" >&2; exit 3; fi
  sleep 1
done
{{- end }}

{{/* The pod of a node. Takes the root, the values of its role, and that role's own configuration
keys, key files, mounts and volumes. */}}
{{- define "quell.node" -}}
{{- $values := .root.Values -}}
{{- $config := dict "listen" "0.0.0.0" "metrics_listen" "0.0.0.0" "cluster_key" "/run/quell/keys/cluster.key" -}}
{{- if not .config.storage_mode }}{{ $_ := set $config "damaged_data_action" "wait" }}{{ end -}}
{{- $_ := set $config "public_url" (required "set publicUrl to the base URL of your unsubscribe links" $values.publicUrl) -}}
{{- range $key, $_ := $values.config -}}
  {{- if regexMatch "^(base|http|admin|resp|peer|metrics)_port$" (lower $key) -}}
    {{- fail (printf "remove config.%s: the chart's Services and probes use fixed ports" $key) -}}
  {{- end -}}
{{- end -}}
{{- $secrets := list -}}
{{- if $values.tls.enabled -}}
  {{- $secrets = prepend $values.tls.publicSecrets (include "quell.internalSecret" .root) -}}
  {{- $certificates := list }}{{ $keys := list -}}
  {{- range $at, $_ := $secrets -}}
    {{- $certificates = append $certificates (printf "/run/quell/tls-%d/tls.crt" $at) -}}
    {{- $keys = append $keys (printf "/run/quell/tls-%d/tls.key" $at) -}}
  {{- end -}}
  {{- $config = merge $config (dict "tls_cert" $certificates "tls_key" $keys "tls_listeners" "http,admin,resp") -}}
{{- else -}}
  {{- $_ := set $config "insecure_listen" true -}}
{{- end -}}
{{- range $layer := list .config $values.config }}{{ range $key, $value := $layer }}{{ $_ := set $config $key $value }}{{ end }}{{ end -}}
{{- /* Cache nodes and a sole voter have no majority to protect. They wait only for queued function
calls, which the node itself limits to two minutes. */ -}}
{{- $stopWait := min 125 (int $values.voters.stopWaitSeconds) -}}
{{- if and (not .config.storage_mode) (gt (int $values.voters.count) 1) -}}
  {{- $stopWait = int $values.voters.stopWaitSeconds -}}
{{- end -}}
{{ include "quell.pod" .root }}
{{- /* After SIGTERM, a node needs up to 10 seconds, and two minutes more for queued function calls.
One that fails a probe gets no time to wait. */}}
{{- $grace := add $values.preStopSeconds 20 }}
terminationGracePeriodSeconds: {{ add $grace $stopWait 120 }}
{{- with .role.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .role.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
containers:
  - name: quell
    {{- include "quell.container" .root | nindent 4 }}
    args: [serve]
    env:
      - name: QUELL_NAME
        valueFrom: {fieldRef: {fieldPath: metadata.name}}
      {{- range $key, $value := $config }}
      - name: QUELL_{{ upper $key }}
        {{- if kindIs "slice" $value }}
        value: {{ join "," $value | quote }}
        {{- else if kindIs "float64" $value }}
        value: {{ toJson $value | quote }}
        {{- else }}
        value: {{ $value | quote }}
        {{- end }}
      {{- end }}
      {{- range $values.extraEnv }}
      - {{ toJson . }}
      {{- end }}
    ports:
      - {name: http, containerPort: 8100}
      - {name: resp, containerPort: 8102}
      - {name: metrics, containerPort: 8107}
    {{- /* A node opens its ports only after it has read its data. A voter with damaged data
    waits for an operator, so its probe allows ten days. */}}
    startupProbe:
      httpGet: {path: /livez, port: metrics}
      periodSeconds: 1
      failureThreshold: {{ eq (get $config "damaged_data_action") "wait" | ternary 864000 1800 }}
      terminationGracePeriodSeconds: {{ $grace }}
    readinessProbe:
      {{- if .config.storage_mode }}
      httpGet: {path: /readyz, port: metrics}
      {{- else }}
      exec: {command: [bash, -c, {{ include "quell.voterProbe" .root | quote }}]}
      timeoutSeconds: 6
      {{- end }}
      periodSeconds: 2
      failureThreshold: 2
    livenessProbe:
      httpGet: {path: /livez, port: metrics}
      periodSeconds: 10
      timeoutSeconds: 5
      failureThreshold: 6
      terminationGracePeriodSeconds: {{ $grace }}
    {{- /* After SIGUSR1 the node keeps serving while the Services drop its pod. */}}
    lifecycle:
      preStop:
        {{- $drain := printf "kill -USR1 1; sleep %d" (int $values.preStopSeconds) }}
        {{- if $stopWait }}
        {{- /* The second signal is for a process that had only just begun at the first. */}}
        exec:
          command:
            - sh
            - -c
            - {{ print $drain `; kill -USR1 1; exec bash -c "$0"` | quote }}
            - {{ include "quell.waitToStop" $stopWait | quote }}
        {{- else }}
        exec: {command: [sh, -c, {{ quote $drain }}]}
        {{- end }}
    resources: {{- toYaml .role.resources | nindent 6 }}
    volumeMounts:
      - {name: data, mountPath: /var/lib/quell}
      - {name: keys, mountPath: /run/quell/keys, readOnly: true}
      {{- range $at, $_ := $secrets }}
      - {name: tls-{{ $at }}, mountPath: /run/quell/tls-{{ $at }}, readOnly: true}
      {{- end }}
      {{- range concat .mounts $values.extraVolumeMounts }}
      - {{ toJson . }}
      {{- end }}
      - {name: scratch, mountPath: /tmp}
volumes:
  - name: keys
    secret:
      secretName: {{ $values.keysSecret | quote }}
      defaultMode: 288 # 0440
      items:
        {{- range .keys }}
        - {key: {{ . }}, path: {{ . }}}
        {{- end }}
  {{- range $at, $secret := $secrets }}
  - name: tls-{{ $at }}
    secret: {secretName: {{ $secret | quote }}, defaultMode: 288}
  {{- end }}
  {{- range concat .volumes $values.extraVolumes }}
  - {{ toJson . }}
  {{- end }}
  - {name: scratch, emptyDir: {}}
{{- end }}
