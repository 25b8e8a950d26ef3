#!/usr/bin/env bash
# Reads the table hack/suites. SUITES and TIERS are regular expressions that must match a whole name.
#   hack/suites.sh rows [TIERS [SUITES]]   the suites' lines
#   hack/suites.sh skip SUITES             for `go test -skip`: the tests that are listed under them
#   hack/suites.sh run SUITES              for `go test -run`: those tests whole, because their parts build on each other
set -euo pipefail
table=$(dirname "${BASH_SOURCE[0]}")/suites

tests() { awk -v suites="^($1)\$" '/^[a-z]/ { on = $1 ~ suites } on && /^ +Test/ { print $1; found = 1 } END { exit !found }' "$table"; }
# A dot stands for each character that a shell or a regular expression would interpret.
expression() { sed 's|[^[:alnum:]_/-]|.|g; s|/|$/^|g; s|.*|^&$|' | paste -sd '|'; }

case ${1:-} in
  rows) awk -v tiers="^(${2:-.*})\$" -v suites="^(${3:-.*})\$" '/^[a-z]/ && $1 ~ suites && $2 ~ tiers' "$table" ;;
  skip) tests "$2" | expression ;;
  run) tests "$2" | cut -d / -f 1 | uniq | expression ;;
  *) echo "hack/suites.sh: give rows, skip or run" >&2; exit 2 ;;
esac
