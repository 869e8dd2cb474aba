{{/* `helm upgrade --reuse-values` replaces values.yaml with that of the installed release, so newer
keys are missing. Every template first includes "quell.defaults", which adds them to .Values.

List each key that the first chart (0.3.0) lacks; Tests/Live/test_helm.py fails otherwise. Older keys
stay out: one of those is missing only if the operator has removed it with `null`. */}}
{{- define "quell.addedValues" -}}
image: {digest: ""}
voters: {removed: [], stopWaitSeconds: 600, readyDelaySeconds: 35}
bootstrapInUpgrade: false
settingsUnrelated: false
forwarders: {}
sites: {enabled: false, serviceType: LoadBalancer, serviceAnnotations: {}}
networkPolicy: {sites: []}
metrics: {alerts: false, alertsLabels: {}}
podLabels: {}
priorityClassName: ""
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
{{- end }}

{{- define "quell.defaults" -}}
{{- include "quell.fill" (dict "values" .Values "defaults" (include "quell.addedValues" . | fromYaml)) -}}
{{- end }}

{{/* Unlike `merge`, this keeps a value that is false, 0 or empty. */}}
{{- define "quell.fill" -}}
{{- range $key, $default := .defaults -}}
  {{- if not (hasKey $.values $key) -}}
    {{- $_ := set $.values $key $default -}}
  {{- else if kindIs "map" $default -}}
    {{- include "quell.fill" (dict "values" (get $.values $key) "defaults" $default) -}}
  {{- end -}}
{{- end -}}
{{- end }}
