#!/usr/bin/env bash
# Runs make targets one after another, also after a failure, and ends with each one's result and duration. Each
# target's output is kept in out/test-all.
#   hack/test-all.sh TARGET…
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit
mkdir -p out/test-all
status=0 results=
for target; do
  began=$SECONDS result=ok
  echo "=== make $target"
  make --no-print-directory "$target" 2>&1 | tee "out/test-all/$target.log" || result=FAILED status=1
  printf -v results '%s%3d:%02d  %-6s  make %s\n' "$results" $(((SECONDS - began) / 60)) $(((SECONDS - began) % 60)) $result "$target"
done
printf '\n=== Suites (minutes:seconds)\n%s' "$results"
exit $status
