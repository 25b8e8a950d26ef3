#!/usr/bin/env bash
# Puts Jaeger's example application HotROD, from conda-forge, into bin/hotrod/bin. A second run downloads nothing. Needs micromamba.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
# shellcheck source=hack/versions.env
. hack/versions.env
[ ! -x bin/hotrod/bin/example-hotrod ] || exit 0
command -v micromamba >/dev/null || { echo "HotROD comes from conda-forge: install micromamba" >&2; exit 1; }
micromamba create --quiet --yes --no-deps --prefix "$PWD/bin/hotrod" --override-channels -c conda-forge "jaeger-example-hotrod=$CONDA_HOTROD_VERSION" >&2
