#!/usr/bin/env bash
# go test that says once more at its end what has failed, without the logs of processes. With RERUN=1 what failed has one
# more go, alone: where others share the machine, a stall of some seconds fails a test. A data race, a panic and what does
# not build are not tried again. hack/retried.sh keeps the names of the tests that are.
# Each package's wall and CPU time is added to the file TEST_TIMES (out/test-times); see hack/timed.sh.
#   hack/test.sh "PACKAGES" FLAGS… [-args …]
set -uo pipefail
read -ra packages <<<"$1"; shift
hack=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
export TEST_TIMES=${TEST_TIMES:-$hack/../out/test-times}
mkdir -p "$(dirname "$TEST_TIMES")"
flags=(-exec "'$hack/timed.sh'")
# Linking the tests takes a third less CPU time if the linker rarely collects garbage. It gives way to the tests that run meanwhile.
[[ ${GOFLAGS:-} == *-toolexec* ]] || flags+=(-toolexec 'nice env GOGC=1000 GOMEMLIMIT=2GiB')
while [ $# -gt 0 ] && [ "$1" != -args ]; do flags+=("$1"); shift; done
log=$(mktemp)
trap 'rm -f "$log"' EXIT

told() { # the failures' own words, and nothing of the tests that passed
  awk '/^--- FAIL: /{on=1} /^(ok|FAIL|\?) *\t/{on=0} /_test\.go:[0-9]+: |^ *--- /{skip=/the end of/} on && !skip' "$log" | cut -c 1-400 | tail -n 80
}

go test "${flags[@]}" "${packages[@]}" "$@" 2>&1 | tee "$log" && exit 0
# A binary that came to its end says FAIL on a line of its own; of one that died everything is tried again.
failed=$(awk -F'[ \t]+' '/^--- FAIL: /{tests=tests (tests?"|":"") $3} /^FAIL$/{whole=1} /^ok/{tests=whole=""} /^FAIL\t/{print $2, whole?tests:""; tests=whole=""}' "$log")
printf '\nfailed:\n%s\n' "$failed"
told
[ -n "${RERUN:-}" ] && [ -n "$failed" ] || exit 1
! grep -qE '^WARNING: DATA RACE|^panic: |^fatal error: |^SIGQUIT: |\[(build|setup) failed\]' "$log" || exit 1
"$hack/retried.sh" <"$log"
while read -r package tests; do
  echo "once more, alone: $package ${tests:-, all of it}"
  go test "${flags[@]}" -count=1 -parallel 1 ${tests:+-run "^($tests)\$"} "$package" "$@" 2>&1 </dev/null | tee "$log" || { told; exit 1; }
done <<<"$failed"
