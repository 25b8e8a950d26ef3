#!/usr/bin/env bash
# Runs the kind suite: kind-attempts.sh LOG COMMAND…
# With RERUN set, a chapter that fails gets a second attempt on the same clusters, and the suite goes on from there.
# The run fails if a chapter fails twice, or if more than three need a second attempt.
set -uo pipefail
log=$1
shift
failed=()
while :; do
  E2E_KEEP_FAILED=${RERUN:-} E2E_RESUME=${failed[0]:-${E2E_RESUME:-}} "$@" 2>&1 | tee "$log" && exit 0
  chapter=$(awk '/^ *--- FAIL: / { last = $3 } END { split(last, part, "/"); print last ? part[1] "/" part[2] : "set-up" }' "$log")
  if [ -z "${RERUN:-}" ] || [ ${#failed[@]} = 3 ] || [[ " ${failed[*]:-} " == *" $chapter "* ]]; then exit 1; fi
  failed+=("$chapter")
  { cat "$log"; echo "FAIL e2e/kind"; } | "$(dirname "$0")/retried.sh"
  echo "once more, from the test that failed"
done
