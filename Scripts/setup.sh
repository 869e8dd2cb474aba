#!/bin/bash
# Installs what one make target needs, on a Linux system that has the Swift toolchain.
#
#     Scripts/setup.sh [--list] [TARGET]
#
# Targets: build (the default), package, check, test, test-integration, test-remaining (or
# test-all), release-check, live, spark, bench and manual.
#
# On Debian 12 and 13 the script prints the missing packages of Scripts/packages.txt and installs
# them with apt. Without root it prints the command to run and stops. On other systems it installs
# no system package: it names what it needs, and continues if all of it is there. It asks no
# questions, and a second run needs no network. `--list` only prints the target's Debian packages.
set -euo pipefail
cd "$(dirname "$0")/.."

fail() { printf 'setup: %s\n' "$1" >&2; exit 1; }

only_list=
if [[ ${1-} == --list ]]; then only_list=yes && shift; fi
target=${1:-build}
case $target in
build) groups=(build) ;;
package) groups=(build package) ;;
check) groups=(build lint blackbox) ;;
test) groups=(build blackbox) ;;
test-integration) groups=(build package blackbox live integration senders) ;;
release-check) groups=(build package blackbox live integration senders spark exporters podman) ;;
test-remaining | test-all) groups=(build package lint blackbox live integration senders) ;;
live) groups=(build package lint blackbox live integration senders spark exporters podman) ;;
spark) groups=(build blackbox senders spark) ;;
bench) groups=(build bench senders) ;;
manual) groups=(manual) ;;
*) fail "unknown target \`$target\`; the first lines of $0 list the targets" ;;
esac
is_wanted() { [[ " ${groups[*]} " == *" $1 "* ]]; }
if is_wanted build; then groups+=(javascript); fi
if is_wanted integration; then groups+=(manual); fi

# Packages from PyPI, pinned by hash: the group, the file of pins, the folder below .build, and any
# options for pip.
wheels=("build Runtime/CWasmtime/requirements.txt wasmtime"
    "lint Scripts/requirements.txt lint"
    "blackbox Tests/requirements.txt python"
    "integration Tests/requirements-integration.txt tools"
    "senders Tests/requirements-senders.txt senders --no-compile"
    "integration Tests/requirements-django6.txt django6 --no-compile --ignore-requires-python"
    "integration Tests/requirements-site.txt site --no-compile"
    "integration Tests/requirements-wasmtime-lts.txt wasmtime-lts --no-compile"
    "integration Tests/requirements-adapters.txt adapters --no-compile"
    "spark Tests/requirements-spark.txt spark --no-compile")

# Such as debian-12. OS_RELEASE names another system's file, to list its packages.
# shellcheck disable=SC1090
system=$(. "${OS_RELEASE:-/etc/os-release}" 2>/dev/null && echo "${ID-}-${VERSION_ID-}") || true

packages=() probes=() owners=()
while read -r group package on_13 probe; do
    is_wanted "$group" || continue
    if [[ $system != debian-12 && $on_13 != = ]]; then package=$on_13; fi
    packages+=("$package") probes+=("$probe") owners+=("$group")
done <Scripts/packages.txt
if [[ -n $only_list ]]; then
    printf '%s\n' "${packages[@]}"
    exit 0
fi

check_swift() {
    local tested found
    tested=$(<.swift-version)
    command -v swift >/dev/null ||
        fail "no \`swift\` on PATH; install Swift $tested from https://www.swift.org/install/linux/"
    found=$(swift --version 2>/dev/null | sed -nE 's/.*Swift version ([0-9]+\.[0-9]+).*/\1/p') ||
        true
    if [[ $found != "$tested" ]]; then
        echo "setup: warning: Quell is tested with Swift $tested, and this is ${found:-unknown};" \
            "if the build fails, install Swift $tested" >&2
    fi
}
if is_wanted build; then check_swift; fi

did_install=

# FILE_ROOT names another system's root directory, as OS_RELEASE does its description.
is_present() {
    local name=${1#*:} path=$PATH:/usr/sbin:/sbin
    case $1 in
    header:*) echo "#include <$name>" | clang -I Runtime/CLLHTTP/include -x c++ -E - ;;
    library:*) /usr/bin/python3 -c "import ctypes; ctypes.CDLL('$name')" ;;
    program:*) PATH=$path command -v "$name" ;;
    file:*) compgen -G "${FILE_ROOT-}$name" ;;
    module:*) /usr/bin/python3 -c "import $name" ;;
    esac >/dev/null 2>&1
}

