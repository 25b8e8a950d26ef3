#!/usr/bin/env bash
# Tests hack/lint.sh in a scratch repository: a filter that dropped every finding would look like clean code.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
hack/build.sh --lint
export BIN=${BIN:-$PWD/bin}
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
mkdir "$scratch/first"
cp --parents .golangci.yml hack/{lint.sh,build.sh,cache.sh,go-build.sh,versions.env} "$scratch/first"
cd "$scratch/first"
export GOLANGCI_LINT_CACHE=$scratch/lint CAUSEWAY_CACHE=$scratch/kept

unused() { # FILE [FIRST_LINE]: a Go file with a function that nothing calls
  mkdir -p "$(dirname "$1")"
  printf '%b// Package p is linted.\npackage p\n\nfunc %s() {}\n' "${2:+$2\n\n}" "$(basename "$1" .go | tr -d _)" >"$1"
}
commit() { git add . && git -c user.name=test -c user.email=test@example.org -c commit.gpgsign=false commit --quiet --message "$1"; }

git init --quiet
printf 'module example.org/scratch\n\ngo 1.27\n' >go.mod
unused p/old.go
commit released
echo p/old.go >hack/unlinted
unused p/committed.go
commit later
unused p/untracked_test.go
unused q/tagged.go '//go:build bench && !race'
unused hack/nested/nested.go
cp go.mod hack/nested

expect() { # FILES [DIR…]: hack/lint.sh fails, and names exactly these files
  local want=$1 out got
  shift
  if out=$(hack/lint.sh "$@" 2>&1); then got="a success"; else got=$(sed -nE 's|^([^ :]+\.go):.*|\1|p' <<<"$out" | sort -u | paste -sd ' '); fi
  [ "$got" = "$want" ] || { printf 'hack/lint.sh %s: got %s, want findings in %s\n%s\n' "$*" "$got" "$want" "$out" >&2; exit 1; }
}
expect "hack/nested/nested.go p/committed.go p/untracked_test.go q/tagged.go"
expect "q/tagged.go" q

# Another checkout starts with what the first has kept, and has the same findings.
ls "$CAUSEWAY_CACHE"/lint-facts-*.cached >/dev/null
rm -r "$GOLANGCI_LINT_CACHE"
mv "$scratch/first" "$scratch/second"
cd "$scratch/second"
expect "hack/nested/nested.go p/committed.go p/untracked_test.go q/tagged.go"
