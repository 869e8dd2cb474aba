{{/* A voter's readiness probe, as a script. Takes the root. The image has no HTTP client.

A pod has one readiness for all of its Services, so the probe decides for checks and opt-outs
together. A voter is ready if it may return `allow` and counts toward the majority. If no ready
voter does, one that can store opt-outs is ready too. A node cannot tell a lost majority from being
cut off itself, so the probe asks the voters that the Service NAME-ready lists.
Docs/decisions/0110 has the reasons. */}}
{{- define "quell.voterProbe" -}}
{{- $isSole := eq (int .Values.voters.count) 1 -}}
{{- $delay := $isSole | ternary 0 (int .Values.voters.readyDelaySeconds) -}}
{{- $domain := printf "%s.svc.%s." .Release.Namespace .Values.clusterDomain -}}
ask() {
  timeout 1 bash -c 'exec 3<>"/dev/tcp/$0/8107" &&
    printf "GET /readyz$1 HTTP/1.0\r\n\r\n" >&3 && exec tail -n 1 <&3' "$@" 2>&1
}
resolve() { timeout 1 getent hosts "{{ include "quell.name" . }}-$1.{{ $domain }}"; }
pass() { : >"$marker.passed"; exit 0; }
own=${QUELL_METRICS_LISTEN:-127.0.0.1} marker=${TMPDIR:-/tmp}/readiness
voting={{ $isSole | ternary "" "'?for=voter'" }}
[ -s "$marker.first" ] || echo "$EPOCHSECONDS" >"$marker.first"
read -r first <"$marker.first"
state=`ask "$own" "$voting"`
if [ "$state" = ready ]; then
  {{- /* Not minReadySeconds: an update of `Parallel` pods does not wait for that. */}}
  [ -e "$marker.passed" ] || ((EPOCHSECONDS - first >= {{ $delay }})) && pass
  state='waiting for voters.readyDelaySeconds'
fi
echo "$state"
storing=`ask "$own" '?for=unsubscribe'`
{{- /* Kubernetes prefers other pods to a terminating one, and uses it only while it passes. */}}
[ "$storing" = 'not ready: stopping' ] && exit 0
[ "$storing" = ready ] || exit 1
voters=`resolve ready`
{{- /* No voter is ready. The second lookup tells that from a failure of DNS. */}}
[ $? = 2 ] && resolve nodes >/dev/null && pass
{{- /* The node is process 1 and reaps no orphans, so the script waits for each child. */}}
answers=`while read -r ip _; do [ "$ip" ] && ask "$ip" "$voting" & done <<<"$voters"; wait`
grep -qx ready <<<"$answers" && exit 1
{{- /* Silence is not enough for a new pod: an update that breaks its network must stop here. */}}
[ -e "$marker.passed" ] || grep -q '^not ready' <<<"$answers" && pass
{{- end }}