check_other_system() {
    local index probe missing=0
    echo "setup: this is not Debian 12 or 13, so no system package is installed. \`$target\` needs:"
    for index in "${!probes[@]}"; do
        probe=${probes[index]}
        [[ $probe != - ]] || continue
        if is_present "$probe"; then
            echo "    found    ${probe/:/ }"
        elif [[ ${owners[index]} == javascript && -z ${QUELL_REQUIRE_JAVASCRIPT-} ]]; then
            echo "    MISSING  ${probe/:/ } (on Debian: ${packages[index]}), only for JavaScript"
        else
            echo "    MISSING  ${probe/:/ } (on Debian: ${packages[index]})"
            missing=$((missing + 1))
        fi
    done
    [[ $missing -eq 0 ]] || fail "$missing missing; install them with your package manager"
}

# Debian starts a service as soon as it is installed, unless this file forbids it. The tests start
# their own servers, so the file is there for the length of the installation.
policy=/usr/sbin/policy-rc.d
become=() made_policy='' log=''
clean_up() {
    if [[ -n $log ]]; then rm -f "$log"; fi
    if [[ -n $made_policy ]]; then "${become[@]}" rm -f "$policy"; fi
}
trap clean_up EXIT

apt_install() {
    if [[ ! -e $policy ]]; then
        made_policy=yes
        printf '#!/bin/sh\nexit 101\n' | "${become[@]}" tee "$policy" >/dev/null
        "${become[@]}" chmod 755 "$policy"
    fi
    "${become[@]}" env DEBIAN_FRONTEND=noninteractive apt-get update -q &&
        "${become[@]}" env DEBIAN_FRONTEND=noninteractive \
            apt-get install -y -q --no-install-recommends "$@"
}

