#!/usr/bin/env bash
# Runs every fuzz target of some packages, and prints how many inputs each has had. Logs are kept in out/fuzz.
#   hack/fuzz.sh TIME PACKAGES…
# Only the package under test counts its coverage: the fuzzer looks at every counter after each input, and those
# of all that a package imports make it many times as slow.
set -euo pipefail
cd "$(dirname "$0")/.."
time=$1; shift
mkdir -p out/fuzz
go list -f '{{.ImportPath}} {{.Dir}}' "$@" | while read -r package dir; do
  for target in $(grep -hos '^func Fuzz[A-Za-z0-9_]*' "$dir"/*_test.go | cut -c 6-); do
    log=out/fuzz/${package##*/}-$target.log
    go test -gcflags=all=-d=libfuzzer=0 -gcflags="$package=-d=libfuzzer" -run '^$' -fuzz "^$target\$" -fuzztime "$time" -fuzzminimizetime 100x \
      "$package" >"$log" 2>&1 </dev/null || { tail -n 40 "$log" >&2; exit 1; }
    echo "${package##*/}_$target $(grep -o 'execs: [0-9]*' "$log" | tail -n 1 | cut -c 8-) inputs"
  done
done
