package install_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/causeway-mesh/causeway/cmd/internal/install"
	"github.com/causeway-mesh/causeway/cmd/internal/release"
)

func (c *cluster) planInit(chart install.ChartOptions) (*install.Plan, error) {
	c.said = nil
	return c.initWith(func(o *install.InitOptions) { o.ChartOptions = chart })(c.as("dev"))
}

func cloud(file string) install.ChartOptions {
	return install.ChartOptions{Overrides: release.Overrides{Files: []string{"../../../config/clouds/" + file}}}
}

func TestInitRefusesBesideAnotherMCSImplementation(t *testing.T) {
	c := usable(t)
	c.create(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "gke-mcs"}})
	c.create(&appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "gke-mcs", Name: "gke-mcs-importer"}, Spec: c.deployment("kube-system", "coredns").Spec})
	cilium := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "cilium-config"}, Data: map[string]string{"clustermesh-enable-mcs-api": "false"}}
	c.create(cilium)
	_, err := c.planInit(set())
	c.wantError(err, "nothing was changed", "GKE's own multi-cluster Services", "dns.enabled=false")
	_, err = c.planInit(set("dns.enabled=false"))
	c.must(err)

	cilium.Data["clustermesh-enable-mcs-api"] = "true"
	c.must(c.kube.Update(t.Context(), cilium))
	_, err = c.planInit(set("dns.enabled=false"))
	c.wantError(err, "Cilium's own MCS controller", "kube-system/cilium-config")
}

func TestInitNamesTheValuesForK3s(t *testing.T) {
	c := usable(t)
	warns := func(chart install.ChartOptions) bool {
		_, err := c.planInit(chart)
		c.must(err)
		return strings.Contains(strings.Join(c.said, "\n"), "config/clouds/k3s.yaml")
	}
	if warns(set()) {
		t.Error("it warns in another cluster")
	}
	c.create(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "b", Labels: map[string]string{corev1.LabelInstanceTypeStable: "k3s"}}})
	if !warns(set()) || warns(cloud("k3s.yaml")) {
		t.Error("want a warning without k3s.yaml, and none with it")
	}
}

func TestTheWaitFollowsTheValues(t *testing.T) {
	c := usable(t)
	plan, err := c.planInit(cloud("eks.yaml"))
	c.must(err)
	if plan.Takes != 12*time.Minute {
		t.Errorf("an installation may take %s", plan.Takes)
	}
	c.reports(report{ready: true})
	c.must(c.as("dev").Apply(t.Context(), plan))
	for setting, want := range map[string]time.Duration{
		"logLevel=debug": 4*time.Minute + 2*665*time.Second, "gateway.replicas=4": 4*time.Minute + 4*665*time.Second,
		"gateway.replicas=1": 4*time.Minute + 2*665*time.Second, "gateway.peerWaitSeconds=0": 4*time.Minute + 2*65*time.Second,
	} {
		plan, err := install.PlanUpgrade(t.Context(), c.as("dev"), install.UpgradeOptions{ChartOptions: set(setting)})
		c.must(err)
		if plan.Takes != want {
			t.Errorf("%s: an upgrade may take %s, want %s", setting, plan.Takes, want)
		}
	}
}

// No API server of that version is at hand, so a proxy changes the version of this one.
func TestInitRefusesKubernetesWithoutAdmissionPolicies(t *testing.T) {
	c := usable(t)
	config := rest.CopyConfig(server.Config)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return roundTripper(func(request *http.Request) (*http.Response, error) {
			response, err := next.RoundTrip(request)
			if err == nil && request.URL.Path == "/version" {
				_ = response.Body.Close()
				response.Body = io.NopCloser(strings.NewReader(`{"major": "1", "minor": "29", "gitVersion": "v1.29.15"}`))
			}
			return response, err
		})
	})
	run, err := install.New(config, "dev", t.Logf)
	c.must(err)
	_, err = c.initWith(nil)(run)
	c.wantError(err, "nothing was changed", ">=1.30.0", "v1.29.15")
	c.wantNothingLeft()
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(request *http.Request) (*http.Response, error) { return f(request) }
