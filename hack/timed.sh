#!/usr/bin/env bash
# For `go test -exec`: runs a package's tests, and adds a line to the file that TEST_TIMES names: seconds of wall time,
# seconds of CPU time with that of the servers that they started, and the package.
#   hack/timed.sh BINARY FLAGS…
#   hack/timed.sh --dearest   prints the ten packages of that file that took longest, each summed over its runs, and then the
#                             twenty such chapters, which e2e/internal/timing adds
set -u
if [ "$1" = --dearest ]; then
  dearest() { # HEADING, 1 for chapters or 0 for packages, COUNT
    printf '%7s %7s  %s\n' wall CPU "$1"
    LC_ALL=C awk -v chapters="$2" '($3 ~ /^Test/) == chapters { wall[$3] += $1; cpu[$3] += $2 }
      END { for (p in wall) printf "%6.0fs %6.0fs  %s\n", wall[p], cpu[p], p }' "$TEST_TIMES" | sort -rn | sed -n "1,$3p"
  }
  dearest package 0 10
  dearest chapter 1 20
  exit
fi

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
# The race detector needs cgo. A test that builds programs itself does so without, and finds their dependencies compiled.
export CGO_ENABLED=0
package=${PWD#"$root"/}
# Tests that weigh no memory collect garbage less often, and so do the commands that they run. That halves the cost of a kubectl.
case $package in gateway* | e2e/siege | federation/gossip*) ;; *) export GOGC=${GOGC:-300} ;; esac
# Go's runtime polls every 20 µs after each wake-up. Timers that may be 1 ms late save a third of a quiet server's CPU time.
# Process clusters keep exact timers, because their links are emulated.
case $package in apis/* | controllers* | cmd/internal/* | e2e/internal/compat | e2e/internal/restore) echo 1000000 >/proc/self/timerslack_ns ;; esac
# API servers keep the cores busy, and their tests check no times. They give way to the tests that do, except the longest.
case $package in cmd/internal/install) ;; apis/* | controllers* | cmd/internal/* | cmd/causewayctl) set -- nice -n 5 "$@" ;; esac
# In the background, so that signals can be passed on: `go test` asks a binary that hangs outside any test for its stacks.
(trap - INT QUIT && exec "$@") &
binary=$!
for signal in INT QUIT TERM; do trap 'kill -'$signal' $binary 2>/dev/null' $signal; done
await() { until wait $binary; status=$?; ! kill -0 $binary 2>/dev/null; do :; done; }
took=$(mktemp)
LC_ALL=C TIMEFORMAT='%R %U %S'
{ time await; } 2>"$took"
LC_ALL=C awk -v package="$package" 'END { print $1, $2 + $3, package }' "$took" >>"${TEST_TIMES:-/dev/null}"
rm -f "$took"
exit "$status"
