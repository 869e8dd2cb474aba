# shellcheck shell=bash
# What the scripts that call SwiftPM share. They source this file from the checkout's root.

# Swift 6.4 has another default, which writes to other folders.
build_system=(--build-system native)

# Prints a line for each Swift module that SwiftPM has reached, and for every 50th C file.
show_progress() {
    local line files=0 time
    local -A modules=()
    while IFS= read -r line; do
        printf -v time '%d:%02d' $((SECONDS / 60)) $((SECONDS % 60))
        if [[ $line =~ \]\ Compiling\ ([A-Za-z_]+)\ .*\.swift$ ]]; then
            [[ -z ${modules[${BASH_REMATCH[1]}]-} ]] || continue
            modules[${BASH_REMATCH[1]}]=yes
            echo "build: $time compiled Swift module ${#modules[@]}: ${BASH_REMATCH[1]}"
        elif [[ $line == *'] Compiling '* ]] && ((++files % 50 == 0)); then
            echo "build: $time compiled $files C files"
        fi
    done
}

# own_warnings LOG: the compiler's warnings about Quell's own files; fails if there are none.
own_warnings() { grep -aE '^/.*:[0-9]+: .*warning: ' "$1" | grep -avE '/\.build(-[a-z]+)?/'; }

# build_with_progress LOG ARGUMENT...: runs `swift build`, and prints its warnings, or all of its
# output if it fails.
build_with_progress() {
    if swift build "${build_system[@]}" "${@:2}" 2>&1 | tee "$1" | show_progress; then
        own_warnings "$1" | sort -u >&2 || true
        return 0
    fi
    grep -avE '^\[[0-9]+/[0-9]+\] ' "$1" >&2
    echo 'build: failed, see above' >&2
    return 1
}

# precompile_engine PROGRAM: compiles the JavaScript engine to machine code, if it was built.
precompile_engine() {
    [[ -f .build/javascript/engine.wasm && -d .build/wasmtime/wasmtime ]] || return 0
    "$1" function-child precompile "$1"
}
