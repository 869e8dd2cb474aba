#!/bin/bash
# Builds the JavaScript engine, .build/javascript/engine.wasm, unless it is up to date.
#
#     Scripts/javascript.sh
#
# The engine is QuickJS from Debian 13's source package, linked with Runtime/JavaScriptEngine. apt
# fetches the tarball from this machine's Debian mirror without changing the system. Elsewhere, set
# QUELL_QUICKJS_TARBALL to a copy. Its SHA-256 is always checked.
# Debian 13's esbuild, which also runs on Debian 12, is fetched in the same way for `quell fn`.
#
# If the source or a tool is missing, the script says so and the build continues without JavaScript.
# With QUELL_REQUIRE_JAVASCRIPT set, as by `make package` and CI, that is an error.
set -euo pipefail
cd "$(dirname "$0")/.."

release=2025.04.26
sha256=ec81da5b3249ed648dbc7df4a1654988910e66a118d9b71cb63534216efcfbbe
esbuild_version=0.25.5-1+b1
declare -A esbuild_sha256=(
    [x86_64]=6f8b5c909fc6ed4f9baf78dfb1e492fb61264c88b41a442b05c463cc13117729
    [aarch64]=89fd57836eda6375224e86b2cebfd1ba6bfa09bcbec1c3a56273fc46a5a3ae41)
own=Runtime/JavaScriptEngine
out=$PWD/.build/javascript
tarball=${QUELL_QUICKJS_TARBALL:-$out/quickjs_$release.orig.tar.xz}
# Holds about 400 nested JavaScript calls.
stack_bytes=131072

fail() { printf 'javascript: %s\n' "$1" >&2; exit 1; }
missing() {
    [[ -z ${QUELL_REQUIRE_JAVASCRIPT-} ]] || fail "$1"
    printf 'javascript: %s\nbuild: continuing WITHOUT JavaScript functions\n' "$1" >&2
    exit 0
}

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Debian 12 may lack Debian 13's signing key. The pinned hashes authenticate the files instead.
#
# from_debian_13 deb|deb-src ARGUMENT...      runs apt-get in the work folder
from_debian_13() {
    local mirror options
    # shellcheck disable=SC2016 # apt expands this field.
    mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -1)
    [[ -n $mirror ]] || mirror=http://deb.debian.org/debian
    mkdir -p "$work"/apt/{lists/partial,cache,parts}
    echo "$1 [trusted=yes] $mirror trixie main" >"$work/apt/sources.list"
    options=(-qq -o "Dir::Etc::SourceList=$work/apt/sources.list"
        -o "Dir::Etc::SourceParts=$work/apt/parts" -o "Dir::State::Lists=$work/apt/lists"
        -o "Dir::Cache=$work/apt/cache" -o Acquire::Languages=none)
    apt-get "${options[@]}" update && (cd "$work" && apt-get "${options[@]}" "${@:2}")
}

download_esbuild() {
    from_debian_13 deb download "esbuild=$esbuild_version" &&
        [[ $(cat "$work"/esbuild_*.deb | sha256sum) == "${esbuild_sha256[$(uname -m)]-}  -" ]] &&
        dpkg-deb -x "$work"/esbuild_*.deb "$work/esbuild" &&
        "$work/esbuild/usr/bin/esbuild" --version &&
        cp "$work/esbuild/usr/share/doc/esbuild/copyright" "$out/LICENSE.esbuild" &&
        mv "$work/esbuild/usr/bin/esbuild" "$out/"
}
# Every build tries again until the pinned esbuild is there.
provide_esbuild() {
    [[ $("$out/esbuild" --version 2>/dev/null) != "${esbuild_version%-*}" ]] || return 0
    rm -f "$out/esbuild"
    if download_esbuild >"$work/log" 2>&1; then return 0; fi
    tail -n 5 "$work/log" >&2
    local cause="cannot fetch the pinned esbuild $esbuild_version"
    [[ -z ${QUELL_REQUIRE_JAVASCRIPT-} ]] || fail "$cause"
    echo "javascript: $cause; \`quell fn\` cannot build TypeScript without it" >&2
}

bin=$(dirname "$(readlink -f "$(command -v swiftc)")")
inputs=$({
    echo "$bin"
    find $own Scripts/javascript.sh Sources/FunctionKit/ZoneTable.swift -type f \
        -exec sha256sum {} + | LC_ALL=C sort
} | sha256sum)
if [[ -f $out/engine.wasm && $inputs == "$(cat "$out/inputs.sha256" 2>/dev/null)" ]]; then
    provide_esbuild
    exit 0
fi
mkdir -p "$out"
rm -f "$out/engine.wasm" "$out/inputs.sha256"

headers=/usr/include/wasm32-wasi
libc=/usr/lib/wasm32-wasi/libc.a
builtins=$(find /usr/lib/llvm-*/lib/clang -name libclang_rt.builtins-wasm32.a 2>/dev/null |
    LC_ALL=C sort | head -1) || true
