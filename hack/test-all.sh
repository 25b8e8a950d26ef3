#!/usr/bin/env bash
# Runs suites one after another, also after a failure, and ends with each one's result and duration. Each suite's output
# is kept in out/test-all.
#   hack/test-all.sh [SUITE…]   names from hack/suites, or make targets; without any, the whole table
#   RESUME=1   leaves out the suites that have passed, and says with which version they did
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit
out=out/test-all
mkdir -p $out
version=$(git --git-dir=.git describe --tags --always --dirty 2>/dev/null || echo dev)
suites=("$@")
[ $# -gt 0 ] || mapfile -t suites < <(hack/suites.sh rows | cut -d ' ' -f 1)
[ -n "${RESUME:-}" ] || for suite in "${suites[@]}"; do rm -f "$out/$suite.passed"; done
trap 'echo "interrupted: the same command with RESUME=1 goes on from here"; exit 130' INT

status=0 results=
for suite in "${suites[@]}"; do
  read -r _ _ minutes needs arguments < <(hack/suites.sh rows '.*' "$suite") || arguments=$suite
  began=$SECONDS result=ok note=
  if [ -s "$out/$suite.passed" ]; then
    note=" (in an earlier run, with $(cat "$out/$suite.passed"))"
  else
    echo "=== make $arguments${minutes:+ ($minutes min; needs: $needs)}"
    # shellcheck disable=SC2086 # targets and variables
    make --no-print-directory $arguments 2>&1 | tee "$out/$suite.log" && echo "$version" >"$out/$suite.passed" || result=FAILED status=1
  fi
  printf -v results '%s%3d:%02d  %-6s  make %s\n' "$results" $(((SECONDS - began) / 60)) $(((SECONDS - began) % 60)) $result "$arguments$note"
done
printf '\n=== Suites (minutes:seconds)\n%s' "$results"
[ $status = 0 ] || echo "The same command with RESUME=1 repeats only those that failed."
exit $status