install_on_debian() {
    local installed package service line missing=() services=()
    installed=" $(dpkg-query -W -f '${Package}=${db:Status-Status} ' "${packages[@]}" 2>/dev/null ||
        true)"
    # Node's own packages include npm, and conflict with Debian's package of it.
    if command -v npm >/dev/null; then installed+=" npm=installed "; fi
    for package in "${packages[@]}"; do
        [[ $installed == *" $package=installed "* ]] || missing+=("$package")
    done
    [[ ${#missing[@]} -gt 0 ]] || return 0

    # Only services that are installed now get disabled: one that was there before may be in use.
    for service in redis-server nats-server nginx haproxy postgresql prometheus \
        prometheus-{alertmanager,node-exporter,blackbox-exporter} serf postfix opendkim etcd; do
        if [[ " ${missing[*]} " == *" $service"[\ -]* ]]; then services+=("$service"); fi
    done
    if [[ $(id -u) -ne 0 ]]; then
        if ! sudo -n true 2>/dev/null; then
            echo 'setup: root is needed once; run this line, then repeat:' >&2
            line="apt-get update && apt-get install -y --no-install-recommends ${missing[*]}"
            [[ ${#services[@]} -eq 0 ]] || line+=" && systemctl disable --now ${services[*]}"
            echo "$line" >&2
            exit 1
        fi
        become=(sudo -n)
    fi

    echo "setup: installing ${#missing[@]} packages for \`$target\`: ${missing[*]}"
    log=$(mktemp)
    if ! apt_install "${missing[@]}" </dev/null >"$log" 2>&1; then
        tail -n 20 "$log" >&2
        fail 'apt failed, see above'
    fi
    if [[ ${#services[@]} -gt 0 ]] && command -v systemctl >/dev/null; then
        "${become[@]}" systemctl --quiet disable "${services[@]}" >/dev/null 2>&1 || true
    fi
    did_install=yes
}

# Each folder keeps a copy of the pins that it was installed from.
install_wheels() {
    local wheel group pins folder words
    for wheel in "${wheels[@]}"; do
        read -r -a words <<<"$wheel"
        group=${words[0]} pins=${words[1]} folder=.build/${words[2]}
        if ! is_wanted "$group" || cmp -s "$pins" "$folder/pins.txt"; then continue; fi
        echo "setup: installing from PyPI into $folder:" \
            "$(sed -n 's/^\([^#= ]*\)==.*/\1/p' "$pins" | paste -sd ' ')"
        rm -rf "$folder"
        mkdir -p "$folder"
        PIP_ROOT_USER_ACTION=ignore /usr/bin/python3 -m pip install --quiet \
            --disable-pip-version-check --no-deps --require-hashes --target "$folder" \
            "${words[@]:3}" --requirement "$pins" </dev/null ||
            fail "pip could not install $pins; see above"
        cp "$pins" "$folder/pins.txt"
        did_install=yes
    done
}

# What Debian lacks comes from conda-forge. Without it, the tests that need it are skipped.
#
# install_from_conda PINS FOLDER
install_from_conda() {
    local pins=$1 folder=$2 names
    if cmp -s "$pins" "$folder/pins.txt"; then return 0; fi
    mapfile -t names < <(grep -v '^#' "$pins")
    if ! command -v micromamba >/dev/null || [[ $(uname -m) != x86_64 ]]; then
        echo "setup: without micromamba on x86-64, tests that need these are skipped: ${names[*]}"
        return 0
    fi
    echo "setup: installing from conda-forge into $folder: ${names[*]}"
    rm -rf "$folder"
    micromamba create --quiet --yes --no-deps --prefix "$PWD/$folder" --override-channels \
        --channel conda-forge "${names[@]}" </dev/null || fail "micromamba failed; see above"
    cp "$pins" "$folder/pins.txt"
    did_install=yes
}

# Django 6 needs Python 3.12, which is newer than Debian 12's.
install_newer_python() {
    local folder=.build/python312
    if ! is_wanted integration || [[ -x $folder/bin/python3 ]] ||
        /usr/bin/python3 -c 'import sys; sys.exit(sys.version_info < (3, 12))'; then return 0; fi
    if ! command -v micromamba >/dev/null; then
        echo 'setup: without micromamba or Python 3.12, the tests of Django 6 are skipped'
        return 0
    fi
    echo "setup: installing from conda-forge into $folder: python=3.12"
    rm -rf $folder
    micromamba create --quiet --yes --prefix "$PWD/$folder" --override-channels \
        --channel conda-forge python=3.12 </dev/null || fail "micromamba failed; see above"
    did_install=yes
}

# Debian's Exim conflicts with Postfix, so its packages are unpacked instead of installed.
unpack_exim() {
    local folder=.build/exim package
    if ! is_wanted integration || [[ -e $folder/complete ]]; then return 0; fi
    echo "setup: unpacking Exim into $folder"
    rm -rf $folder
    mkdir -p $folder
    if ! (cd $folder && apt-get download -qq -o APT::Sandbox::User="$(id -un)" \
        exim4-daemon-light exim4-config </dev/null); then
        echo "setup: the tests of Exim are skipped; run \`apt-get update\` as root, then repeat"
        return 0
    fi
    for package in "$folder"/*.deb; do dpkg-deb --extract "$package" $folder; done
    touch $folder/complete
    did_install=yes
}

# Node's types are in Debian's `nodejs`, which another vendor's package of that name may replace.
unpack_node_types() {
    local folder=.build/node-types release=trixie
    is_wanted lint || is_wanted senders || return 0
    [[ ! -e $folder/node_modules ]] || return 0
    if [[ $system == debian-12 ]]; then release=bookworm; fi
    echo "setup: unpacking @types/node into $folder"
    rm -rf $folder
    mkdir -p $folder
    (cd $folder && apt-get download -qq -o APT::Sandbox::User="$(id -un)" nodejs/$release \
        </dev/null) || fail "cannot download nodejs; run \`apt-get update\` as root, then repeat"
    dpkg-deb --extract $folder/*.deb $folder
    mv $folder/usr/share/nodejs $folder/node_modules
    did_install=yes
}

case $system in
debian-12 | debian-13)
    install_on_debian
    unpack_exim
    unpack_node_types
    ;;
*) check_other_system ;;
esac
install_wheels
if is_wanted integration; then install_from_conda Tests/conda.txt .build/conda; fi
if [[ $target == release-check ]]; then
    install_from_conda Tests/conda-kubernetes.txt .build/kubernetes
fi
if [[ $target == bench ]]; then install_from_conda Tests/conda-valkey.txt .build/valkey; fi
install_newer_python
if [[ -n $did_install ]]; then echo 'setup: done'; else echo 'setup: nothing to do'; fi
