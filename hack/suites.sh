#!/usr/bin/env bash
# Reads the table hack/suites. SUITES and TIERS are regular expressions that must match a whole name.
#   hack/suites.sh rows [TIERS [SUITES]]   the suites' lines
#   hack/suites.sh part N                  the names of the long suites in that part
#   hack/suites.sh skip SUITES             for `go test -skip`: the tests that are listed under them
#   hack/suites.sh run SUITES              for `go test -run`: those tests whole, because their parts build on each other
#   hack/suites.sh touched COMMIT          the suites and targets that the changes since a commit need
set -euo pipefail
table=$(dirname "${BASH_SOURCE[0]}")/suites

tests() { awk -v suites="^($1)\$" '/^[a-z]/ { on = $1 ~ suites } on && /^ +Test/ { print $1; found = 1 } END { exit !found }' "$table"; }
# A dot stands for each character that a shell or a regular expression would interpret.
expression() { sed 's|[^[:alnum:]_/-]|.|g; s|/|$/^|g; s|.*|^&$|' | paste -sd '|'; }

changed() { { git diff --name-only --no-renames "$1" -- && git ls-files --others --exclude-standard; } | awk '/^(e2e|hack)\// || !/_test[.]go$|\/testdata\//'; }
needed() { awk 'NR == FNR { if ($1 == ">") rules[++n] = $0; next }
  { for (r = 1; r <= n; r++) { words = split(rules[r], word); if ($0 ~ "^(" word[2] ")") for (w = 3; w <= words; w++) print word[w] } }' "$table" -; }

# A long suite goes into the first part that still has the minutes for it.
part() { awk -v wanted="$1" '$1 == "=" && $2 == "part" { most = $3 } /^[a-z]/ && $2 == "long" { name[++n] = $1; minutes[n] = $3 }
  END {
    for (s = 1; s <= n; s++) {
      for (p = 1; used[p] && used[p] + minutes[s] > most; p++);
      used[p] += minutes[s]; if (p > parts) parts = p
      if (p "" == wanted) { print name[s]; found = 1 }
    }
    if (!found) { printf "the long suites have the parts 1 to %d: give one, such as PART=1\n", parts >"/dev/stderr"; exit 2 }
  }' "$table"; }

case ${1:-} in
  rows) awk -v tiers="^(${2:-.*})\$" -v suites="^(${3:-.*})\$" '/^[a-z]/ && $1 ~ suites && $2 ~ tiers' "$table" ;;
  part) part "${2:-}" ;;
  skip) tests "$2" | expression ;;
  run) tests "$2" | cut -d / -f 1 | uniq | expression ;;
  touched) changed "$2" | needed | sort -u ;;
  *) echo "hack/suites.sh: give rows, part, skip, run or touched" >&2; exit 2 ;;
esac
