#!/bin/bash
# Clicks a real unsubscribe link, as a mailbox provider does, and asks every node whether it knows.
#
#     QUELL_API_KEY=@probe.key Deploy/monitoring/probe.sh FOLDER n1:8100 n2:8100 n3:8100
#
# Run it every minute on a machine outside, with a key of the scopes check, link and consent. The
# one address that it uses gives its consent again at the end, so nothing piles up. It writes
#
#     FOLDER/quell_probe.prom     for node_exporter's textfile collector; probe.yml has its alert
#     FOLDER/status.html          what clients may see
#
# Exit code 0: answered, and denied everywhere. 1: not so; the last line says what failed.
set -uo pipefail

folder=${1:?name a folder to write to, then the nodes}
shift
[[ $# -gt 0 ]] || { echo 'probe: name the nodes, n1:8100 n2:8100' >&2; exit 64; }
nodes=("$@")
address=${QUELL_PROBE_ADDRESS:-probe@quell.invalid}
stream=${QUELL_PROBE_STREAM:-marketing}
scope=(--stream "$stream" --topic "${QUELL_PROBE_TOPIC:-*}")
export QUELL_URL
every=$(IFS=,; echo "${nodes[*]}")
failed=

# Lifts what this or an earlier run has left; quiet, as there may be nothing.
forget() {
    QUELL_URL=$every
    # Without --observed, the command only prints the IDs. `quell show` would need another scope.
    local consent=(quell consent "$address" "${scope[@]}" --method probe)
    "${consent[@]}" 2>/dev/null | grep -oE -e '--observed [^ ]+$' |
        xargs -r "${consent[@]}" >/dev/null 2>&1
}

# The decision of one node: 0 allow, 1 deny, 2 unknown.
decision() {
    QUELL_URL=$1
    quell check "$address" "${scope[@]}" >/dev/null 2>&1
    echo $?
}

# Until every node says so, for up to 10 s and what asking takes.
everywhere() {
    local wanted=$1 turn node
    for ((turn = 0; turn < ${QUELL_PROBE_TURNS:-100}; turn++)); do
        missing=
        for node in "${nodes[@]}"; do
            [[ $(decision "$node") == "$wanted" ]] || missing+=" $node"
        done
        [[ -n $missing ]] || return 0
        sleep 0.1
    done
    return 1
}

forget
everywhere 0 || failed="not allowed before the click at$missing"
begun=$EPOCHREALTIME
if [[ -z $failed ]]; then
    QUELL_URL=$every
    link=$(quell link "$address" "${scope[@]}" 2>/dev/null | head -n 1)
    curl -fsS --max-time 10 -o "$folder/answer.part" -d List-Unsubscribe=One-Click "$link" ||
        failed='the click was not answered'
    rm -f "$folder/answer.part"
fi
clicked=$EPOCHREALTIME
if [[ -z $failed ]]; then everywhere 1 || failed="not denied after the click at$missing"; fi
denied=$EPOCHREALTIME
forget

seconds() { awk "BEGIN { printf \"%.3f\", $2 - $1 }"; }
# Written beside and renamed: nobody reads a half.
cat >"$folder/quell_probe.part" <<METRICS
# TYPE quell_probe_good_state gauge
quell_probe_good_state $([[ -z $failed ]] && echo 1 || echo 0)
# TYPE quell_probe_click_seconds gauge
quell_probe_click_seconds $(seconds "$begun" "$clicked")
# TYPE quell_probe_everywhere_seconds gauge
quell_probe_everywhere_seconds $(seconds "$clicked" "$denied")
# TYPE quell_probe_time_seconds gauge
quell_probe_time_seconds ${denied%.*}
METRICS
mv "$folder/quell_probe.part" "$folder/quell_probe.prom"

if [[ -z $failed ]]; then
    state='Unsubscribing works' more="A test click was answered and known to all nodes."
else
    state='Unsubscribing is disturbed'
    more='We are looking into it. Nobody who had unsubscribed is written to.'
fi
cat >"$folder/status.part" <<PAGE
<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<meta http-equiv="refresh" content="60">
<title>$state</title>
<h1>$state</h1>
<p>$more
<p>Last tried at $(date -u '+%Y-%m-%d %H:%M') UTC.
</html>
PAGE
mv "$folder/status.part" "$folder/status.html"
[[ -z $failed ]] || { echo "probe: $failed" >&2; exit 1; }
