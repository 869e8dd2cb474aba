#!/bin/bash
# Sets up, builds and runs one of the test targets, then sums the results in one last line.
#
#     Scripts/test.sh check [NAME]    linters, unit tests and a smoke test on a debug build
#     Scripts/test.sh test            all of Quell's own tests
#     Scripts/test.sh test-integration    the tests marked `integration`
#     Scripts/test.sh test-all        both of these in one run, as in CI
#     Scripts/test.sh release-check [RELEASES]    the slow checks before a release; a skip fails
#
# The debug build has its own folder, .build-tests, so that it can run beside the release build,
# which leaves a core idle for minutes. Most black-box tests wait: for a lease to expire, or for a
# node to be missed. So several runs of pytest share the files (Tests/Support/dealt.py). Tests that
# load the machine are marked `alone` and run after them.
#
# The runners write their results as JUnit XML, because exit codes and printed totals have holes: a
# runner that crashed, or ran nothing, must count as a failure (Scripts/tally.py does that sum).
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1

target=${1:-test} only=${2-}
pytest_runs=5
# Compiler warnings fail the tests, but not a user's `make build`.
export QUELL_STRICT=yes
# The black-box tests of `make check`: one of each main path.
smoke=(Tests/Conformance/*/test_{check,one_click,resp,suppressions,reference}.py)
# Swift tests that simulate whole clusters. They take minutes in a debug build, so `make check`
# skips them, and `make test` runs them in an optimised build of their own (Scripts/sim.sh).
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

# Announces a phase, and records the time and the machine's CPU counters for Scripts/timings.py.
say() {
    printf '%s: %d:%02d %s\n' "$target" $((SECONDS / 60)) $((SECONDS % 60)) "$1"
    printf '%s\t%s\t%s\n' "$1" $SECONDS "$(head -1 /proc/stat)" >>"$results/phases"
}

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
sums=() tally_options=()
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

# simulator_tests RESULTS
simulator_tests() {
    local log=$results/simulator.log status
    Scripts/sim.sh build >"$log" 2>&1 &&
        timeout --foreground --signal INT --kill-after 20 1800 \
            Scripts/sim.sh test --xunit-output "$1" >"$log" 2>&1
    status=$?
    [[ $status -eq 0 ]] || grep -vE '^(◇|✔|➜)' "$log"
    return $status
}

# black_box [ARGUMENT...] RESULTS
black_box() {
    # A folder for each run: pytest closes its default one to other users, such as Postfix's.
    /usr/bin/python3 -m pytest -q -rs "${@:1:$#-1}" --junitxml "${!#}" --basetemp "${!#}.d"
}

# after PID COMMAND...: runs the command when that process has exited, or at once without a PID.
after() {
    [[ -z $1 ]] || tail --pid "$1" --follow --sleep-interval 0.2 /dev/null
    "${@:2}"
}

declare -A markers=([black-box]='not integration' [integration]=integration)

# side_by_side GROUP...: a runner that finds no file left in one group makes room for a runner of
# the next. The groups stay in separate processes, because only one may use third-party programs.
side_by_side() {
    local names=() previous=() group number
    say "black-box tests, $pytest_runs at a time"
    for group in "$@"; do
        mkdir "$results/deal-$group"
        for number in $(seq $pytest_runs); do
            names+=("$group-$number")
            start "$group-$number" after "${previous[number]-}" black_box \
                -m "each_run or ${markers[$group]} and not alone" --deal="$results/deal-$group" \
                Tests/Live Tests/Conformance
            previous[number]=$!
        done
    done
    finish "${names[@]}"
}

# alone GROUP...
alone() {
    local group
    say 'black-box tests that load the machine, one at a time'
    for group in "$@"; do
        start "$group-alone" black_box -m "${markers[$group]} and alone" \
            Tests/Live Tests/Conformance
        finish "$group-alone"
    done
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

# run_test GROUP...
run_test() {
    # Once, or both builds would write Package.resolved.
    swift package resolve >"$results/resolve.log" 2>&1 || stop "$(cat "$results/resolve.log")"
    say 'release build and debug build'
    debug_build --build-tests &
    local debug=$!
    part Scripts/build.sh functions || stop 'the functions do not build'
    Scripts/build.sh program &
    local release=$!
    wait $debug || stop 'the debug build failed'
    say 'release build, linters and Swift tests'
    start lint /usr/bin/python3 Scripts/lint.py
    start swift at_low_priority swift_tests --skip "$simulations"
    start simulator after $! at_low_priority simulator_tests
    wait $release || stop 'the release build failed'
    side_by_side "$@"
    finish lint swift simulator
    alone "$@"
}

# The black-box tests beside it wait for answers with deadlines, so they go first.
at_low_priority() {
    renice -n 5 $BASHPID >/dev/null
    "$@"
}

run_integration() {
    say 'release build'
    part Scripts/build.sh || stop 'the release build failed'
    side_by_side integration
    alone integration
}

# released_clients TREE RESULTS: a release's own tests of its clients, against this tree's program.
released_clients() {
    export QUELL_TEST_BINARY=$PWD/.build/release/quell
    cd "$1" || return
    mapfile -t files < <(find Tests/Conformance -name 'test_client*.py' -o -name 'test_nodem*.py')
    black_box "${files[@]}" "$2"
}

run_release_check() {
    local release tree
    tally_options=(--no-skips)
    say 'release build'
    QUELL_REQUIRE_JAVASCRIPT=yes part Scripts/build.sh || stop 'the release build failed'
    for release in ${only:-$(Scripts/released.sh --list)}; do
        say "upgrade from $release"
        part Scripts/released.sh "$release" clients || stop "release $release does not build"
        tree=$PWD/.build-released/$release
        QUELL_RELEASED_BINARY=$tree/.build/release/quell start "upgrade-$release" black_box \
            -m released Tests/Live Tests/Conformance
        finish "upgrade-$release"
        [[ -d $tree/Clients ]] || continue
        say "clients of $release"
        QUELL_TEST_WORKER=$tree/.build-tests/debug/worker \
            start "clients-$release" released_clients "$tree"
        finish "clients-$release"
    done
    say 'support dates, packages and the Helm chart'
    QUELL_LIVE=full start packages black_box Tests/Live/support_dates.py \
        Tests/Live/test_debian*.py Tests/Live/test_kubernetes.py
    finish packages
}

say 'set-up'
part Scripts/setup.sh "$target" || stop 'set-up failed'
case $target in
check) if [[ -n $only ]]; then run_one; else run_check; fi ;;
test) run_test black-box ;;
test-all) run_test black-box integration ;;
test-integration) run_integration ;;
release-check) run_release_check ;;
*) stop 'no such target' ;;
esac
say 'done'
[[ $target == check ]] || /usr/bin/python3 Scripts/timings.py "$results"
if ! /usr/bin/python3 Scripts/tally.py "${tally_options[@]}" "${sums[@]}" >"$results/tally"; then
    trap - EXIT
    find "$results" -type f -size +1M -delete
    echo "$target: the nodes' logs are kept in $results"
    cat "$results/tally"
    exit 1
fi
cat "$results/tally"
