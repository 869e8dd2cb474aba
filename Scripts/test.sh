#!/bin/bash
# Sets up, builds and runs one of the test targets, then sums the results in one last line.
#
#     Scripts/test.sh check [NAME]    linters, unit tests and a smoke test on a debug build
#     Scripts/test.sh test            Quell's own tests, in short form
#     Scripts/test.sh test-integration    the tests marked `integration`
#     Scripts/test.sh test-all        both of these in one run, as in CI
#     Scripts/test.sh release-check [RELEASES]    the slow checks before a release; a skip fails
#     Scripts/test.sh released-suite TREE PROGRAM [LIST]    one of those checks, without a build:
#                                     the conformance tests of a release's TREE against PROGRAM
#
# The debug build has its own folder, .build-tests, so that it can run beside the release build,
# which leaves a core idle for minutes. Most black-box tests wait: for a lease to expire, or for a
# node to be missed. So several runs of pytest share the files (Tests/Support/dealt.py). Tests that
# load the machine are marked `alone` and run after them. Those marked `slow` are left to
# `make live`.
#
# The runners write their results as JUnit XML, because exit codes and printed totals have holes: a
# runner that crashed, or ran nothing, must count as a failure (Scripts/tally.py does that sum).
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1

target=${1:-test} only=${2-}
pytest_runs=${QUELL_TEST_RUNS:-5}
progress_seconds=30
# Which black-box tests run: the checkout, its folders and a marker expression.
suite_tree=$PWD suite_folders=(Tests/Live Tests/Conformance) suite_filter='not slow'
# Without cached bytecode, each run of pytest would compile every test file again.
unset PYTHONDONTWRITEBYTECODE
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

report() { printf '%s: %d:%02d %s\n' "$target" $((SECONDS / 60)) $((SECONDS % 60)) "$1"; }

