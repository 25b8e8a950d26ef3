#!/usr/bin/env bash
# Puts MySQL and Redis, from conda-forge, into bin/databases/bin. A second run downloads nothing. Needs micromamba.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
# shellcheck source=hack/versions.env
. hack/versions.env
[ ! -x bin/databases/bin/mysqld ] || exit 0
command -v micromamba >/dev/null || { echo "MySQL and Redis come from conda-forge: install micromamba" >&2; exit 1; }
micromamba create --quiet --yes --prefix "$PWD/bin/databases" --override-channels -c conda-forge "mysql-server=$CONDA_MYSQL_VERSION" "redis-server=$CONDA_REDIS_VERSION" >&2
