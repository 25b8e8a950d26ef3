#!/usr/bin/env bash
# go test that says once more at its end what has failed, without the logs of processes. A test that fails is never repeated.
# With RERUN=1, one that has only missed a time (e2e/internal/timing) has one more go, alone, and is listed in the file RETRIED.
# Each package's wall and CPU time is added to the file TEST_TIMES (out/test-times); see hack/timed.sh.
#   hack/test.sh "PACKAGES" FLAGS… [-args …]
set -uo pipefail
read -ra packages <<<"$1"; shift
hack=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
export TEST_TIMES=${TEST_TIMES:-$hack/../out/test-times}
mkdir -p "$(dirname "$TEST_TIMES")"
# Property tests draw the same cases in every run. `make stress` and RAPID_SEED=0 draw new ones.
export RAPID_SEED=${RAPID_SEED:-1}
flags=(-exec "'$hack/timed.sh'")
# Linking the tests takes a third less CPU time if the linker rarely collects garbage. It gives way to the tests that run meanwhile.
[[ ${GOFLAGS:-} == *-toolexec* ]] || flags+=(-toolexec 'nice env GOGC=1000 GOMEMLIMIT=2GiB')
while [ $# -gt 0 ] && [ "$1" != -args ]; do flags+=("$1"); shift; done
log=$(mktemp) missed=$(mktemp)
trap 'rm -f "$log" "$missed"' EXIT

told() { # the failures' own words, and nothing of the tests that passed
  awk '/^--- FAIL: /{on=1} /^(ok|FAIL|\?) *\t/{on=0} /_test\.go:[0-9]+: |^ *--- /{skip=/the end of/} on && !skip' "$log" | cut -c 1-400 | tail -n 80
}

attempt() {
  go test "${flags[@]}" "$@" 2>&1 </dev/null | tee "$log" && return
  printf '\nfailed:\n'
  grep $'^FAIL\t' "$log"
  told
  cut -f 2- "$missed"
  exit 1
}

MISSED_TIMES=${RERUN:+$missed} attempt "${packages[@]}" "$@"
cut -f 2- "$missed" | tee -a "${RETRIED:-/dev/null}"
# The parts of a test build on each other, so it is repeated whole.
while IFS=$'\t' read -r package test; do
  echo "once more, alone: $test"
  MISSED_TIMES='' attempt -count=1 -run "^$test\$" "$package" "$@"
done < <(awk -F '\t' '{ sub("/.*", "", $2); print $1 "\t" $2 }' "$missed" | sort -u)
