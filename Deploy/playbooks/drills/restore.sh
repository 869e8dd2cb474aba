#!/bin/bash
# Backs up a temporary local node, deletes its data and restores it. The final checks return `deny`
# for the recipient who opted out before the backup, and `allow` for another.
#
# Run it in an empty directory, with `quell` on the PATH. PORT sets the first port (default 8100).
set -euo pipefail

quell dev --nodes 1 --dir drill --base-port "${PORT:-8100}" --detach
mkdir drill/backups
quell backup --to drill/backups --cluster drill/cluster.json
quell suppress ada@example.com --stream marketing --cluster drill/cluster.json
quell backup --to drill/backups --increment --cluster drill/cluster.json
quell backup --check drill/backups
quell dev stop --dir drill
rm -r drill/n1

quell restore drill/backups --data drill/n1 --recovery-key drill/keys/recovery.key \
    --keys drill/new
cp drill/new/cluster.key drill/new/admin.key drill/keys/
quell serve --name n1 --data drill/n1 --base-port "${PORT:-8100}" \
    --cluster-key drill/keys/cluster.key >drill/n1.log &
export QUELL_ADMIN_URL="http://127.0.0.1:$((${PORT:-8100} + 1))"
export QUELL_ADMIN_KEY=@drill/keys/admin.key
until curl -fsS "$QUELL_ADMIN_URL/livez"; do sleep 0.2; done
quell recover || test $? = 1
until quell recover accept; do sleep 0.2; done
until curl -fsS "$QUELL_ADMIN_URL/readyz"; do sleep 0.2; done
verdict=$(quell check ada@example.com --stream marketing --cluster drill/cluster.json || true)
test "$(cut -f 1 <<<"$verdict")" = deny
quell check grace@example.com --stream marketing --cluster drill/cluster.json
kill %1
wait %1
