#!/bin/bash
# Builds an earlier release in .build-released/RELEASE, unless it is already there. Tests upgrade
# real clusters of that release, and benchmarks compare with it.
#
#     Scripts/released.sh [RELEASE [quick]]     default: the latest release
#     Scripts/released.sh --list
#
# With `quick`, it builds without optimisation in .build-released/RELEASE-quick, and also prepares
# what that release's conformance tests need.
set -euo pipefail
cd "$(dirname "$0")/.."

declare -A commits=([0.1.0]=7c32178 [0.2.0]=e8ccb23 [0.3.0]=219feb6 [0.4.0]=3de15da
    [0.5.0]=538252a [0.6.0]=656a973 [0.7.0]=1e75f19 [0.8.0]=4fac0d12)
releases=$(printf '%s\n' "${!commits[@]}" | sort --version-sort)
if [[ ${1-} == --list ]]; then exec echo "$releases"; fi
release=${1:-$(tail -1 <<<"$releases")}
[[ -n ${commits[$release]-} ]] || { echo "released: no release $release" >&2 && exit 1; }
tree=.build-released/$release${2:+-quick}

[[ -e $tree/.git ]] || git clone --quiet --no-checkout . "$tree"
# A release's tests look for the public test files beside their checkout.
ln -sfn ../../shared .build-released/shared
cd "$tree"
git checkout --quiet --detach "${commits[$release]}"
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
[[ ${2-} == quick && -d Clients ]] || exit 0
make setup FOR=test-integration
# The conformance tests include those of the linters.
make setup FOR=check
[[ -x .build-tests/debug/worker ]] || swift build --scratch-path .build-tests --product worker
# From 0.6.0 on, the tests look for that worker in the quick build.
[[ -e .build-quick ]] || ln -s .build-tests .build-quick
