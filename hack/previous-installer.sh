#!/usr/bin/env bash
# Puts causewayctl, config and docs of the previous version into bin/previous-installer. A second run builds nothing.
# PREVIOUS=<commit> takes another one.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
hack=$PWD/hack out=$PWD/bin/previous-installer commit=${PREVIOUS:-$(tr -d '[:space:]' <hack/previous-version)}
[ "$(cat "$out/.commit" 2>/dev/null)" != "$commit" ] || exit 0
src=$(mktemp -d)
trap 'rm -rf "$src"' EXIT
git archive "$commit" | tar -x -C "$src"
rm -rf "$out"
mkdir -p "$out"
(cd "$src" && "$hack/go-build.sh" 'previous causewayctl' "$out/" '-s -w -X github.com/causeway-mesh/causeway/federation/version.Version=previous' ./cmd/causewayctl)
cp -r "$src/config" "$src/docs" "$out"
sed -i 's/^appVersion: .*/appVersion: previous/' "$out/config/chart/Chart.yaml"
printf '%s' "$commit" >"$out/.commit"
