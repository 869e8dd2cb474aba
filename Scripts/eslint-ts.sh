#!/bin/bash
# Runs eslint on the JavaScript that esbuild makes of TypeScript files; Debian's eslint cannot read
# TypeScript itself. Findings name the .ts file, but their line numbers are the JavaScript's.
#
#     Scripts/eslint-ts.sh FILE.ts...
set -euo pipefail
cd "$(dirname "$0")/.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# Debian's eslint does not know the syntax of later years.
esbuild "$@" --format=esm --target=es2018 --outbase=. "--outdir=$work" --log-level=warning
cp .eslintrc.json "$work/"
cd "$work"
NODE_PATH=/usr/share/nodejs eslint --format unix --parser-options sourceType:module \
    --global globalThis . | sed "s#^$work/\(.*\)\.js:#\1.ts:#"
