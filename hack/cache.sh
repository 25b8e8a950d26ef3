#!/usr/bin/env bash
# Keeps built programs outside the clone, so that another clone need not build them again.
#   hack/cache.sh get NAME KEY DIR          puts the entry's files into DIR; fails, and puts none, if it is absent or damaged
#   hack/cache.sh put NAME KEY DIR FILE…    keeps these files, which lie directly in DIR; only warns if it cannot
#   CAUSEWAY_CACHE=<dir>   replaces ${XDG_CACHE_HOME:-~/.cache}/causeway; "off" keeps and finds nothing
# KEY is any text that names all inputs of the build. Go's version, its target and the flags that change code are added here.
# An entry is one archive with its files' checksums. It arrives by a rename, so concurrent users need no lock.
set -euo pipefail
case ${1:-}:$(($# > 4 ? 5 : $#)) in
  get:4 | put:5) verb=$1 name=$2 key=$3 dir=$4 ;;
  *) echo "give: hack/cache.sh get NAME KEY DIR, or put NAME KEY DIR FILE…" >&2; exit 2 ;;
esac
shift 4
base=${XDG_CACHE_HOME:-${HOME:+$HOME/.cache}}
cache=${CAUSEWAY_CACHE:-${base:+$base/causeway}}
if [ "${cache:-off}" = off ]; then [ "$verb" = put ]; exit; fi

say() { printf '[%s] %s: %s\n' "$(date +%T)" "$name" "$*" >&2; }
toolchain() {
  go env GOVERSION GOOS GOARCH GOAMD64 GOARM64 GOEXPERIMENT GOFIPS140
  go env GOFLAGS | grep -oE -- '-(buildmode|cover|gcflags|modfile|overlay|pgo|race|tags)[^ ]*' || true
}
entry=$cache/$name-$({ echo "$key"; toolchain; } | sha256sum | cut -c 1-32).cached
tmp=
trap 'rm -rf "$tmp"' EXIT

get() {
  [ -e "$entry" ] || exit 1
  mkdir -p "$dir"
  tmp=$(mktemp -d "$dir/.tmp.XXXXXX")
  if ! { tar -x --no-same-owner --touch -C "$tmp" <"$entry" && (cd "$tmp" && [ -s .sums ] && [ "$(sha256sum -- *)" = "$(cat .sums)" ]); } 2>/dev/null; then
    say "$entry is damaged, or $dir has no room for it; building it again"
    exit 1
  fi
  mv -f "$tmp"/* "$dir"
  touch -c "$entry" 2>/dev/null || true
  say "taken from $cache"
}

put() {
  mkdir -p "$cache" && tmp=$(mktemp -d "$entry.XXXXXX") || return
  # Entries that nothing has used for 30 days, and what a killed writer has left.
  find "$cache/" -mindepth 1 -maxdepth 1 \( -name '*.cached' -mtime +30 -o -name '*.cached.??????' -mtime +0 \) -exec rm -rf {} +
  (cd "$dir" && sha256sum -- "$@") | sort -k 2 >"$tmp/.sums" &&
    tar -c -C "$(realpath "$tmp")" .sums -C "$(realpath "$dir")" -- "$@" >"$tmp/entry" &&
    mv -fT "$tmp/entry" "$entry"
}

export LC_ALL=C # one order of names for both verbs
case $verb in
  get) get ;;
  put) put "$@" || say "not kept in $cache (see above); set CAUSEWAY_CACHE to a writable directory, or to off" ;;
esac
