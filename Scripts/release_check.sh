# shellcheck shell=bash disable=SC2034,SC2154 # The variables belong to Scripts/test.sh.
# The parts of `make release-check`. Scripts/test.sh sources this file, and runs their tests.
#
# A check that was interrupted resumes. Each part stores its result when it ends, and is skipped
# while its inputs stay the same. Inside a part, Tests/Released/resumed.py skips each file that has
# passed. Delete the folder below to start over.

progress_folder=$PWD/.build/release-check
# Besides the first and the latest release, one other is built. Advance it with each release.
rotating_release=0.3.0
expected_failures=Tests/Released/expected-failures.tsv

# use_release RELEASE: builds it if necessary, and sets `tree` to its checkout.
use_release() {
    tree=$PWD/.build-released/$1-quick
    part Scripts/released.sh "$1" quick || stop "release $1 does not build"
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
    local suite_tree suite_folders=(Tests/Conformance) suite_filter='' suite_plugin=own_format
    local -x QUELL_TEST_BINARY QUELL_RELEASED_BINARY PYTHONPATH=$PWD/Tests/Released
    [[ -d ${1-}/Tests/Conformance && -x ${2-} ]] || stop 'name a checkout and a program'
    suite_tree=$(realpath "$1")
    QUELL_TEST_BINARY=$(realpath --no-symlinks "$2")
    QUELL_RELEASED_BINARY=$suite_tree/.build/release/quell
    local first=${#sums[@]} runner
    side_by_side black-box integration
    alone black-box integration
    tally_options+=(--no-skips --expected-failures "${3:-$expected_failures}")
    for runner in "${sums[@]:first}"; do tally_options+=(--expected-in "${runner%%:*}"); done
}

# run_files NAME ARGUMENT...: one run of pytest, whose output is shown.
run_files() {
    start "$1" black_box "${@:2}"
    finish "$1"
}

# check_release RELEASE: the upgrade from it, and its own tests against this tree's program.
check_release() {
    local tree
    use_release "$1"
    QUELL_RELEASED_BINARY=$tree/.build/release/quell run_files "upgrade-$1" \
        -m released Tests/Live Tests/Conformance
    # The part `old-tests` runs all tests of the latest release.
    [[ $1 != "$latest" && -d $tree/Clients ]] || return 0
    say "clients of $1"
    QUELL_TEST_WORKER=$tree/.build-tests/debug/worker start "clients-$1" released_clients "$tree"
    finish "clients-$1"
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
        use_release 0.7.0
        QUELL_RELEASED_BINARY=$tree/.build/release/quell QUELL_LIVE=full \
            run_files kubernetes Tests/Live/test_kubernetes*.py
        ;;
    engine)
        use_release 0.8.0
        QUELL_RELEASED_ENGINE=$tree/.build/javascript/engine.wasm \
            run_files engine Tests/Live/engine_comparison.py
        ;;
    pins) run_files pins -rP Tests/Live/support_dates.py ;;
    old-tests)
        use_release "$latest"
        released_suite "$tree" .build/release/quell
        ;;
    *) check_release "$1" ;;
    esac
}

# inputs PART [PATHSPEC...]: checksums of the files that decide a part's result, without PATHSPEC.
inputs() {
    local unused=(':!Tests/*Tests/*' ':!Tests/Benchmarks' ':!CONTRIBUTING.md' "${@:2}")
    case $1 in
    old-tests) unused+=(':!*.md' ':!Tests/Conformance' ':!Tests/Live' ':!Tests/Support') ;;
    seeds) unused+=(':!*.md' ':!Tests/Conformance') ;;
    [0-9]*) unused+=(':!Docs') ;;
    pins) date +%F ;;
    esac
    [[ $1 == old-tests ]] || unused+=(":!$expected_failures")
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
    QUELL_PASSED=$progress_folder/$1-$(digest "$1" ':!*/test_*.py' ":!$expected_failures")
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

# run_release_check [RELEASES]: runs the parts in $only, or all.
run_release_check() {
    local name latest releases built
    mapfile -t releases < <(Scripts/released.sh --list)
    latest=${releases[-1]}
    parts=(core slow long seeds packages kubernetes engine old-tests pins)
    for name in $only ${1-}; do
        [[ " ${parts[*]} ${releases[*]} " == *" $name "* ]] ||
            stop "no part \`$name\`; choose from: ${parts[*]} ${releases[*]}"
    done
    # A further release stays in the table once it has run. `pins` is last: it holds for one day.
    for name in "${releases[@]}"; do
        if [[ " ${releases[0]} $rotating_release $latest $only ${1-} " == *" $name "* ||
            -e $progress_folder/$name.result ]]; then
            parts=("${parts[@]:0:${#parts[@]}-1}" "$name" pins)
        fi
    done
    # These would store a pass for another program, or for some of the tests.
    unset QUELL_TEST_BINARY QUELL_TEST_WORKER QUELL_PLAIN_TOOLS QUELL_LIVE PYTEST_ADDOPTS
    built=$(program_digest)
    QUELL_REQUIRE_JAVASCRIPT=yes release_build
    for name in ${only:-${parts[*]}}; do check_part "$name"; done
}
