# shellcheck shell=bash disable=SC2034,SC2154 # The variables belong to Scripts/test.sh.
# The parts of `make release-check`. Scripts/test.sh sources this file, and runs their tests.
#
# A check that was interrupted resumes. Each part stores its result when it ends, and is skipped
# while its inputs stay the same. Inside a part, Tests/Released/resumed.py skips each file that has
# passed. Delete the folder below to start over.

progress_folder=$PWD/.build/release-check

# Builds the previous release if necessary, and sets `tree` to its checkout.
use_release() {
    tree=$PWD/.build-released/$previous-quick
    part Scripts/released.sh "$previous" quick || stop "release $previous does not build"
}

# released_clients TREE RESULTS: a release's own tests of its clients, against this tree's program.
released_clients() {
    export QUELL_TEST_BINARY=$PWD/.build/release/quell
    cd "$1" || return
    black_box Tests/Conformance/Clients/test_{client*,nodem*,mailers}.py "$2"
}

# run_files NAME ARGUMENT...: one run of pytest, whose output is shown.
run_files() {
    start "$1" black_box "${@:2}"
    finish "$1"
}

# The upgrade from the previous release, and its clients against this tree's program.
check_release() {
    local tree
    use_release
    QUELL_RELEASED_BINARY=$tree/.build/release/quell run_files upgrade \
        -m released Tests/Live Tests/Conformance
    say "clients of $previous"
    QUELL_TEST_WORKER=$tree/.build-quick/debug/worker start clients released_clients "$tree"
    finish clients
}

slow_tests() {
    local suite_name=slow suite_filter='slow and not released'
    part Scripts/quick.sh worker || stop 'the Swift worker does not build'
    side_by_side black-box integration
    alone black-box integration
}

# The seeds are kept until the sources change, so that a resumed part plays the same ones.
check_seeds() {
    [[ -s $QUELL_PASSED/seeds ]] || echo "$((SRANDOM % 1000000000)):200" >"$QUELL_PASSED/seeds"
    QUELL_SEEDS=$(<"$QUELL_PASSED/seeds") QUELL_RESUME_EACH_TEST=yes QUELL_LIVE=full \
        run_files seeds Tests/Live/test_agreement.py::test_many_seeds
}

# run_part NAME
run_part() {
    local tree
    case $1 in
    core) core_tests ;;
    slow) slow_tests ;;
    long) # The tests that have no short form, and Spark, which CI does not install.
        QUELL_LIVE=full run_files long Tests/Live/test_{alerts,swift_package}.py
        run_files spark Tests/Live/test_spark.py
        ;;
    seeds) check_seeds ;;
    packages)
        QUELL_LIVE=full run_files packages Tests/Live/test_debian*.py Tests/Live/test_container.py
        ;;
    kubernetes)
        use_release
        QUELL_RELEASED_BINARY=$tree/.build/release/quell QUELL_LIVE=full \
            run_files kubernetes Tests/Live/test_kubernetes*.py
        ;;
    engine)
        use_release
        QUELL_RELEASED_ENGINE=$tree/.build/javascript/engine.wasm \
            run_files engine Tests/Live/engine_comparison.py
        ;;
    pins) run_files pins -rP Tests/Live/support_dates.py ;;
    "$previous") check_release ;;
    esac
}

# inputs PART [PATHSPEC...]: checksums of the files that decide a part's result, without PATHSPEC.
inputs() {
    local unused=(':!Tests/*Tests/*' ':!Tests/Benchmarks' ':!CONTRIBUTING.md' "${@:2}")
    case $1 in
    seeds) unused+=(':!*.md' ':!Tests/Conformance') ;;
    [0-9]*) unused+=(':!Docs') ;;
    pins) date +%F ;;
    esac
    checksums . "${unused[@]}"
}
checksums() {
    git ls-files -z --cached --others --exclude-standard -- "$@" | xargs -0 sha256sum 2>&1
}
digest() { inputs "$@" | sha256sum | cut -c 1-16; }
program_digest() { checksums Package.swift Sources Runtime Functions | sha256sum; }

# stored PART: prints the part's result, seconds, commit and totals, unless its inputs have changed.
stored() {
    local found row
    read -r found row 2>/dev/null <"$progress_folder/$1.result" &&
        [[ $found == "$(digest "$1")" ]] && echo "$row"
}

# check_part PART: runs it unless it has passed, and stores its result.
check_part() {
    local began=$SECONDS sums=() tally_options=(--no-skips) result=passed found commit
    if [[ $(stored "$1") == passed* ]]; then
        report "part $1 has already passed"
        return 0
    fi
    [[ $built == "$(program_digest)" ]] || stop 'the sources changed after the build; run it again'
    say "part $1"
    found=$(digest "$1") commit=$(Scripts/commit.sh)
    local -x PYTHONPATH=$PWD/Tests/Released PYTEST_PLUGINS=resumed QUELL_PASSED
    QUELL_PASSED=$progress_folder/$1-$(digest "$1" ':!*/test_*.py')
    mkdir -p "$QUELL_PASSED"
    run_part "$1"
    tally >"$results/part" || result=FAILED
    cat "$results/part"
    echo "$found $result $((SECONDS - began)) ${commit:--} $(tail -1 "$results/part")" \
        >"$progress_folder/$1.result"
}

# Prints the table of all parts, and fails unless every part has passed.
show_parts() {
    local name result seconds commit totals status=0 row='%-11s %-8s %8s  %-20s %s\n'
    # shellcheck disable=SC2059
    printf "$row" PART RESULT MINUTES COMMIT TESTS
    for name in "${parts[@]}"; do
        read -r result seconds commit totals < <(stored "$name" || echo MISSING 0 -)
        # shellcheck disable=SC2059
        printf "$row" "$name" "$result" $(((seconds + 30) / 60)) "$commit" "$totals"
        [[ $result == passed ]] || status=1
    done
    return $status
}

# Runs the parts in $only, or all.
run_release_check() {
    local name previous built
    previous=$(Scripts/released.sh --name)
    # `pins` is last: it holds for one day.
    parts=(core slow long seeds packages kubernetes engine "$previous" pins)
    for name in $only; do
        [[ " ${parts[*]} " == *" $name "* ]] || stop "no part \`$name\`; choose from: ${parts[*]}"
    done
    # These would store a pass for another program, or for some of the tests.
    unset QUELL_TEST_BINARY QUELL_TEST_WORKER QUELL_PLAIN_TOOLS QUELL_LIVE PYTEST_ADDOPTS
    built=$(program_digest)
    QUELL_REQUIRE_JAVASCRIPT=yes release_build
    for name in ${only:-${parts[*]}}; do check_part "$name"; done
}
