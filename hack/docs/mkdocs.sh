#!/usr/bin/env bash
# Runs MkDocs: the program that MKDOCS names, or else conda-forge's, which it puts into bin/ once.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=hack/versions.env
. "$root/hack/versions.env"
prefix=$root/bin/mkdocs-$CONDA_MKDOCS_MATERIAL_VERSION
if [ -z "${MKDOCS:-}" ] && [ ! -e "$prefix/installed" ]; then
  command -v micromamba >/dev/null || {
    echo "MkDocs comes from conda-forge: install micromamba, or run 'pip install mkdocs-material==$CONDA_MKDOCS_MATERIAL_VERSION' and set MKDOCS=mkdocs" >&2
    exit 1
  }
  rm -rf "$prefix" # of an interrupted installation
  micromamba create --quiet --yes --prefix "$prefix" --override-channels -c conda-forge \
    "mkdocs=$CONDA_MKDOCS_VERSION" "mkdocs-material=$CONDA_MKDOCS_MATERIAL_VERSION" >&2
  touch "$prefix/installed"
fi
NO_MKDOCS_2_WARNING=1 PYTHONDONTWRITEBYTECODE=1 exec "${MKDOCS:-$prefix/bin/mkdocs}" "$@"
