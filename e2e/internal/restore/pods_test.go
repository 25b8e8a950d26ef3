package restore_test

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/internal/testport"
)

// start runs a program until stop, or the end of the test. A failed test shows the end of its log.
func (c *cluster) start(name, program string, env []string, args ...string) {
	c.Helper()
	output, err := os.CreateTemp(c.dir, name+"-*.log")
	c.must(err)
	cmd := c.command(context.Background(), program, args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append([]string{"HOME=" + c.dir}, env...), output, output
	c.must(cmd.Start())
	var once sync.Once
	stop := func(signal os.Signal) {
		once.Do(func() { _, _, _ = cmd.Process.Signal(signal), cmd.Wait(), output.Close() })
	}
	c.running[name] = stop
	c.Cleanup(func() {
		stop(syscall.SIGKILL)
		if text, _ := os.ReadFile(output.Name()); c.Failed() {
			c.Logf("the end of the log of %s in %s:\n%s", name, c.context, text[max(0, len(text)-8000):])
		}
	})
}

// lose kills all processes of the cluster, so that it withdraws nothing.
func (c *cluster) lose() {
	for _, stop := range c.running {
		stop(syscall.SIGKILL)
	}
}

// startPods runs the chart's workloads, and reports them as ready.
func (c *cluster) startPods() {
	c.Helper()
	c.startCertManager()
	var member appsv1.StatefulSet
	hosts := c.has(namespace, builtinstore.Name, &member)
	if hosts {
		c.localizeStore()
	}
	c.startOperator()
	if hosts {
		c.startMember(member.Spec.Template.Spec.Containers[0])
	}
	c.startGateway()
	var deployments appsv1.DeploymentList
	var sets appsv1.StatefulSetList
	c.must(c.kube.List(c.Context(), &deployments))
	c.must(c.kube.List(c.Context(), &sets))
	for _, d := range deployments.Items {
		n := *d.Spec.Replicas
		d.Status = appsv1.DeploymentStatus{ObservedGeneration: d.Generation, Replicas: n, UpdatedReplicas: n, ReadyReplicas: n}
		c.must(c.kube.Status().Update(c.Context(), &d))
	}
	for _, s := range sets.Items {
		n := *s.Spec.Replicas
		s.Status = appsv1.StatefulSetStatus{ObservedGeneration: s.Generation, Replicas: n, UpdatedReplicas: n, ReadyReplicas: n}
		c.must(c.kube.Status().Update(c.Context(), &s))
	}
}

func (c *cluster) startCertManager() {
	c.Helper()
	c.start("cert-manager", "cert-manager-controller", nil, "--kubeconfig="+c.path("admin.kubeconfig"), "--namespace="+namespace)
}

// mount waits for a Secret, and returns a directory with its files.
func (c *cluster) mount(name string) string {
	c.Helper()
	var secret corev1.Secret
	c.await("Secret "+name, func() bool { return c.has(namespace, name, &secret) && len(secret.Data[corev1.TLSCertKey]) > 0 })
	c.must(os.MkdirAll(c.path(name), 0o700))
	for file, data := range secret.Data {
		c.must(os.WriteFile(filepath.Join(c.path(name), file), data, 0o600))
	}
	return c.path(name)
}

// localizeStore puts loopback in the place of the store's Service, in the objects that name it. It returns the member's variables.
func (c *cluster) localizeStore() map[string]string {
	const service = builtinstore.Name + "." + namespace + ".svc"
	local := strings.NewReplacer(service+":2379", c.store, service+":2380", c.storePeers)
	var config corev1.ConfigMap
	c.has(namespace, builtinstore.Name, &config)
	for key, value := range config.Data {
		config.Data[key] = local.Replace(value)
	}
	c.must(c.kube.Update(c.Context(), &config))
	c.edit(func(f *api.MeshFederation) {
		for i, e := range f.Spec.PolicyStore.Endpoints {
			f.Spec.PolicyStore.Endpoints[i] = api.StoreEndpoint(local.Replace(string(e)))
		}
	})
	return config.Data
}

// startMember runs the founder's member with the pod's arguments.
func (c *cluster) startMember(pod corev1.Container) {
	c.Helper()
	replacements := []string{"0.0.0.0:2379", c.store, "0.0.0.0:2380", c.storePeers, "=/data", "=" + c.dir, "=/certs", "=" + c.mount(builtinstore.SecretServer)}
	for key, value := range c.localizeStore() {
		replacements = append(replacements, "$("+key+")", value)
	}
	args := slices.Clone(pod.Args)
	for i := range args {
		args[i] = strings.NewReplacer(replacements...).Replace(args[i])
	}
	c.start("store", "causeway-operator", []string{"CAUSEWAY_STORE_FEDERATION=" + c.federation().Spec.Federation}, args...)
}

func (c *cluster) startOperator() {
	c.Helper()
	gossip := testport.Reserve(c)
	host, _, _ := net.SplitHostPort(gossip)
	c.start("operator", "causeway-operator", nil, "--kubeconfig="+c.path("operator.kubeconfig"), "--replica=causeway-operator-0", "--pod-ip="+host,
		"--feed-address="+c.feed, "--gossip-address="+gossip, "--admin-address="+testport.Reserve(c), "--console-address=")
}

// startGateway runs the gateway at c.gateway, which it reports to the operator as a pod does its IP.
func (c *cluster) startGateway() {
	c.Helper()
	env := []string{"CAUSEWAY_STORE_ADDRESS=" + c.store, "CAUSEWAY_STORE_PEER_ADDRESS=" + c.storePeers}
	c.start("gateway", "causeway-gateway", env, "--instance=causeway-gateway-0", "--identity-dir="+c.mount(api.CertificateGateway), "--state-dir="+c.path("none"),
		"--listen="+c.gateway, "--advertise="+c.gateway, "--local-address="+c.podIP, "--operators="+c.feed, "--admin-address="+testport.Reserve(c))
}

func (c *cluster) federation() *api.MeshFederation {
	c.Helper()
	var list api.MeshFederationList
	c.must(c.kube.List(c.Context(), &list))
	if len(list.Items) != 1 {
		c.Fatalf("%s has %d MeshFederations, want one", c.context, len(list.Items))
	}
	return &list.Items[0]
}
