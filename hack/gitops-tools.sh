#!/usr/bin/env bash
# Puts Helm 4 and a Prometheus, from conda-forge, into bin/gitops/bin. Debian's Prometheus is built without Kubernetes
# discovery. A second run downloads nothing. Needs micromamba.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
# shellcheck source=hack/versions.env
. hack/versions.env
if [ -x bin/gitops/bin/helm ] && [ -x bin/gitops/bin/prometheus ]; then exit 0; fi
command -v micromamba >/dev/null || { echo "Helm 4 comes from conda-forge: install micromamba" >&2; exit 1; }
micromamba create --quiet --yes --no-deps --prefix "$PWD/bin/gitops" --override-channels -c conda-forge \
  "kubernetes-helm=$CONDA_HELM_VERSION" "prometheus=$CONDA_PROMETHEUS_VERSION" >&2
