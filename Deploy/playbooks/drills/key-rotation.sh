#!/bin/bash
# Rotates the admin key of a temporary local cluster. To practice another rotation, substitute its
# commands for the three in the middle.
#
# Run it in an empty directory, with `quell` on the PATH. PORT sets the first port (default 8100).
set -euo pipefail

quell dev --nodes 1 --dir drill --base-port "${PORT:-8100}" --detach
cd drill
export QUELL_ADMIN_URL="http://127.0.0.1:$((${PORT:-8100} + 1))" QUELL_ADMIN_KEY=@keys/admin.key
LEAKED=$(quell admin-key list | cut -f 1)

quell admin-key add grace --recovery-key keys/recovery.key >keys/grace.key
export QUELL_ADMIN_KEY=@keys/grace.key
quell admin-key rm "$LEAKED" --recovery-key keys/recovery.key

quell status
QUELL_ADMIN_KEY=@keys/admin.key quell status || test $? = 77
quell dev stop --dir .
