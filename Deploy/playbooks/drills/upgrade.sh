#!/bin/bash
# Restarts each node of a temporary local cluster, as an upgrade does. A new cluster already uses
# the newest format, so `finalize` changes nothing here.
#
# Run it in an empty directory, with `quell` on the PATH. PORT sets the first port (default 8100).
set -euo pipefail

quell dev --nodes 3 --dir drill --base-port "${PORT:-8100}" --detach
quell upgrade status --cluster drill/cluster.json
for node in n1 n2 n3; do
    timeout 30 sh -c 'until quell status --cluster drill/cluster.json; do sleep 0.2; done'
    python3 - "$node" <<'RESTART'
import json, os, signal, subprocess, sys, time, urllib.request
nodes = json.load(open("drill/cluster.json"))["nodes"]
node = next(one for one in nodes if one["name"] == sys.argv[1])
os.kill(node["pid"], signal.SIGTERM)
for _ in range(100):
    try:
        os.kill(node["pid"], 0)
    except ProcessLookupError:
        break
    time.sleep(0.2)
log = open(f"drill/{node['name']}.log", "ab")
subprocess.Popen(node["command"], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                 start_new_session=True)
for _ in range(100):
    try:
        if urllib.request.urlopen(f"http://{node['admin']}/readyz").status == 200:
            break
    except OSError:
        time.sleep(0.2)
else:
    sys.exit(f"{node['name']} is not ready")
RESTART
done
timeout 30 sh -c 'until quell upgrade finalize --cluster drill/cluster.json; do sleep 0.2; done'
quell upgrade status --cluster drill/cluster.json
quell dev stop --dir drill
