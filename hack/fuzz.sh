#!/usr/bin/env bash
# Runs every fuzz target of some packages, and prints how many inputs each has had. Logs are kept in out/fuzz.
#   hack/fuzz.sh TIME PACKAGES…
# Only the package under test counts its coverage: the fuzzer looks at every counter after each input, and those
# of all that a package imports make it many times as slow.
set -euo pipefail
cd "$(dirname "$0")/.."
time=$1; shift
out=$PWD/out/fuzz
mkdir -p "$out"
trap 'rm -f "$out/fuzz.test"' EXIT
go list -f '{{.ImportPath}} {{.Dir}}' "$@" | while read -r package dir; do
  targets=$(grep -hos '^func Fuzz[A-Za-z0-9_]*' "$dir"/*_test.go | cut -c 6-) || continue
  go test -c -gcflags=-d=libfuzzer -o "$out/fuzz.test" "$package"
  for target in $targets; do
    name=${package##*/}_$target
    (cd "$dir" && GOMAXPROCS=1 "$out/fuzz.test" -test.parallel "$(nproc)" -test.run '^$' -test.fuzz "^$target\$" -test.fuzztime "$time" -test.fuzzminimizetime 100x \
      -test.fuzzcachedir "$out/corpus/$name") >"$out/$name.log" 2>&1 </dev/null || { tail -n 40 "$out/$name.log" >&2; exit 1; }
    echo "$name $(grep -o 'execs: [0-9]*' "$out/$name.log" | tail -n 1 | cut -c 8-) inputs"
  done
done
