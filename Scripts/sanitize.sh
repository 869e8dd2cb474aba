#!/bin/bash
# Runs Quell under AddressSanitizer and ThreadSanitizer, and fails on any report.
#
#     Scripts/sanitize.sh                          both sanitizers, then the fuzzers
#     Scripts/sanitize.sh address|thread [ARGUMENT...]    one; the arguments select pytest's tests
#     Scripts/sanitize.sh fuzz [SECONDS [TARGET]]  the fuzzers with AddressSanitizer, 60 s each
#
# Each sanitizer has a debug build of its own, .build-address or .build-thread, and leaves its
# reports in that folder's `reports`. It must first catch a planted bug (Tests/Sanitize).
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=Scripts/swift.sh
. Scripts/swift.sh

tools=$(dirname "$(readlink -f "$(command -v swiftc)")")
# Protocols, imports, functions, and mixed traffic on voters and a cache node.
tests=(Tests/Conformance/Protocols/test_{bodies,errors,framing,resp,tracking}.py
    Tests/Conformance/Checks/test_prepare.py
    Tests/Conformance/Lists/test_{import_export,packed_lists}.py
    Tests/Conformance/Functions/test_{functions,js_resets}.py
    Tests/Conformance/Functions/test_js_examples.py::test_role_accounts
    Tests/Conformance/Cluster/test_cluster.py::test_every_node_takes_and_denies
    Tests/Conformance/Cluster/test_cluster.py::test_import_reaches_every_node
    Tests/Live/test_agreement.py::test_webhooks_and_repair_agree
    # These two measure or limit the node's memory, most of which is the sanitizer's.
    --deselect=Tests/Conformance/Functions/test_functions.py::test_little_address_space
    '--deselect=Tests/Conformance/Protocols/test_bodies.py::test_strangers[')
# The functions that Tests/Sanitize/hooks.c replaces.
wrapped=(setrlimit mdb_env_set_mapsize mmap)
mutex=\$s15Synchronization12_MutexHandleV

fail() { printf 'sanitize: %s\n' "$1" >&2; exit 1; }

# build SANITIZER ARGUMENT...: builds what the arguments name, and sets `scratch`, `reports` and the
# flags that link the hooks.
build() {
    scratch=$PWD/.build-$1 reports=$PWD/.build-$1/reports
    local names=("${wrapped[@]}") coverage=() name
    if [[ $1 == thread ]]; then
        names+=("${mutex}9_lockSlowyys6UInt32VF" "${mutex}11_unlockSlowyyF")
    else
        # For the fuzzers, which link these objects.
        coverage=(-Xswiftc '-sanitize-coverage=edge,inline-8bit-counters,pc-table,trace-cmp')
    fi
    hooks=(-Xlinker "$scratch/hooks.o")
    for name in "${names[@]}"; do hooks+=(-Xlinker "--wrap=$name"); done
    mkdir -p "$reports"
    "$tools/clang" -Wall -Werror -fPIC "-DSANITIZE_${1^^}" "-DREPORTS=\"$reports\"" \
        "-DSYMBOLIZER=\"$tools/llvm-symbolizer\"" -c Tests/Sanitize/hooks.c -o "$scratch/hooks.o"
    echo "sanitize: building with the $1 sanitizer"
    swift build "${build_system[@]}" "${@:2}" --scratch-path "$scratch" --sanitize "$1" \
        -debug-info-format none \
        -Xswiftc -gline-tables-only -Xcc -gline-tables-only "${coverage[@]}" "${hooks[@]}" \
        >"$scratch/build.log" 2>&1 || fail "the build failed: $(tail -n 40 "$scratch/build.log")"
    for name in wasmtime functions javascript; do ln -sfn "../.build/$name" "$scratch/$name"; done
}

# catch_planted_bug SANITIZER
catch_planted_bug() {
    swiftc -g "-sanitize=$1" -I "$scratch/debug/Modules" Tests/Sanitize/Planted.swift \
        "$scratch"/debug/Suppression.build/*.o "${hooks[@]}" -llmdb -lswiftSynchronization \
        -o "$scratch/planted" >"$scratch/build.log" 2>&1 ||
        fail "cannot build the planted bug: $(<"$scratch/build.log")"
    "$scratch/planted" "$1" >/dev/null 2>&1 || true
    grep -sqE '^ +#[0-9] .*Sources/Suppression/' "$reports"/report.* ||
        fail "the $1 sanitizer missed the planted bug"
    echo "sanitize: the $1 sanitizer caught the planted bug, as it must"
    rm "$reports"/report.*
}

# run SANITIZER [ARGUMENT...]
run() {
    local status=0
    Scripts/build.sh functions
    rm -rf ".build-$1"/{reports,debug/quell} # SwiftPM does not notice new hooks.
    build "$1" --product quell
    catch_planted_bug "$1"
    "$scratch/debug/quell" function-child precompile "$scratch/debug/quell"
    [[ $# -eq 1 ]] || tests=("${@:2}")
    QUELL_TEST_BINARY=$scratch/debug/quell /usr/bin/python3 -m pytest -q -rs \
        "${tests[@]}" || status=$?
    if compgen -G "$reports/report.*" >/dev/null; then
        cat "$reports"/report.* | grep '^SUMMARY: ' | sort | uniq -c | sort -rn || true
        fail "the $1 sanitizer has left reports in $reports"
    fi
    [[ $status -eq 0 ]] || fail "no report from the $1 sanitizer, but tests failed"
    echo "sanitize: no report from the $1 sanitizer"
}

case ${1-} in
address | thread) run "$@" ;;
fuzz)
    build address --product quell
    build address --target WebhookFunction
    QUELL_FUZZ_SANITIZED=$scratch exec Scripts/fuzz.sh "${2:-60}" "${@:3}"
    ;;
'') for part in address thread fuzz; do "$0" $part; done ;;
*) fail "unknown part \`$1\`; choose address, thread or fuzz" ;;
esac
