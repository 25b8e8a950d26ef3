#!/usr/bin/env bash
# Puts what is missing of the parts of a test cluster into bin/:
#   kube-apiserver kube-controller-manager etcd cert-manager-controller, kubectl only where none is on PATH,
#   and the CustomResourceDefinitions of cert-manager, the MCS API and Gateway API's routes into bin/crds/.
# With micromamba on PATH, Kubernetes' programs come prebuilt from conda-forge. Without it, Kubernetes'
# come from its official release. All else, and these too if that fails, is built from the Go module that its project publishes.
# Needs Go, bash and coreutils; no root, no compiler for C. Versions: hack/versions.env, nowhere else.
# A second run does nothing, and another clone takes the programs from hack/cache.sh.
# A directory in KUBEBUILDER_ASSETS is used as it is: what lies there is not built.
#   --packaging   helm as well, for tests that install the chart
#   --lint, --vulncheck, --h2spec   golangci-lint, govulncheck or h2spec, and nothing else
#   --otlp   the OpenTelemetry Collector's OTLP receiver, and nothing else; conda-forge has no server that speaks OTLP
#   --gitops   Flux's applier and cert-manager's webhook, and nothing else
#   --istio   istiod, its CRDs and a client that prints the endpoints which it serves, and nothing else
#   FROM_SOURCE=1   takes nothing prebuilt, and replaces what was
#   BIN=<dir>   where to put it all (default: bin/ beside hack/)
set -euo pipefail
HACK=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
ROOT=$(dirname "$HACK")
BIN=${BIN:-$ROOT/bin}
ASSETS=${KUBEBUILDER_ASSETS:-}
case ${1:-} in
  '' | --lint | --vulncheck | --otlp | --h2spec | --gitops | --istio) PACKAGING= ;;
  --packaging) PACKAGING=1 ;;
  *) echo "hack/build.sh: unknown argument $1; give --packaging, --lint, --vulncheck, --otlp, --h2spec, --gitops, --istio or none" >&2; exit 2 ;;
esac
# shellcheck source=hack/versions.env
. "$HACK/versions.env"

