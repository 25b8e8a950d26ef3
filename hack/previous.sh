#!/usr/bin/env bash
# Builds the images of the previous version, the commit that hack/previous-version names, into
# bin/previous/images with the tag "previous", and their binaries into bin/previous: what the upgrade and skew tests run
# beside the new ones. PREVIOUS=<commit> takes another one, such as an older release.
# --binaries builds only the operator and the gateway, and that without its profile, with which Go compiles all dependencies again.
# A second run builds nothing, nor does another clone (hack/cache.sh).
# Needs git and the commit in this clone; --check says whether it is there, and ends.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
out=$PWD/bin/previous
commit=${PREVIOUS:-$(tr -d '[:space:]' <hack/previous-version)}
if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
  echo "the previous version (PREVIOUS, or else hack/previous-version) is $commit, which this clone does not have: fetch the whole history (git fetch --unshallow)" >&2
  exit 1
fi
case ${1:-} in
  --check) exit 0 ;;
  --binaries) want=binaries ;;
  '') want=images ;;
  *) echo "hack/previous.sh: unknown argument $1; give --binaries, --check or none" >&2; exit 2 ;;
esac
commit=$(git rev-parse "$commit^{commit}")
programs=(causeway-operator causeway-gateway)

# unpack: the commit's tree in $src. That is outside the repository, where a `go test ./...` that runs meanwhile would find it half written.
unpack() {
  echo "building the $want of the previous version, $commit; some minutes from cold" >&2
  src=$(mktemp -d)
  trap 'rm -rf "$src"' EXIT
  git archive "$commit" | tar -x -C "$src"
}

binaries() {
  local hack=$PWD/hack version=github.com/causeway-mesh/causeway/federation/version
  local ldflags="-s -w -X $version.Version=previous -X $version.Commit=$commit"
  if hack/cache.sh get previous-binaries "$ldflags" "$out"; then return; fi
  unpack
  (cd "$src" && "$hack/go-build.sh" 'previous version' "$out/" "$ldflags" "${programs[@]/#/./cmd/}")
  hack/cache.sh put previous-binaries "$ldflags" "$out" "${programs[@]}"
}

images() {
  local settings=(ARCHS=amd64 VERSION=previous COMMIT="$commit" EPOCH="$(git log -1 --format=%ct "$commit")")
  if ! hack/cache.sh get previous-images "${settings[*]}" "$out/images"; then
    unpack
    make --no-print-directory -C "$src" images "${settings[@]}" >&2
    mkdir -p "$out/images"
    mv "$src"/bin/images/causeway-*-amd64.tar "$out/images/"
    hack/cache.sh put previous-images "${settings[*]}" "$out/images" "${programs[@]/%/-amd64.tar}"
  fi
  for name in "${programs[@]}"; do # out of the images, so that both are the same
    tar -xOf "$out/images/$name-amd64.tar" --wildcards '*.tar.gz' | tar -xz -C "$out" "$name"
  done
}

case $(cat "$out/.commit" 2>/dev/null) in
  "$commit $want" | "$commit images") if [ -x "$out/causeway-operator" ] && [ -x "$out/causeway-gateway" ]; then exit 0; fi ;;
esac
rm -rf "$out"
mkdir -p "$out"
$want
printf '%s' "$commit $want" >"$out/.commit"
