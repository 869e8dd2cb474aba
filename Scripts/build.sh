#!/bin/bash
# Builds the functions and the JavaScript engine as wasm, and the release binary.
#
#     Scripts/build.sh [functions | program]        default: both
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=Scripts/swift.sh
. Scripts/swift.sh
log=$(mktemp)
trap 'rm -f "$log"' EXIT
# Everything that the functions are built from; they are built again only when it has changed.
stamp=.build/functions/inputs.sha256
inputs=$({
    readlink -f "$(command -v swiftc)"
    find Functions Sources/Suppression Sources/FunctionKit Scripts/wasm.sh -type f \
        -not -path '*/.build/*' -not -path 'Functions/examples/*' -not -name '*.md' \
        -exec sha256sum {} + | LC_ALL=C sort
} | sha256sum)
if [[ ${1:-} != program && $inputs != "$(cat $stamp 2>/dev/null)" ]]; then
    echo 'build: the functions, as wasm'
    rm -f $stamp
    if ! Scripts/wasm.sh >"$log" 2>&1; then
        cat "$log" >&2
        echo 'build: the functions do not build for wasm, see above' >&2
        exit 1
    fi
    cat "$log"
    echo "$inputs" >$stamp
fi
[[ ${1:-} == program ]] || Scripts/javascript.sh
[[ ${1:-} != functions ]] || exit 0

# Only the linker sees the commit, so that a new commit recompiles no module. The file's name
# changes with the commit, which makes SwiftPM link again.
commit=$(Scripts/commit.sh)
commit_object=$PWD/.build/commit-${commit:=working-tree}.o
mkdir -p .build
if [[ ! -s $commit_object ]]; then
    rm -f .build/commit-*.o
    echo "const char *quell_commit(void) { return \"$commit\"; }" |
        "$(dirname "$(readlink -f "$(command -v swiftc)")")/clang" -fPIC -x c -c - \
            -o "$commit_object"
fi

echo 'build: the program (a first build compiles about 50 Swift modules and 400 C files)'
# Swift's library is linked in, so that the program runs where no Swift is. Debian's libraries come
# from Debian, or from the tarball of Scripts/package.sh, which has them in lib/quell. A backtrace
# names its lines; what else a debugger would want takes a tenth of the time to build.
# --disable-new-dtags makes lib/quell apply to the libraries that libzip itself needs, too.
# The only C++ is BoringSSL, whose debug assertions make verifying a signature 60% slower.
build_with_progress .build/build.log -c release --product quell --static-swift-stdlib \
    -Xcxx -DNDEBUG \
    -Xswiftc -gline-tables-only -Xcc -gline-tables-only -Xlinker "$commit_object" \
    -Xlinker "-rpath=\$ORIGIN/../lib/quell" -Xlinker --disable-new-dtags
# For `sudo make install`, whose PATH may lack Swift.
dirname "$(readlink -f "$(command -v swiftc)")" >.build/toolchain
precompile_engine "$PWD/.build/release/quell"
echo 'build: .build/release/quell'
