#!/bin/bash
# Suspends two of three voters in a temporary local cluster. An API write fails, while an
# unsubscribe link succeeds with `local` durability. When the voters resume, all nodes become equal
# again.
#
# Run it in an empty directory, with `quell` on the PATH. PORT sets the first port (default 8100).
set -euo pipefail

quell dev --nodes 3 --dir drill --base-port "${PORT:-8100}" --detach
pid() { python3 -c 'import json, sys
nodes = json.load(open("drill/cluster.json"))["nodes"]
print(next(n["pid"] for n in nodes if n["name"] == sys.argv[1]))' "$1"; }
kill -STOP "$(pid n2)" "$(pid n3)"
quell suppress ada@example.com --stream marketing --cluster drill/cluster.json ||
    echo "not on a majority: $?"
link=$(quell link bob@example.com --stream marketing --cluster drill/cluster.json | head -1)
curl -fsS -D - -d List-Unsubscribe=One-Click "$link"
kill -CONT "$(pid n2)" "$(pid n3)"
until quell status --cluster drill/cluster.json; do sleep 0.2; done
quell dev stop --dir drill
