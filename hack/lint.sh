#!/usr/bin/env bash
# Runs the pinned golangci-lint on the Go files that hack/unlinted does not list, committed or not,
# in every module of the repository. Only their packages are loaded, with the build tags that those files ask for.
#   hack/lint.sh [DIR…]   only the files under these directories, named from the repository's root
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
root=$PWD
while read -r file; do
  [[ $file == '#'* || -f $file ]] || { echo "hack/unlinted lists $file, which does not exist: correct or delete that line" >&2; exit 1; }
done <hack/unlinted
dirs=("${@%/...}")
for dir in "${dirs[@]}"; do
  [ -d "$dir" ] || { echo "hack/lint.sh: $dir is no directory: name one from the repository's root, such as gateway/egress" >&2; exit 2; }
done
hack/build.sh --lint
export GOLANGCI_LINT_CACHE=${GOLANGCI_LINT_CACHE:-${BIN:-$root/bin}/lint-cache}
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
patch=$tmp/patch

# Analysing the dependencies takes most of the time, so a new checkout starts with the results of the last one.
# Findings are not passed on: they hold absolute paths, which would match no file of another checkout.
# shellcheck source=hack/versions.env
version=$(. hack/versions.env && echo "$GOLANGCI_LINT_VERSION")
if [ ! -d "$GOLANGCI_LINT_CACHE" ] && hack/cache.sh get lint-facts "$version" "$tmp"; then
  mkdir -p "$GOLANGCI_LINT_CACHE"
  tar -x --no-same-owner -f "$tmp/facts.tar" -C "$GOLANGCI_LINT_CACHE"
fi
keep_facts() {
  local physical
  physical=$(cd "$root" && pwd -P)
  (cd "$GOLANGCI_LINT_CACHE" && { grep -rLF -e "$root/" -e "$physical/" . || true; } | tar -c -f "$tmp/facts.tar" -T -)
  "$root/hack/cache.sh" put lint-facts "$version" "$tmp" facts.tar
}

added=$(git ls-files --cached --others --exclude-standard -- "${dirs[@]}" | { grep -vxFf hack/unlinted || true; })
declare -A files=() # by module, relative to it
while read -r file; do
  [[ -f $file && $file == *.go && $file != */testdata/* ]] || continue
  ! grep -qE '^//go:build (tools|ignore)$' "$file" || continue
  module=$(dirname "$file")
  until [ -f "$module/go.mod" ]; do module=$(dirname "$module"); done
  files[$module]+=" ${file#"$module"/}"
done <<<"$added"

status=0
for module in "${!files[@]}"; do
  cd "$root/$module"
  read -ra new <<<"${files[$module]}"
  mapfile -t packages < <(dirname "${new[@]/#/./}" | sort -u)
  # Negated tags and those that the toolchain sets are left out.
  tags=$(sed -n 's|^//go:build ||p' "${new[@]}" | tr -cs '[:alnum:]_.!' '\n' | sed -E '/^(!.*|race|cgo|unix|linux|darwin|windows|amd64|arm64|go1\..*|)$/d' | sort -u | paste -sd ,)
  for file in "${new[@]}"; do git diff --no-index --no-color --no-ext-diff --src-prefix=a/ --dst-prefix=b/ /dev/null "$file" || [ $? = 1 ]; done >"$patch"
  echo "golangci-lint in $module: ${#new[@]} new files in ${#packages[@]} packages${tags:+, tags $tags}"
  "${BIN:-$root/bin}/golangci-lint" run --config "$root/.golangci.yml" --allow-serial-runners --build-tags "$tags" \
    --new-from-patch "$patch" --whole-files "${packages[@]}" || status=1
done
if [ $# = 0 ] && [ -d "$GOLANGCI_LINT_CACHE" ]; then keep_facts; fi
exit $status
