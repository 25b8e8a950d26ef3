#!/usr/bin/env bash
# The routing core's figures, one "name value unit" a line: a pick's time and allocations,
# its instructions beside those of grpc-go's weighted_round_robin picker, what a new table costs
# picks that are under way, a computation of everything, one of a single change, and how often
# the nearest region is chosen. Times are processor time, so other work on the machine does not
# count. Needs valgrind for the instructions.
set -euo pipefail
cd "$(dirname "$0")/.."
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
lines() { grep -E '^([a-z_0-9]+ [0-9.e-]+ [a-z%]+|(--- )?FAIL.*|panic.*)$'; }

go test -tags bench -c -o "$tmp/balance.test" ./gateway/upstream/balance
"$tmp/balance.test" -test.run '^TestBench(Pick|Swap)$' | lines
go test -tags bench -count=1 -v -timeout 30m ./federation/decide/routing -run '^TestBench' | lines

# instructions COMMAND...: of 200,000 picks, without those of the program around them.
count() {
	GOMAXPROCS=1 GOGC=off GODEBUG=asyncpreemptoff=1 valgrind --tool=callgrind --callgrind-out-file=/dev/null "$@" 2>&1 >/dev/null |
		sed -n 's/.*Collected : \([0-9]*\).*/\1/p'
}
instructions() { echo $(($(count "$@" 200000) - $(count "$@" 0))); }
command -v valgrind >/dev/null || { echo "bench-routing: valgrind is missing, so no ratio to grpc-go" >&2; exit 1; }
(cd hack/wrr && CGO_ENABLED=0 go build -trimpath -o "$tmp/wrr" .)
ours=$(instructions "$tmp/balance.test" -test.run '^TestBenchPicks$' -picks)
theirs=$(instructions "$tmp/wrr" -picks)
awk -v a="$ours" -v b="$theirs" 'BEGIN { printf "pick_instructions %.1f count\ngrpc_wrr_instructions %.1f count\npick_vs_grpc_wrr_ratio %.2f ratio\n", a/200000, b/200000, a/b }'
