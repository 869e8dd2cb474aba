{{/* Refuses upgrades that would delete a voter, or that Kubernetes would refuse halfway. */}}
{{- define "quell.checkUpgrade" -}}
{{- $name := include "quell.name" . -}}
{{- $voters := .Values.voters -}}

{{- /* The pods, because the StatefulSet is missing while its volumes are being grown. */ -}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- $dropped := list -}}
{{- range $at := untilStep (int $voters.count) 5 1 -}}
  {{- $pod := printf "%s-%d" $name $at -}}
  {{- $exists := or (lt $at (int (dig "spec" "replicas" 0 $running))) (lookup "v1" "Pod" $.Release.Namespace $pod) -}}
  {{- if and $exists (not (has $pod $voters.removed)) }}{{ $dropped = append $dropped $pod }}{{ end -}}
{{- end -}}
{{- with $dropped -}}
  {{- fail (printf "lowering voters.count deletes %s, and a cluster that still counts them as voters can lose its majority. Run `quell voters remove %s`, then set voters.removed to [%s]" (join " and " .) (join " " .) (join ", " .)) -}}
{{- end -}}

{{- with $running -}}
  {{- $size := (first .spec.volumeClaimTemplates).spec.resources.requests.storage -}}
  {{- if ne (include "quell.bytes" $size) (include "quell.bytes" $voters.storage.size) -}}
    {{- fail (printf "the voters' volumes were created with %s, and Kubernetes cannot change that in a StatefulSet. Follow \"Grow the volumes\" in Docs/operating/docker-kubernetes.md" $size) -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/* Empty unless voters with empty volumes may create a new cluster. */}}
{{- define "quell.bootstraps" -}}
{{- $isWanted := .Release.IsInstall | ternary .Values.bootstrap .Values.bootstrapInUpgrade -}}
{{- if and $isWanted (not .Values.restore) }}true{{ end -}}
{{- end }}

{{/* A quantity as a number, because Kubernetes stores 2048Mi as 2Gi. */}}
{{- define "quell.bytes" -}}
{{- $units := dict "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
{{- $unit := regexFind "[A-Za-z]+$" . -}}
{{- mulf (trimSuffix $unit .) (get $units $unit | default 1) -}}
{{- end }}
