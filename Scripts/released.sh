#!/bin/bash
# Builds the previous release in .build-released/RELEASE, unless it is already there. Tests upgrade
# real clusters of that release, and benchmarks compare with it.
#
#     Scripts/released.sh RELEASE [quick]
#     Scripts/released.sh --name              prints the release's number
#
# With `quick`, it builds without optimisation in .build-released/RELEASE-quick, and also prepares
# what that release's tests of its clients need.
set -euo pipefail
cd "$(dirname "$0")/.."

release=0.9.0 commit=47a15c22
if [[ ${1-} == --name ]]; then exec echo "$release"; fi
[[ ${1-} == "$release" ]] || { echo "released: only $release can be built" >&2 && exit 1; }
tree=.build-released/$release${2:+-quick}

[[ -e $tree/.git ]] || git clone --quiet --no-checkout . "$tree"
# A release's tests look for the public test files beside their checkout.
ln -sfn ../../shared .build-released/shared
cd "$tree"
git checkout --quiet --detach "$commit"
if [[ ${2-} == quick ]]; then
    # The release's own scripts call this wrapper, so the program is where its tests expect it.
    mkdir -p .build/wrapper
    cat >.build/wrapper/swift <<WRAPPER
#!/bin/sh
[ "\$1" != build ] || set -- "\$@" -Xswiftc -Onone
exec '$(command -v swift)' "\$@"
WRAPPER
    chmod +x .build/wrapper/swift
    wrapper=$PWD/.build/wrapper:
fi
# The program exists before its build is complete.
if [[ ! -e .build/complete ]]; then
    PATH=${wrapper-}$PATH make build
    touch .build/complete
fi
[[ ${2-} == quick ]] || exit 0
make setup FOR=test-integration
[[ -x .build-quick/debug/worker ]] || swift build --scratch-path .build-quick --product worker
# The tests start this tree's nodes, so they take the upgrade steps: the flag's name, and a rule's
# `classes`.
git grep -lz -e --loops HEAD -- Tests | cut -z -d : -f 2- |
    xargs -0 sed -i 's/--loops/--worker-threads/g'
sed -i 's/"requires: /"classes: [marketing, transactional]\\nrequires: /' Tests/Support/rules.py
