#!/usr/bin/env bash
# Copies the console's JavaScript libraries from npm, unchanged, into federation/adminapi/console/web/third_party,
# and records their checksums, which a test compares. To verify them, run this and look at `git status`.
# To update one, change its version here first. It needs npm, which checks each package's integrity.
set -euo pipefail

target=$(cd "$(dirname "$0")/.." && pwd)/federation/adminapi/console/web/third_party
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

# copy PACKAGE VERSION FILE...
copy() {
	local package=$1 name=${1##*/} version=$2
	shift 2
	mkdir -p "unpacked/$name" "new/$name"
	tar -xzf "$(npm pack --silent "$package@$version")" -C "unpacked/$name" --strip-components 1
	for file in LICENSE "$@"; do install -m 0644 "unpacked/$name/$file" "new/$name/"; done
	echo "$version" >"new/$name/VERSION"
}

copy @dagrejs/dagre 3.1.5 dist/dagre.esm.js dist/dagre.esm.js.LEGAL.txt
copy preact 10.29.8 dist/preact.module.js
copy uplot 1.6.32 dist/uPlot.esm.js dist/uPlot.min.css

(cd new && LC_ALL=C && sha256sum -- */* >SHA256SUMS)
rm -rf "$target"
mv new "$target"
