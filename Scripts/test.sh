#!/bin/bash
# Sets up, builds and runs one of the three test targets, then sums the results in one last line.
#
#     Scripts/test.sh check [NAME]    linters, unit tests and a smoke test on a debug build
#     Scripts/test.sh test            all of Quell's own tests
#     Scripts/test.sh test-integration    the tests marked `integration`
#
# The debug build has its own folder, .build-tests, so that it can run beside the release build,
# which leaves a core idle for minutes. Most black-box tests wait: for a lease to expire, or for a
# node to be missed. So several runs of pytest share the files (Tests/Support/dealt.py). Tests that load the
# machine are marked `alone` and run after them.
#
# The runners write their results as JUnit XML, because exit codes and printed totals have holes: a
# runner that crashed, or ran nothing, must count as a failure (Scripts/tally.py does that sum).
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1

target=${1:-test} only=${2-}
pytest_runs=5
# The black-box tests of `make check`: one of each main path.
smoke=(Tests/Conformance/*/test_{check,one_click,resp,suppressions,reference}.py)
# Swift tests that simulate whole clusters for minutes; `make check` leaves them to `make test`.
simulations='^(SimulatorTests|CrowdTests)\.'

results=$(mktemp -d)
trap 'rm -rf "$results"' EXIT
stop() {
    for part in $(jobs -p); do kill -- "-$part" 2>/dev/null; done
    wait
    echo "$target: $1" >&2
    echo '0 passed, 1 failed, 0 skipped'
    exit 1
}
say() { printf '%s: %d:%02d %s\n' "$target" $((SECONDS / 60)) $((SECONDS % 60)) "$1"; }

# Each part is a process group of its own, and Ctrl-C reaches each as if it were alone: pytest then
# stops its nodes.
set -m
end_parts() {
    for part in $(jobs -p); do kill -INT -- "-$part" 2>/dev/null; done
    wait
    exit 130
}
trap end_parts HUP INT TERM

# Runs a command as a part and waits for it; bash handles signals only while it is in `wait`.
part() {
    "$@" &
    wait $!
}

# start NAME COMMAND...: starts a runner that writes $results/NAME.xml.
declare -A runners
sums=()
start() {
    touch "$results/$1.out"
    "${@:2}" "$results/$1.xml" >"$results/$1.out" 2>&1 &
    runners[$1]=$!
}

# finish NAME...: shows the output of these runners, one after the other, until they end.
finish() {
    local name status
    for name in "$@"; do
        part tail --lines +1 --follow --sleep-interval 0.2 --pid "${runners[$name]}" \
            "$results/$name.out"
        wait "${runners[$name]}"
        status=$?
        sums+=("$name:$status:$results/$name-swift-testing.xml,$results/$name.xml")
    done
}

# With the same flags for every target, so that one never rebuilds what another has built.
debug_build() {
    QUELL_OPTIMISED=yes swift build --scratch-path .build-tests -debug-info-format none -Xcc -g0 \
        "$@" >"$results/build.log" 2>&1 || {
        cat "$results/build.log"
        return 1
    }
    ln -sfn ../.build/wasmtime .build-tests/wasmtime
    ln -sfn ../.build/functions .build-tests/functions
    ln -sfn ../.build/javascript .build-tests/javascript
}

# swift_tests [ARGUMENT...] RESULTS
swift_tests() {
    QUELL_OPTIMISED=yes timeout --foreground --signal INT --kill-after 20 1800 \
        swift test --scratch-path .build-tests --skip-build --disable-xctest \
        "${@:1:$#-1}" --xunit-output "${!#}" >"$results/swift.log" 2>&1
    local status=$?
    [[ $status -eq 0 ]] || grep -vE '^(◇|✔|➜)' "$results/swift.log"
    return $status
}

# black_box [ARGUMENT...] RESULTS
black_box() {
    # A folder for each run: pytest closes its default one to other users, such as Postfix's.
    /usr/bin/python3 -m pytest -q -rs "${@:1:$#-1}" --junitxml "${!#}" --basetemp "${!#}.d"
}

# all_black_box MARKERS
all_black_box() {
    local names=() number
    say "black-box tests, $pytest_runs at a time"
    mkdir "$results/deal"
    for number in $(seq $pytest_runs); do
        names+=("black-box-$number")
        start "black-box-$number" black_box -m "each_run or $1 and not alone" \
            --deal="$results/deal" Tests/Live Tests/Conformance
    done
    finish "${names[@]}"
}

alone() {
    say 'black-box tests that load the machine, one at a time'
    start alone black_box -m "$1 and alone" Tests/Live Tests/Conformance
    finish alone
}

use_debug_build() {
    say 'debug build'
    part Scripts/build.sh functions || stop 'the functions do not build'
    part debug_build "$@" || stop 'the debug build failed'
    export QUELL_TEST_BINARY=$PWD/.build-tests/debug/quell
}

run_one() {
    if [[ $only == *.py* || $only == test_* ]]; then
        use_debug_build
        local selection=(-k "$only" Tests/Live Tests/Conformance)
        if [[ $only == */* ]]; then selection=("$only"); fi
        start black-box black_box "${selection[@]}"
        finish black-box
    else
        use_debug_build --build-tests
        start swift swift_tests --filter "$only"
        finish swift
    fi
}

run_check() {
    start lint /usr/bin/python3 Scripts/lint.py
    use_debug_build --build-tests
    say 'unit tests and smoke test'
    start swift swift_tests --skip "$simulations"
    start smoke black_box "${smoke[@]}"
    finish lint swift smoke
}

run_test() {
    # Once, or both builds would write Package.resolved.
    swift package resolve >"$results/resolve.log" 2>&1 || stop "$(cat "$results/resolve.log")"
    say 'release build and debug build'
    debug_build --build-tests &
    local debug=$!
    part Scripts/build.sh || stop 'the release build failed'
    wait $debug || stop 'the debug build failed'
    start lint /usr/bin/python3 Scripts/lint.py
    start swift at_low_priority swift_tests
    all_black_box 'not integration'
    finish lint swift
    alone 'not integration'
}

# The black-box tests beside it wait for answers with deadlines, so they go first.
at_low_priority() {
    renice -n 5 $BASHPID >/dev/null
    "$@"
}

run_integration() {
    part Scripts/build.sh || stop 'the release build failed'
    all_black_box integration
    alone integration
}

part Scripts/setup.sh "$target" || stop 'set-up failed'
case $target in
check) if [[ -n $only ]]; then run_one; else run_check; fi ;;
test) run_test ;;
test-integration) run_integration ;;
*) stop 'no such target' ;;
esac
say 'done'
if ! /usr/bin/python3 Scripts/tally.py "${sums[@]}" >"$results/tally"; then
    trap - EXIT
    find "$results" -type f -size +1M -delete
    echo "$target: the nodes' logs are kept in $results"
    cat "$results/tally"
    exit 1
fi
cat "$results/tally"
