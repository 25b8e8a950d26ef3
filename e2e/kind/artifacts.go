package kind

import (
	"context"
	"os"
	"path/filepath"
)

// Collect keeps what explains a failed run: objects, events, logs and tables, a
// folder for each cluster under dir. It does what it can and reports nothing: the
// run has failed already.
func (l *Lab) Collect(ctx context.Context, dir string) {
	for _, cluster := range l.cfg.Clusters {
		to := filepath.Join(dir, cluster)
		if os.MkdirAll(to, 0o755) != nil {
			return
		}
		keep := func(name string, args ...string) {
			text, err := l.Kubectl(ctx, cluster, args...)
			if err != nil {
				text += "\n" + err.Error()
			}
			_ = os.WriteFile(filepath.Join(to, name), []byte(text), 0o644)
		}
		keep("pods.txt", "get", "pods", "-A", "-o", "wide")
		keep("events.txt", "get", "events", "-A", "--sort-by=.lastTimestamp")
		keep("causeway.yaml", "get", "meshfederations,routingpolicies,effectivepolicies,serviceexports,serviceimports", "-A", "-o", "yaml")
		keep("workloads.yaml", "get", "all,endpointslices,configmaps", "-n", "causeway-system", "-o", "yaml")
		keep("shop.yaml", "get", "all,endpointslices", "-n", "shop", "-o", "yaml")
		keep("services.yaml", "get", "services,endpointslices", "-A", "-o", "yaml")
		keep("coredns.yaml", "get", "configmap", "coredns", "-n", "kube-system", "-o", "yaml")
		keep("dns.log", "logs", "-n", "causeway-system", "-l", "app.kubernetes.io/name=causeway-dns", "--prefix", "--tail=-1")
		for _, app := range []string{"kube-dns", "kube-proxy"} {
			keep(app+".log", "logs", "-n", "kube-system", "-l", "k8s-app="+app, "--prefix", "--timestamps", "--tail=-1")
		}
		keep("certificates.yaml", "get", "certificates,certificaterequests,issuers", "-A", "-o", "yaml")
		keep("operator.log", "logs", "-n", "causeway-system", "-l", "app.kubernetes.io/name=causeway-operator", "--prefix", "--tail=-1")
		keep("store.log", "logs", "-n", "causeway-system", "-l", "app.kubernetes.io/name=causeway-store", "--prefix", "--tail=-1")
		keep("gateway.log", "logs", "-n", "causeway-system", "-l", "app.kubernetes.io/name=causeway-gateway", "--prefix", "--tail=-1")
		bundle := filepath.Join(to, "support-bundle.tar.gz") // it has the gateways' tables, which need a port-forward
		_ = os.Remove(bundle)
		_, _ = l.Ctl(ctx, cluster, "", "support-bundle", bundle, "--log-lines", "0", "--timeout", "20s")
		for _, name := range []string{"cert-manager"} {
			keep(name+".log", "logs", "-n", name, "deployment/"+name, "--tail=500")
		}
	}
	text, _ := run(ctx, nil, "docker", "logs", StoreContainer)
	_ = os.WriteFile(filepath.Join(dir, "policy-store.log"), []byte(text), 0o644)
}

// StoreContainer is the policy store's, as docs/guide/helm.md names it.
const StoreContainer = "causeway-store"
