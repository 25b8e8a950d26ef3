package scripttest

import (
	"sync/atomic"
	"testing"
)

// withKubernetesMirror copies the scripts, pins the sum of a made-up archive in their versions.env, and serves that archive.
func withKubernetesMirror(t *testing.T) (*shell, *atomic.Int32) {
	t.Helper()
	s := newShell(t)
	url, damage := s.mirror(".tar.gz")
	s.env = append(s.env, "KUBERNETES_MIRROR="+url, "no_proxy=127.0.0.1")
	s.succeeds(`. $REPO/hack/versions.env
		mkdir -p hack kubernetes/server/bin mirror/$RELEASED_KUBERNETES_VERSION
		cp $REPO/hack/{build.sh,cache.sh,kubernetes-release.sh,versions.env} hack
		for p in kube-apiserver kube-controller-manager kubectl; do printf '#!/bin/sh\necho %s runs\n' $p >kubernetes/server/bin/$p; done
		chmod +x kubernetes/server/bin/*
		tar -czf mirror/other kubernetes
		head -c 500000 /dev/urandom >kubernetes/server/bin/kube-proxy.tar
		tar -czf archive kubernetes
		for arch in amd64 arm64; do
			cp archive mirror/$RELEASED_KUBERNETES_VERSION/kubernetes-server-linux-$arch.tar.gz
			echo "RELEASED_KUBERNETES_SHA512_${arch^^}=$(sha512sum <archive | cut -d ' ' -f 1)" >>hack/versions.env
		done`)
	return s, damage
}

func TestKubernetesArrivesWholeOrNotAtAll(t *testing.T) {
	const fetch = "hack/kubernetes-release.sh bin/kubernetes"
	s, damage := withKubernetesMirror(t)
	s.succeeds(onSmallDisk("bin", "if "+fetch+"; then exit 1; fi; "+binIsEmpty), "1 GB is free")
	for kind, want := range map[int32]string{cutOff: "failed (see above)", corrupted: "wrong checksum"} {
		damage.Store(kind)
		s.fails(fetch, want)
		s.succeeds(binIsEmpty)
	}
	damage.Store(intact)
	s.succeeds(fetch+"; for p in bin/kubernetes/*; do $p; done", "kube-apiserver runs", "kube-controller-manager runs", "kubectl runs")
}

func TestWithoutMicromambaKubernetesIsDownloadedOrElseBuilt(t *testing.T) {
	const assets = "env PATH=$PWD/stubs:$PWD/path hack/build.sh"
	s, damage := withKubernetesMirror(t)
	// Go's part is not in question here.
	s.stub("go", `case $* in *.Dir*) echo "$MODULE";; *.Version*) echo v1;; esac`)
	s.write("hack/go-build.sh", "#!/bin/sh\necho \"compiled $1\"; touch \"$2\"\n")
	s.env = append(s.env, "MODULE="+s.dir+"/module", "KUBEBUILDER_ASSETS=")
	s.succeeds(`mkdir -p path hack/{etcd,kube,certmanager} module/{deploy/crds,config/crd/standard}
		touch module/deploy/crds/{,acme.}cert-manager.io_a.yaml module/config/crd/multicluster.x-k8s.io_a.yaml
		touch module/config/crd/standard/a_{http,grpc}routes.yaml
		ln -s /usr/bin/* path; rm -f path/micromamba path/kubectl`)

	damage.Store(corrupted)
	s.succeeds(assets, "wrong checksum", "compiled kube-apiserver", "compiled kubectl")
	damage.Store(intact)
	const runs = "; bin/kube-apiserver; bin/kube-controller-manager; bin/kubectl"
	s.succeeds("rm -r bin; "+assets+runs, "kube-apiserver runs", "kube-controller-manager runs", "kubectl runs")
	damage.Store(corrupted)
	s.succeeds(`test -z "$(` + assets + ` 2>&1)"` + runs) // a second run does nothing
	s.succeeds("rm -r bin; "+assets+runs, "kube-apiserver: taken from", "kube-apiserver runs")
	s.succeeds("rm -r kept; FROM_SOURCE=1 "+assets, "compiled kube-apiserver")
}
