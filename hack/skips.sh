#!/usr/bin/env bash
# Runs a command, and then lists the tests that internal/testneed has skipped, with each remedy once.
# If calls are nested, only the outermost prints the list.
#   hack/skips.sh COMMAND…
set -uo pipefail
[ -z "${TEST_SKIPS:-}" ] || exec "$@"
TEST_SKIPS=$(mktemp) || exit
export TEST_SKIPS
trap 'rm -f "$TEST_SKIPS"' EXIT

"$@"
status=$?
# A line has the package, the test, and the lines of the reason.
LC_ALL=C sort -u -t $'\t' -k 3 -k 1,2 "$TEST_SKIPS" | awk -F '\t' '
  function endPackage() { if (count) print "  " package ": " (count > 1 ? count " tests" : test); count = 0 }
  NR == 1 { print "\nThese tests were left out:\n" }
  { why = ""; for (i = 3; i <= NF; i++) why = why "    " $i "\n" }
  $1 != package || why != reason { endPackage() }
  NR > 1 && why != reason { print reason }
  { package = $1; test = $2; reason = why; count++ }
  END { endPackage(); printf "%s", reason }'
exit $status
