package clusterdns

import (
	"context"
	"os"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
)

var kube client.Client

func TestMain(m *testing.M) {
	os.Exit(controllertest.RunWith(m, &kube, controllertest.Causeway, controllertest.MCS))
}

const (
	// plain has the shape of kubeadm's Corefile.
	plain = `.:53 {
    errors
    health {
       lameduck 5s
    }
    kubernetes cluster.local in-addr.arpa ip6.arpa {
       pods insecure
    }
    forward . /etc/resolv.conf
    cache 30
    reload
}
`
	importsCustom = plain + "import custom/*.server\n"
)

// data is ConfigMaps of kube-system by name.
type data map[string]map[string]string

// cluster is one test's DNS in the shared API server: tests must not run in parallel.
type cluster struct {
	*testing.T
	namespace string // Causeway's
	address   string // of its Service
}

// newCluster has a DNS Deployment that mounts the given ConfigMaps, and our Service.
func newCluster(t *testing.T, configMaps data, mounts ...string) *cluster {
	t.Helper()
	c := &cluster{T: t, namespace: controllertest.Namespace(t, kube, "causeway")}
	t.Cleanup(func() {
		for _, kind := range []client.Object{&corev1.ConfigMap{}, &appsv1.Deployment{}} {
			if err := kube.DeleteAllOf(context.WithoutCancel(t.Context()), kind, client.InNamespace(metav1.NamespaceSystem)); err != nil {
				t.Error(err)
			}
		}
	})
	for name, content := range configMaps {
		controllertest.Create(t, kube, &corev1.ConfigMap{ObjectMeta: system(name), Data: content})
	}
	c.deploy("dns", 2, mounts...)
	c.newService()
	return c
}

func system(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: name}
}

func (c *cluster) deploy(name string, replicas int32, mounts ...string) {
	c.Helper()
	labels := map[string]string{"app": name}
	pod := corev1.PodSpec{Containers: []corev1.Container{{Name: "dns", Image: "dns"}}}
	for _, mount := range mounts {
		pod.Volumes = append(pod.Volumes, corev1.Volume{Name: mount, VolumeSource: corev1.VolumeSource{
			ConfigMap: &corev1.ConfigMapVolumeSource{LocalObjectReference: corev1.LocalObjectReference{Name: mount}},
		}})
	}
	controllertest.Create(c, kube, &appsv1.Deployment{ObjectMeta: system(name), Spec: appsv1.DeploymentSpec{
		Replicas: &replicas, Selector: &metav1.LabelSelector{MatchLabels: labels},
		Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: pod},
	}})
}

func (c *cluster) service() *corev1.Service {
	return &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Namespace: c.namespace, Name: ServiceName},
		Spec:       corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 53}}},
	}
}

// newService replaces our Service by one with another address, as a reinstall does.
func (c *cluster) newService() {
	c.Helper()
	for old := c.address; c.address == old; {
		service := c.service()
		controllertest.Delete(c, kube, service)
		controllertest.Create(c, kube, service)
		c.address = service.Spec.ClusterIP
	}
}

// run plans and applies, and returns the plan.
func (c *cluster) run(planner func(context.Context, client.Reader, string) (Plan, error)) Plan {
	c.Helper()
	plan, err := planner(c.Context(), kube, c.namespace)
	if err != nil {
		c.Fatal(err)
	}
	for _, change := range plan.Changes {
		if err := change.Apply(c.Context(), kube); err != nil {
			c.Fatal(err)
		}
	}
	return plan
}

func (c *cluster) data() data {
	c.Helper()
	out := data{}
	for _, name := range []string{coreDNSName, customName, kubeDNSName} {
		if cm := (&corev1.ConfigMap{ObjectMeta: system(name)}); controllertest.Exists(c, kube, cm) {
			out[name] = cm.Data
		}
	}
	return out
}

func (c *cluster) update(name string, change func(*corev1.ConfigMap)) {
	c.Helper()
	cm, err := configMap(c.Context(), kube, name)
	if err != nil {
		c.Fatal(err)
	}
	change(cm)
	if err := kube.Update(c.Context(), cm); err != nil {
		c.Fatal(err)
	}
}

// expect fails unless Check has a finding of that name, result and words.
func (c *cluster) expect(name string, ok bool, words string) {
	c.Helper()
	findings, err := Check(c.Context(), kube, c.namespace)
	if err != nil {
		c.Fatal(err)
	}
	for _, f := range findings {
		if f.Name == name && f.OK == ok && strings.Contains(f.Message, words) {
			return
		}
	}
	c.Errorf("want %s with OK=%t and %q, got %+v", name, ok, words, findings)
}
