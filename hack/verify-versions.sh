#!/usr/bin/env bash
# Fails when a go.mod under hack/ does not agree with hack/versions.env, the one place where versions are pinned,
# or when a program of the demo has another version of a module than Causeway.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
# shellcheck source=hack/versions.env
. ./versions.env
bad=0
check() { # MODULE_DIR MODULE WANTED
  local got
  got=$(awk -v m="$2" '$1 == m && $2 ~ /^v/ {print $2} $1 == "require" && $2 == m {print $3}' "$1/go.mod" | head -n 1)
  [ "$got" = "$3" ] && return
  echo "hack/$1/go.mod requires $2 ${got:-nothing}, hack/versions.env says $3" >&2
  bad=1
}
check kube k8s.io/kubernetes "$KUBERNETES_VERSION"
check etcd go.etcd.io/etcd/server/v3 "$ETCD_VERSION"
check certmanager github.com/cert-manager/cert-manager "$CERT_MANAGER_VERSION"
check webhook github.com/cert-manager/cert-manager "$CERT_MANAGER_VERSION"
check fluxsync github.com/fluxcd/pkg/ssa "$FLUX_SSA_VERSION"
check otlp go.opentelemetry.io/collector/receiver/otlpreceiver "$OTEL_COLLECTOR_VERSION"
check packaging helm.sh/helm/v3 "$HELM_VERSION"
check lint github.com/golangci/golangci-lint/v2 "$GOLANGCI_LINT_VERSION"
check h2spec github.com/summerwind/h2spec "$H2SPEC_VERSION"
check istio istio.io/istio "$ISTIO_VERSION"
check vulncheck golang.org/x/vuln "$GOVULNCHECK_VERSION"
# Every staging module must be replaced by the version that goes with the Kubernetes version.
while read -r module version; do
  [ "$version" = "$KUBERNETES_STAGING_VERSION" ] && continue
  echo "hack/kube/go.mod replaces $module by $version, hack/versions.env says $KUBERNETES_STAGING_VERSION" >&2
  bad=1
done < <(awk '$2 == "=>" {print $1, $4}' kube/go.mod)
# Go compiles a package only once for all programs if it, and all that it imports, have the same version in each.
required() { awk '$1 == "require" {$1 = ""; $0 = $0} $2 ~ /^v[0-9]/ {print $1, $2}' "$1/go.mod" | LC_ALL=C sort; }
for dir in etcd certmanager; do
  while read -r module ours theirs; do
    echo "hack/$dir/go.mod requires $module $theirs, go.mod $ours: the demo would compile it twice. Raise the lower one with go get, and run go mod tidy" >&2
    bad=1
  done < <(LC_ALL=C join <(required ..) <(required $dir) | awk '$2 != $3')
done
exit $bad
