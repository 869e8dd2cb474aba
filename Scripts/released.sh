#!/bin/bash
# Builds the released commit into .build-released, so that a test can upgrade a real cluster of it
# (Tests/Conformance/test_upgrade.py). It takes some minutes the first time.
set -euo pipefail
cd "$(dirname "$0")/.."

commit=7c32178
tree=.build-released

[[ -e $tree/.git ]] || git worktree add --detach "$tree" "$commit"
cd "$tree"
git checkout --quiet --detach "$commit"
swift build -c release --product quell
