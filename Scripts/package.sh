#!/bin/bash
# Packs what `make build` made into .build/packages: a Debian package, and a tarball that runs
# without being installed. Built on Debian 12, the package installs on Debian 12 and 13, and the
# tarball needs glibc 2.34 (Docs/decisions/0049).
#
#     Scripts/package.sh [quick [FOLDER]]      quick: not compressed, for tests
#
# Both hold the same program, functions, engine and kit (Scripts/install.sh says where). Most of
# Debian's libraries are dependencies of the package, which Debian then keeps up to date. The
# tarball has them in lib/quell, where the program looks first.
set -euo pipefail
cd "$(dirname "$0")/.."

out=${2:-.build/packages}
small=(-Zxz) squeeze='gzip -9'
if [[ ${1-} == quick ]]; then small=(-Znone) squeeze='gzip -1'; fi
version=$(sed -n 's/.*static let number = "\(.*\)"/\1/p' Runtime/NodeConfig/Version.swift)
machine=$(dpkg --print-architecture)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
umask 022
mkdir -p "$out"

fail() { printf 'package: %s\n' "$1" >&2; exit 1; }
program=.build/release/quell
[[ -x $program ]] || fail "$program is not there; run \`make build\` first"
[[ -d .build/wasmtime/wasmtime ]] || fail "the engine is not there; run \`make setup\` first"
[[ -f .build/javascript/engine.wasm ]] || fail "no JavaScript engine; run \`make package\`"
[[ -f .build/javascript/esbuild ]] || fail "no pinned esbuild; run \`make package\`"
if ldd "$program" | grep -q swift; then
    fail "$program needs Swift's libraries; run \`make build\`, which links them in"
fi

# What a machine needs beside the program: for a reader, and for whoever sets up what is around it.
papers() {
    mkdir -p "$1"
    cp -R README.md CHANGELOG.md SECURITY.md NOTICE quell.example.yaml Docs "$1/"
    mkdir "$1/Clients"
    cp -R Clients/Python Clients/Ruby Clients/PHP Clients/Examples Clients/Swift "$1/Clients/"
    find "$1/Clients" -name __pycache__ -prune -exec rm -r {} +
    mkdir "$1/Deploy"
    for folder in Deploy/*/; do
        case $folder in Deploy/debian/) ;; *) cp -R "$folder" "$1/Deploy/" ;; esac
    done
}

# Copies the program's libraries that match $1 and not $2 to the folder $3, their licences to $4.
bundle() {
    ldd "$program" | awk '$2 == "=>" { print $1, $3 }' | while read -r soname path; do
        [[ $soname =~ $1 && ! $soname =~ $2 ]] || continue
        file=$(readlink -f "$path")
        cp "$file" "$3/$soname"
        # By its name alone: packages know it below /lib, which is /usr/lib by now.
        owner=$(dpkg -S "*/${file##*/}" | cut -d: -f1 | sort -u | head -1)
        cp "/usr/share/doc/$owner/copyright" "$4/copyright.$owner"
    done
}
# Debian 13 has libzip and libunistring under other names; libidn2 must match libunistring.
private='^lib(zip|unistring|idn2)\.'
everywhere='^lib(c|m|pthread|dl|rt|gcc_s|stdc\+\+)\.'

# --- Debian ------------------------------------------------------------------------------------
root=$work/deb
Scripts/install.sh "$root/usr" >/dev/null
# This machine code is for this processor; the package compiles its own when it is installed.
rm -f "$root/usr/lib/quell/javascript/engine.code"
[[ -f $root/usr/share/man/man1/quell.1.gz ]] || fail 'the man pages were not generated, see above'
# Below /usr, Debian's zsh looks in vendor-completions only.
mv "$root/usr/share/zsh/site-functions" "$root/usr/share/zsh/vendor-completions"
# The engine stays as it came: a node loads only the file whose SHA-256 is pinned.
strip --strip-unneeded "$root/usr/bin/quell"
papers "$root/usr/share/doc/quell"
cp LICENSE "$root/usr/share/doc/quell/copyright"
bundle "$private" "$everywhere" "$root/usr/lib/quell" "$root/usr/share/doc/quell"
install -D -m 0644 -t "$root/lib/systemd/system" Deploy/systemd/*.service
mkdir -p "$root/etc/quell" "$root/DEBIAN" "$work/debian"
# There before `quell init`, since a node that joins needs the cluster key in it first.
mkdir -m 0700 "$root/etc/quell/keys"
install -m 0755 Deploy/debian/* "$root/DEBIAN/"
# dpkg-shlibdeps reads which packages the libraries come from, and asks for this file to exist.
printf 'Source: quell\n\nPackage: quell\nArchitecture: any\n' >"$work/debian/control"
programs=("$root/usr/bin/quell" "$root"/usr/lib/quell/wasmtime/*.so)
programs+=("$root"/usr/lib/quell/lib*.so.*)
programs+=("-l$root/usr/lib/quell" -xlibzip4 -xlibzip5 -xlibunistring2 -xlibunistring5 -xlibidn2-0)
depends=$(cd "$work" && dpkg-shlibdeps -O "${programs[@]}" 2>"$work/shlibdeps.log" |
    sed -n 's/^shlibs:Depends=//p') || cat "$work/shlibdeps.log" >&2
[[ -n $depends ]] || fail 'dpkg-shlibdeps names no dependency, see above'
cat >"$root/DEBIAN/control" <<CONTROL
Package: quell
Version: $version
Architecture: $machine
Maintainer: The Quell authors <quell@localhost>
Installed-Size: $(du -sk --exclude=DEBIAN "$root" | cut -f1)
Depends: adduser, libcurl4 | libcurl4t64, $depends
Recommends: libgmime-3.0-0
Suggests: librdkafka1
Section: mail
Priority: optional
Description: suppression lists and unsubscribe links that are never lost
 Quell answers "may I still write to this person?" for everyone who sends
 e-mail, and takes the unsubscribe click. One node runs at each site.
CONTROL
package=$out/quell_${version}_$machine.deb
# Renamed when it is whole, so that nobody takes a part of it.
dpkg-deb --root-owner-group "${small[@]}" --build "$root" "$package.part" >/dev/null
mv "$package.part" "$package"

# --- tarball -----------------------------------------------------------------------------------
name=quell-$version-linux-$machine
folder=$work/$name
mkdir "$folder"
cp -R "$root/usr/bin" "$root/usr/lib" "$root/usr/share" "$folder/"
mv "$folder/share/doc/quell" "$folder/doc"
rmdir "$folder/share/doc"
mv "$folder/share/zsh/vendor-completions" "$folder/share/zsh/site-functions"
bundle . "$everywhere" "$folder/lib/quell" "$folder/doc"
# Debian's shared Expat needs glibc 2.36, so the same code is linked again without that need.
clang -O2 -fPIC -shared -s -o "$folder/lib/quell/libexpat.so.1" Scripts/expat_random.c \
    -Wl,-soname,libexpat.so.1,-Bsymbolic,-z,defs,-z,relro,-z,now \
    -Wl,--whole-archive "$(clang -print-file-name=libexpat.a)" -Wl,--no-whole-archive
tar --owner=0 --group=0 --sort=name --use-compress-program "$squeeze" -C "$work" \
    -cf "$out/$name.tar.gz.part" "$name"
mv "$out/$name.tar.gz.part" "$out/$name.tar.gz"
(cd "$out" && sha256sum "${package##*/}" "$name.tar.gz" >SHA256SUMS)

for file in "$package" "$out/$name.tar.gz"; do
    echo "package: $file ($(($(stat -c %s "$file") / 1048576)) MiB)"
done
