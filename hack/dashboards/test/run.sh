#!/usr/bin/env bash
# Runs the dashboards through Grafana's own library; see `make dashboards-test`. The packages go into bin/grafana, where
# no check of the repository's files finds them. A second run downloads nothing.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
bin=$here/../../../bin
command -v npm >/dev/null || { echo "make dashboards-test needs Node.js 26 or newer, with npm" >&2; exit 1; }
if ! cmp -s "$here/package-lock.json" "$bin/grafana/installed"; then
  mkdir -p "$bin/grafana"
  cp "$here"/package{,-lock}.json "$bin/grafana"
  (cd "$bin/grafana" && rm -f installed && npm ci --ignore-scripts --no-audit --no-fund --loglevel error && cp package-lock.json installed)
fi
NODE_PATH=$bin/grafana/node_modules PATH=$PATH:$bin exec node --test-reporter spec "$here/dashboards.test.cjs"