export GOWORK=off
V=k8s.io/component-base/version
MINOR=${KUBERNETES_VERSION#v1.}; MINOR=${MINOR%%.*}
KUBE_LDFLAGS="-s -w -X $V.gitVersion=$KUBERNETES_VERSION -X $V.gitMajor=1 -X $V.gitMinor=$MINOR -X $V.gitTreeState=clean -X k8s.io/client-go/pkg/version.gitVersion=$KUBERNETES_VERSION"
H=helm.sh/helm/v3
HELM_LDFLAGS="-s -w -X $H/internal/version.version=$HELM_VERSION"
for pkg in chartutil lint/rules; do HELM_LDFLAGS+=" -X $H/pkg/$pkg.k8sVersionMajor=1 -X $H/pkg/$pkg.k8sVersionMinor=$MINOR"; done
STAMPS=$BIN/.versions
mkdir -p "$STAMPS/crds" "$BIN/crds"
TMP=$(mktemp -d "$BIN/.tmp.XXXXXX") # beside the programs, so that each arrives by a rename
trap 'rm -rf "$TMP"' EXIT

say() { printf '[%s] %s\n' "$(date +%T)" "$*" >&2; }
die() { say "$*"; exit 1; }

command -v go >/dev/null || die "go is not on PATH; install Go 1.27 (https://go.dev/dl) and run this again"

# have NAME STAMP: is it there, and does its stamp say so?
have() { [ -e "$BIN/$1" ] && [ "$(cat "$STAMPS/$1" 2>/dev/null)" = "$2" ]; }
# put FILE NAME STAMP: the stamp is written only after the file is in place.
put() { rm -f "$STAMPS/$2" && mv -f "$1" "$BIN/$2" && printf '%s' "$3" >"$STAMPS/$2"; }
# cached NAME STAMP [INPUTS]: takes a program from the cache, or fails.
cached() { "$HACK/cache.sh" get "$1" "$2 ${3:-}" "$TMP" && put "$TMP/$1" "$1" "$2"; }
# keep DIR NAME STAMP [INPUTS]: puts a new program into the cache, and in place.
keep() { "$HACK/cache.sh" put "$2" "$3 ${4:-}" "$1" "$2" && put "$1/$2" "$2" "$3"; }
# digest MODULE_DIR PATTERN: a checksum of the module's files with such a name.
digest() { (cd "$HACK/$1" && find . -type f -name "$2" -exec sha256sum {} + | LC_ALL=C sort | sha256sum | cut -c 1-16); }
# inputs MODULE_DIR PACKAGE LDFLAGS: what a build depends on besides its stamp.
inputs() { echo "$(digest "$1" 'go.*') $2 $3"; }

# prebuilt NAME PACKAGE=VERSION: takes a program from conda-forge, or fails. These programs need no other package.
prebuilt() {
  local name=$1 spec=$2 prefix=$TMP/conda-${2%=*}
  command -v micromamba >/dev/null || return 1
  if [ ! -e "$prefix.log" ]; then # one attempt for all programs of a package
    say "$name: downloading $spec from conda-forge"
    timeout 600 micromamba create --yes --no-deps --prefix "$prefix" --override-channels -c conda-forge "$spec" >"$prefix.log" 2>&1 ||
      { tail -n 20 "$prefix.log" >&2; rm -rf "$prefix"; }
  fi
  if cp "$prefix/bin/$name" "$TMP/$name" 2>/dev/null && "$TMP/$name" --help >/dev/null 2>&1; then
    keep "$TMP" "$name" "conda-forge $spec"
  else
    say "$name: conda-forge gave no $spec that runs here"
    return 1
  fi
}

# released NAME: takes one of Kubernetes' programs from its official release, or fails.
released() {
  local name=$1 dir=$TMP/kubernetes
  [[ $name == kube* ]] || return 1
  if [ ! -e "$dir.tried" ]; then # one attempt for all programs
    touch "$dir.tried"
    say "$name: downloading Kubernetes $RELEASED_KUBERNETES_VERSION"
    "$HACK/kubernetes-release.sh" "$dir" || say "Kubernetes is built from source instead"
  fi
  [ -e "$dir/$name" ] && keep "$dir" "$name" "release $RELEASED_KUBERNETES_VERSION"
}

# want NAME VERSION MODULE_DIR PACKAGE LDFLAGS MINUTES [CONDA_PACKAGE=VERSION]: queues a build, unless the program is there,
# is cached or comes prebuilt. MINUTES is what the build takes on two cores with an empty build cache.
queue=() minutes=0
want() {
  local name=$1 version=$2 spec=${7:-}
  if [ -n "$ASSETS" ] && [ -x "$ASSETS/$name" ]; then say "$name: using $ASSETS/$name"; return; fi
  if [ "$4" = . ]; then version+="+$(digest "$3" '*.go')"; fi # its main package is ours
  if have "$name" "$version"; then return; fi
  if [ -n "$spec" ] && [ -z "${FROM_SOURCE:-}" ]; then
    if have "$name" "conda-forge $spec" || have "$name" "release $RELEASED_KUBERNETES_VERSION"; then return; fi
    if cached "$name" "conda-forge $spec" || cached "$name" "release $RELEASED_KUBERNETES_VERSION"; then return; fi
    if prebuilt "$name" "$spec" || released "$name"; then return; fi
  fi
  if cached "$name" "$version" "$(inputs "$3" "$4" "$5")"; then return; fi
  queue+=("$1|$version|$3|$4|$5|$6")
  minutes=$((minutes + $6))
}

build_queue() {
  local entry name version dir pkg ldflags cold afterwards
  [ "$minutes" -gt 0 ] || return 0
  say "building ${queue[*]%%|*} from source: about $minutes min on two cores with an empty build cache, once"
  for entry in "${queue[@]}"; do
    IFS='|' read -r name version dir pkg ldflags cold <<<"$entry"
    minutes=$((minutes - cold))
    afterwards=
    [ "$minutes" = 0 ] || afterwards="then about $minutes min for the other programs"
    (cd "$HACK/$dir" && AFTERWARDS=$afterwards "$HACK/go-build.sh" "$name $version" "$TMP/$name" "$ldflags" "$pkg")
    keep "$TMP" "$name" "$version" "$(inputs "$dir" "$pkg" "$ldflags")"
  done
}

# crds NAME VERSION MODULE_DIR MODULE SUBDIR PATTERN: copies CRDs out of a module.
crds() {
  local name=$1 version=$2 dir=$3 module=$4 sub=$5 pattern=$6 src
  have "crds/$name.yaml" "$version" && return
  src=$(cd "$dir" && go mod download "$module" && go list -m -f '{{.Dir}}' "$module")/$sub
  # shellcheck disable=SC2086 # the pattern is meant to be expanded
  (cd "$src" && for f in $pattern; do printf -- '---\n'; cat "$f"; printf '\n'; done) >"$TMP/$name.yaml"
  put "$TMP/$name.yaml" "crds/$name.yaml" "$version"
  say "crds/$name.yaml: copied from $module $version"
}

case ${1:-} in
  --lint)
    want golangci-lint "$GOLANGCI_LINT_VERSION" lint github.com/golangci/golangci-lint/v2/cmd/golangci-lint "-s -w" 2
    build_queue
    exit ;;
  --otlp)
    want otlp-receiver "$OTEL_COLLECTOR_VERSION" otlp . "-s -w" 1
    build_queue
    exit ;;
  --gitops)
    want fluxsync "$FLUX_SSA_VERSION" fluxsync . "-s -w" 2
    want cert-manager-webhook "$CERT_MANAGER_VERSION" webhook . "-s -w" 2
    build_queue
    exit ;;
  --istio)
    # Istio's own build has this tag. The tests need no optimized code, which would take much longer to compile.
    export GOFLAGS="${GOFLAGS:-} -tags=disable_pgv '-gcflags=istio.io/...=-N -l -dwarf=false' '-gcflags=github.com/envoyproxy/...=-N -l -dwarf=false'"
    want istiod "$ISTIO_VERSION" istio istio.io/istio/pilot/cmd/pilot-discovery "-s -w" 6
    want xds-endpoints "$ISTIO_VERSION" istio . "-s -w" 1
    build_queue
    crds istio "$ISTIO_VERSION" "$HACK/istio" istio.io/istio manifests/charts/base/files crd-all.gen.yaml
    exit ;;
  --vulncheck)
    want govulncheck "$GOVULNCHECK_VERSION" vulncheck golang.org/x/vuln/cmd/govulncheck "-s -w" 1
    build_queue
    exit ;;
  --h2spec)
    want h2spec "$H2SPEC_VERSION" h2spec github.com/summerwind/h2spec/cmd/h2spec "-s -w" 1
    build_queue
    exit ;;