[[ -f $libc && -d $headers ]] || missing 'the package wasi-libc is not installed'
[[ -n $builtins ]] || missing 'no package libclang-rt-N-dev-wasm32 is installed'
command -v esbuild >/dev/null || missing 'esbuild is not installed'

download() {
    from_debian_13 deb-src source --download-only --tar-only quickjs &&
        mv "$work/quickjs_$release.orig.tar.xz" "$tarball"
}
if [[ ! -f $tarball ]]; then
    [[ -z ${QUELL_QUICKJS_TARBALL-} ]] || fail "QUELL_QUICKJS_TARBALL: $tarball does not exist"
    echo "javascript: fetching Debian's source of QuickJS $release"
    if ! download >"$work/log" 2>&1; then
        tail -n 5 "$work/log" >&2
        missing "apt cannot fetch quickjs_$release.orig.tar.xz; set QUELL_QUICKJS_TARBALL to a copy"
    fi
fi
[[ $(sha256sum <"$tarball") == "$sha256  -" ]] || fail "$tarball: its SHA-256 is not $sha256"
tar -xf "$tarball" -C "$work" --strip-components=1
sed -i -e '/^ *has_time = TRUE;$/a #include <date_offset.h>' \
    -e '/ js_bigint_asUintN(/,/^}/s/^ *return res;$/#include <bigint_unsigned.h>\n&/' \
    -e '/^ *a_mant = js_bigint_get_mant_exp(ctx, &f, a);$/a #include <bigint_order.h>' \
    -e '/^ *shift = bit_pos % JS_LIMB_BITS;$/a #include <bigint_digit.h>' "$work/quickjs.c"
cp "$work/LICENSE" "$out/LICENSE.quickjs"
provide_esbuild

echo 'build: the JavaScript engine, as wasm'
# EMSCRIPTEN must stay undefined: it turns off stack checks.
flags=(--target=wasm32-wasi -mcpu=lime1 -nostdlibinc -isystem "$own/include" -isystem "$headers"
    -O3 -flto -fwrapv -funsigned-char -DNDEBUG -D_GNU_SOURCE "-ffile-prefix-map=$work=.")
# QuickJS takes most of the time, and changes only with the compiler and its flags.
objects=$out/quickjs-$(echo "$bin $sha256 ${flags[*]/$work/}" | cat - $own/include/* |
    sha256sum | cut -c1-16)
if [[ ! -d $objects ]]; then
    mkdir "$work/objects"
    for name in quickjs libregexp libunicode dtoa cutils; do
        # Inlined into the parser of patterns, other files' buffers leave it a sixth of its depth.
        apart=$([[ $name != libregexp ]] || echo -fno-lto)
        "$bin/clang" "${flags[@]}" ${apart:+"$apart"} -w -include malloc.h \
            "-DCONFIG_VERSION=\"${release//./-}\"" -c "$work/$name.c" -o "$work/objects/$name.o"
    done
    rm -rf "$out"/quickjs-*/
    mv "$work/objects" "$objects"
fi

sizes=()
for name in globals library crypto public_keys testing warm_up; do
    esbuild $own/library/$name.ts --bundle --format=esm --target=es2021 --minify-whitespace \
        --minify-syntax --log-level=warning "--outfile=$work/$name.js"
    sizes+=("-D${name^^}_BYTES=$(wc -c <"$work/$name.js")")
done
sed -n '/"""/,/"""/{/"""/d;/^$/d;s/^ *//;p}' Sources/FunctionKit/ZoneTable.swift |
    sed -e ':join' -e '/\\$/{N;s/\\\n//;b join' -e '}' | split -l 1 -d -a 1 - "$work/zones"
mkdir "$work/own"
for file in "$own"/*.c; do
    "$bin/clang" "${flags[@]}" -std=gnu23 -Wall ${QUELL_STRICT:+-Werror} -isystem "$work" \
        "--embed-dir=$work" -DSTACK_BYTES=$stack_bytes "${sizes[@]}" \
        -c "$file" -o "$work/own/${file##*/}.o"
done
# The stack comes first, so that an overflow traps.
"$bin/wasm-ld" --no-entry --gc-sections --strip-all --stack-first -z stack-size=$stack_bytes \
    --max-memory=$((256 * 65536)) --export-memory "$work"/own/*.o \
    "$objects"/*.o "$libc" "$builtins" -o "$work/engine.wasm"
if grep -aq wasi_snapshot "$work/engine.wasm"; then
    fail "this wasi-libc needs a WASI call that $own/platform.c does not stub"
fi
cp $own/quell.d.ts "$out/"
cp "$work/engine.wasm" "$out/engine.wasm.part"
mv "$out/engine.wasm.part" "$out/engine.wasm"
echo "$inputs" >"$out/inputs.sha256"
echo "engine.wasm $(wc -c <"$out/engine.wasm") bytes"