# Announces a phase, and records the time and the machine's CPU counters for Scripts/timings.py.
say() {
    report "$1"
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

# start NAME COMMAND...: starts a runner that writes $results/NAME.xml. Its exit status goes to a
# file, because its process ID may have been reused by the time the status is needed.
declare -A runners
sums=() tally_options=()
start() {
    touch "$results/$1.out"
    {
        "${@:2}" "$results/$1.xml"
        echo $? >"$results/$1.status"
    } >"$results/$1.out" 2>&1 &
    runners[$1]=$!
}

is_running() { [[ -n ${runners[$1]-} && ! -s $results/$1.status ]]; }

# Adds a runner that has exited to the final sum, and returns its exit status.
record() {
    local status
    status=$(cat "$results/$1.status") || status=137 # It was killed.
    sums+=("$1:$status:$results/$1-swift-testing.xml,$results/$1.xml")
    return "$status"
}

# finish NAME...: shows the output of these runners, one after the other, until they end.
finish() {
    local name
    for name in "$@"; do
        part tail --lines +1 --follow --sleep-interval 0.2 --pid "${runners[$name]}" \
            "$results/$name.out"
        wait "${runners[$name]}"
        record "$name"
    done
}

# The line that a verbose pytest prints for each test.
outcome='^(Tests/.*::.*) (PASSED|FAILED|ERROR|SKIPPED|XFAIL|XPASS)( .*)?$'
planned=0
declare -A reported

# Reports new failures, and the progress of all runners together.
progress() {
    local name line ended text='' active=()
    if ((planned > 0)); then
        while read -r line; do
            [[ -n ${reported[$line]-} ]] || report "${line:0:400}"
            reported[$line]=yes
        done < <(grep -ahE '^Tests/.*::.* (FAILED|ERROR)$' "$results"/*.out)
        ended=$(grep -ahE "$outcome" "$results"/*.out | sed -E 's/ [A-Z]+( \(.*\))?$//' |
            LC_ALL=C sort -u | wc -l)
        text="$ended of $planned black-box tests ($((100 * ended / planned))%)"
    fi
    for name in lint swift simulator; do
        if is_running "$name"; then active+=("$name"); fi
    done
    if kill -0 "${debug_pid-}" 2>/dev/null; then
        active+=("debug build $(grep -aoE '^\[[0-9]+/[0-9]+\]' "$results/build.log" | tail -1)")
    fi
    [[ ${#active[@]} -eq 0 ]] || text+="${text:+; }running: ${active[*]}"
    [[ -z $text ]] || report "$text"
}

# Reports progress until this part has exited, and returns its exit status.
await() {
    until part timeout $progress_seconds tail --pid "$1" -f --sleep-interval 0.2 /dev/null; do
        progress
    done
    wait "$1"
}

# finish_quietly NAME...: like `finish`, but shows progress, and a runner's output only if it fails.
finish_quietly() {
    local name
    for name in "$@"; do
        if is_running "$name"; then await "${runners[$name]}"; fi
        record "$name" || grep -avE "$outcome" "$results/$name.out"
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

# Interrupts a whole run of Swift tests that takes ten times the limit of a single wait.
with_deadline() {
    local seconds
    seconds=$(cd Tests/Support && /usr/bin/python3 -c 'import cluster; print(cluster.DEADLINE)')
    timeout --foreground --signal INT --kill-after 20 $((10 * seconds)) "$@"
}

# swift_tests [ARGUMENT...] RESULTS
swift_tests() {
    QUELL_OPTIMISED=yes with_deadline \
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
        with_deadline Scripts/sim.sh test --xunit-output "$1" >"$log" 2>&1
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

# suite [ARGUMENT...] RESULTS
suite() {
    export QUELL_TEST_SHARED=$results # For Tests/Support/once.py.
    cd "$suite_tree" && black_box -o console_output_style=classic "${suite_folders[@]}" "$@"
}

# plan GROUP...: counts the tests of these groups for `progress`.
plan() {
    local group wanted=each_run
    for group in "$@"; do wanted+=" or ${markers[$group]}"; done
    part suite --collect-only -m "($wanted)${suite_filter:+ and $suite_filter}" \
        "$results/plan.junit" >"$results/plan" 2>&1 || stop "$(grep -av :: "$results/plan")"
    planned=$(grep -ac '^Tests/.*::' "$results/plan")
}

# side_by_side GROUP...: a runner that finds no file left in one group makes room for a runner of
# the next. The groups stay in separate processes, because only one may use third-party programs.
side_by_side() {
    local names=() previous=() group number wanted
    say "black-box tests, $pytest_runs at a time"
    plan "$@"
    for group in "$@"; do
        mkdir "$results/deal-$group"
        wanted="${markers[$group]} and not alone${suite_filter:+ and $suite_filter}"
        for number in $(seq "$pytest_runs"); do
            names+=("$group-$number")
            start "$group-$number" after "${previous[number]-}" suite -vv \
                -m "each_run or $wanted" --deal="$results/deal-$group"
            previous[number]=$!
        done
    done
    finish_quietly "${names[@]}"
}

# alone GROUP...
alone() {
    local group
    say 'black-box tests that load the machine, one at a time'
    for group in "$@"; do
        start "$group-alone" suite -vv \
            -m "${markers[$group]} and alone${suite_filter:+ and $suite_filter}"
        finish_quietly "$group-alone"
    done
    progress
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
    debug_pid=$!
    part Scripts/build.sh functions || stop 'the functions do not build'
    Scripts/build.sh program &
    local release=$!
    await $debug_pid || stop 'the debug build failed'
    unset debug_pid
    say 'release build, linters and Swift tests'
    start lint /usr/bin/python3 Scripts/lint.py
    start swift swift_tests --skip "$simulations"
    start simulator after $! at_low_priority simulator_tests
    await $release || stop 'the release build failed'
    side_by_side "$@"
    finish_quietly lint swift simulator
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

# released_suite TREE PROGRAM [LIST]: only the tests in LIST may fail, and all of those must.
released_suite() {
    local suite_tree suite_folders=(Tests/Conformance) suite_filter=''
    local -x QUELL_TEST_BINARY QUELL_RELEASED_BINARY
    [[ -d ${1-}/Tests/Conformance && -x ${2-} ]] || stop 'name a checkout and a program'
    suite_tree=$(realpath "$1")
    QUELL_TEST_BINARY=$(realpath --no-symlinks "$2")
    QUELL_RELEASED_BINARY=$suite_tree/.build/release/quell
    local first=${#sums[@]} runner
    side_by_side black-box integration
    alone black-box integration
    tally_options+=(--no-skips --expected-failures "${3:-Tests/Released/expected-failures.tsv}")
    for runner in "${sums[@]:first}"; do tally_options+=(--expected-in "${runner%%:*}"); done
}

run_release_check() {
    local release tree latest
    latest=$(Scripts/released.sh --list | tail -1)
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
        if [[ $release == "$latest" ]]; then
            report "the conformance tests of $release"
            released_suite "$tree" .build/release/quell
        elif [[ -d $tree/Clients ]]; then
            say "clients of $release"
            QUELL_TEST_WORKER=$tree/.build-tests/debug/worker \
                start "clients-$release" released_clients "$tree"
            finish "clients-$release"
        fi
    done
    say 'combined faults'
    start combined-faults black_box Tests/Live/test_combined_faults.py
    finish combined-faults
    say 'support dates, packages and the Helm chart'
    QUELL_LIVE=full start packages black_box Tests/Live/support_dates.py \
        Tests/Live/test_debian*.py Tests/Live/test_kubernetes.py
    finish packages
    say 'whole Ruby and PHP applications'
    start applications black_box Tests/Live/test_applications.py
    finish applications
}

say 'set-up'
[[ $target == released-suite ]] || part Scripts/setup.sh "$target" || stop 'set-up failed'
case $target in
check) if [[ -n $only ]]; then run_one; else run_check; fi ;;
test) run_test black-box ;;
test-all) run_test black-box integration ;;
test-integration) run_integration ;;
release-check) run_release_check ;;
released-suite) released_suite "${@:2}" ;;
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
