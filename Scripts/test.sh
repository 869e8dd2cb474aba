#!/bin/bash
# Sets up, builds and runs every test, then sums the runners in one last line.
#
# The release build leaves a core idle for minutes, so the Swift tests are built and run beside it,
# in .build-tests. Most black-box tests wait: for a lease to end, for a node to be missed. So three
# runs of pytest go side by side: one for Tests/Live and two that share Tests/Conformance file by
# file (Tests/dealt.py), with the help of the first once that has ended. Whatever measures or loads
# the machine (marked `alone`) comes after them, by itself.
#
# The runners write their results as JUnit XML, because exit codes and printed totals have holes: a
# runner that crashed, or ran nothing, must count as a failure (Scripts/tally.py does that sum).
set -uo pipefail
cd "$(dirname "$0")/.."

results=$(mktemp -d)
trap 'rm -rf "$results"' EXIT
stop() {
    echo "test: $1" >&2
    echo '0 passed, 1 failed, 0 skipped'
    exit 1
}

swift_tests() {
    # Whoever waits for an answer goes first.
    renice -n 5 $BASHPID >/dev/null
    export QUELL_OPTIMISED=yes
    swift build --scratch-path .build-tests --build-tests -debug-info-format none -Xcc -g0 \
        >"$results/build.log" 2>&1 || {
        cat "$results/build.log"
        return 1
    }
    ln -sfn ../.build/wasmtime .build-tests/wasmtime
    touch "$results/tests-built"
    # Some of them run the functions as wasm.
    until [[ -e $results/functions-built ]]; do
        kill -0 $$ 2>/dev/null || return 1
        sleep 1
    done
    timeout --foreground --signal INT --kill-after 20 1800 \
        swift test --scratch-path .build-tests --skip-build --disable-xctest \
        --xunit-output "$results/swift.xml" >"$results/swift.log" 2>&1
    local status=$?
    [[ $status -eq 0 ]] || grep -vE '^(◇|✔|➜)' "$results/swift.log"
    return $status
}

# black_box NAME ARGUMENT...
black_box() {
    /usr/bin/python3 -m pytest -q -rs --junitxml "$results/$1.xml" "${@:2}"
}

Scripts/setup.sh || stop 'set-up failed'
# Once, or both builds would write Package.resolved.
swift package resolve >"$results/resolve.log" 2>&1 || stop "$(cat "$results/resolve.log")"

# Each part is a process group of its own, and an end by Ctrl-C reaches each as if it were alone:
# pytest then stops its nodes.
set -m
end_parts() {
    for part in $(jobs -p); do kill -INT -- "-$part" 2>/dev/null; done
    wait
    exit 130
}
trap end_parts HUP INT TERM

swift_tests >"$results/swift.out" 2>&1 &
swift=$!
for product in functions program; do
    Scripts/build.sh $product &
    wait $! || {
        kill -- "-$swift" 2>/dev/null
        wait $swift 2>/dev/null
        stop 'the release build failed'
    }
    touch "$results/$product-built"
done
/usr/bin/python3 Scripts/lint.py "$results/lint.xml" &
wait $!
lint_status=$?

# The worker in Swift is built with the tests; black-box tests that found none would skip.
while [[ ! -e $results/tests-built ]] && kill -0 $swift 2>/dev/null; do
    sleep 1 &
    wait $!
done

echo 'test: Tests/Conformance and Tests/Live side by side'
export QUELL_TEST_WORKER=$PWD/.build-tests/debug/worker
mkdir "$results/deal"
beside=(-m 'not alone' --deal="$results/deal")
black_box live "${beside[@]}" Tests/Live Tests/Conformance >"$results/live.out" 2>&1 &
live=$!
black_box second "${beside[@]}" Tests/Conformance >"$results/second.out" 2>&1 &
second=$!
black_box first "${beside[@]}" Tests/Conformance &
wait $!
first_status=$?
wait $second
second_status=$?
cat "$results/second.out"
wait $live
live_status=$?
cat "$results/live.out"
wait $swift
swift_status=$?
cat "$results/swift.out" >&2

echo 'test: what measures or loads this machine, alone'
black_box alone -m alone Tests/Conformance Tests/Live &
wait $!
alone_status=$?

/usr/bin/python3 Scripts/tally.py \
    "lint:$lint_status:$results/lint.xml" \
    "Swift:$swift_status:$results/swift-swift-testing.xml,$results/swift.xml" \
    "Conformance 1:$first_status:$results/first.xml" \
    "Conformance 2:$second_status:$results/second.xml" \
    "Live:$live_status:$results/live.xml" \
    "alone:$alone_status:$results/alone.xml"
