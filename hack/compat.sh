#!/usr/bin/env bash
# Checks this tree against the interfaces of the latest release, and the data of all in hack/releases; e2e/internal/compat has the checks. Run it by `make compat`.
#   hack/compat.sh [go test flags]
#   SHORT=1   does not build the release, and reads its commands, JSON and routes from testdata/interfaces.
#   hack/compat.sh -args -write   also writes testdata/interfaces, from the release
#   hack/compat.sh record COMMIT   lets that release write its data into e2e/internal/compat/testdata; needs `make assets`
#   hack/compat.sh build COMMIT    only builds that release's commands, into bin/releases/COMMIT/bin
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
root=$PWD
checks=e2e/internal/compat

# unpack COMMIT: its tree in bin/releases/COMMIT.
unpack() {
  local tree=bin/releases/$1
  [ ! -f "$tree/.unpacked" ] || return 0
  git cat-file -e "$1^{commit}" 2>/dev/null || { echo "hack/releases names $1, which this clone does not have: run git fetch --unshallow" >&2; exit 1; }
  rm -rf "$tree"
  mkdir -p "$tree"
  git archive "$1" | tar -x -C "$tree"
  touch "$tree/.unpacked"
}

# build COMMIT: the same, with its commands in its bin/. A second run builds nothing, nor does another clone.
build() {
  local tree=bin/releases/$1 commit programs
  unpack "$1"
  [ ! -f "$tree/.built" ] || return 0
  commit=$(git rev-parse "$1^{commit}")
  if ! hack/cache.sh get "release-${commit:0:7}" "$commit" "$tree/bin"; then
    rm -f "$tree/.unpacked" # what is kept under a commit is built from nothing else
    unpack "$1"
    make --no-print-directory -C "$tree" build VERSION="${commit:0:7}" COMMIT="${commit:0:7}"
    programs=("$tree"/bin/*)
    hack/cache.sh put "release-${commit:0:7}" "$commit" "$tree/bin" "${programs[@]##*/}"
  fi
  touch "$tree/.built"
}

# record COMMIT: the release's binaries write the data, then its packages say what they read from it.
record() {
  local commit data
  commit=$(git rev-parse --verify "$1^{commit}")
  data=$root/$checks/testdata/${commit:0:7}
  [ ! -e "$data" ] || { echo "$data exists, and a release's data is never replaced: if an attempt failed, remove what it left" >&2; exit 1; }
  build "$commit"
  cp --parents e2e/mesh/record*_test.go e2e/internal/restore/record_test.go cmd/internal/backup/putbackup/main.go $checks/*.go "bin/releases/$commit"
  cd "bin/releases/$commit"
  for part in etcd kube-apiserver kube-controller-manager cert-manager-controller kubectl crds; do
    [ ! -e "$root/bin/$part" ] || ln -sfn "$root/bin/$part" "bin/$part"
  done
  E2E_STORIES=1 NO_SKIPS=1 go test -tags record -count=1 -v -timeout 1h -p 1 ./e2e/mesh ./e2e/internal/restore -run '^TestRecord' -args -record "$data"
  go test -tags compat,record -count=1 -v ./$checks -run '^TestDescribe$' -args -describe "$data"
}

case ${1:-} in
  record) record "${2:?give the commit: hack/compat.sh record COMMIT}"; exit ;;
  build) build "${2:?give the commit: hack/compat.sh build COMMIT}"; exit ;;
esac
for commit in $(cut -d ' ' -f 1 hack/releases); do
  unpack "$commit"
done
[ -n "${SHORT:-}" ] || build "$commit"
# The checks read metrics from the docs; these tests hold the docs to what the binaries register. `make test` has run them in CI.
[ -n "${SHORT:-}" ] || go test ./cmd/causeway-operator ./cmd/causeway-gateway -run '^TestPageOfMetrics'
hack/test.sh ./$checks -tags compat -count=1 -parallel 8 -timeout 15m ${SHORT:+-short} "$@"
