#!/usr/bin/env bash
# Puts Helm 4, from conda-forge, into bin/helm4/bin. A second run downloads nothing. Needs micromamba.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
# shellcheck source=hack/versions.env
. hack/versions.env
[ ! -x bin/helm4/bin/helm ] || exit 0
command -v micromamba >/dev/null || { echo "Helm 4 comes from conda-forge: install micromamba" >&2; exit 1; }
micromamba create --quiet --yes --no-deps --prefix "$PWD/bin/helm4" --override-channels -c conda-forge "kubernetes-helm=$CONDA_HELM_VERSION" >&2
