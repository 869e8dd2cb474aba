#!/bin/bash
# Deletes the data of two of three nodes in a temporary local cluster, with `max_offline` shortened
# to 5 seconds. The final checks return `deny` for the recipient who opted out, and `allow` for
# another.
#
# Run it in an empty directory, with `quell` on the PATH. PORT sets the first port (default 8100).
set -euo pipefail

quell dev --nodes 3 --dir drill --base-port "${PORT:-8100}" --detach
quell suppress ada@example.com --stream marketing --cluster drill/cluster.json
quell dev stop --dir drill
rm -r drill/n2 drill/n3

n1=$(python3 -c 'import json, shlex
print(shlex.join(json.load(open("drill/cluster.json"))["nodes"][0]["command"]))')
eval "exec $n1 --staleness-bound 5s --max-offline 5s" >drill/n1.log 2>&1 &
until quell recover --from n1 --lost n2,n3 --cluster drill/cluster.json; do sleep 1; done
quell recover accept --cluster drill/cluster.json
until curl -fsS "http://127.0.0.1:$((${PORT:-8100} + 1))/readyz"; do sleep 0.2; done
verdict=$(quell check ada@example.com --stream marketing --cluster drill/cluster.json || true)
test "$(cut -f 1 <<<"$verdict")" = deny
quell check grace@example.com --stream marketing --cluster drill/cluster.json
kill %1
wait %1