esac

K=k8s.io/kubernetes/cmd
want etcd "$ETCD_VERSION" etcd go.etcd.io/etcd/server/v3 "-s -w" 2
want kube-apiserver "$KUBERNETES_VERSION" kube $K/kube-apiserver "$KUBE_LDFLAGS" 8 "kubernetes-server=$CONDA_KUBERNETES_VERSION"
want kube-controller-manager "$KUBERNETES_VERSION" kube $K/kube-controller-manager "$KUBE_LDFLAGS" 2 "kubernetes-server=$CONDA_KUBERNETES_VERSION"
want cert-manager-controller "$CERT_MANAGER_VERSION" certmanager . "-s -w" 5
if [ -x "$BIN/kubectl" ] || ! command -v kubectl >/dev/null; then
  want kubectl "$KUBERNETES_VERSION" kube $K/kubectl "$KUBE_LDFLAGS" 2 "kubernetes-client=$CONDA_KUBERNETES_VERSION"
fi
if [ -n "$PACKAGING" ]; then
  want helm "$HELM_VERSION" packaging $H/cmd/helm "$HELM_LDFLAGS" 3
fi
build_queue
MCS_VERSION=$(cd "$ROOT" && go list -m -f '{{.Version}}' sigs.k8s.io/mcs-api)
crds cert-manager "$CERT_MANAGER_VERSION" "$HACK/certmanager" github.com/cert-manager/cert-manager deploy/crds 'cert-manager.io_*.yaml acme.cert-manager.io_*.yaml'
GATEWAY_API_VERSION=$(cd "$ROOT" && go list -m -f '{{.Version}}' sigs.k8s.io/gateway-api)
crds gateway-api "$GATEWAY_API_VERSION" "$ROOT" sigs.k8s.io/gateway-api config/crd/standard '*_httproutes.yaml *_grpcroutes.yaml'
crds mcs-api "$MCS_VERSION" "$ROOT" sigs.k8s.io/mcs-api config/crd 'multicluster.x-k8s.io_*.yaml'
if [ "$SECONDS" -gt 2 ]; then say "bin/ is complete after $SECONDS s"; fi
