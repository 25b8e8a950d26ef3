package install_test

import (
	"strings"
	"testing"
	"time"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	"github.com/google/go-cmp/cmp"
	"helm.sh/helm/v4/pkg/action"
	"helm.sh/helm/v4/pkg/kube"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/install"
	"github.com/causeway-mesh/causeway/cmd/internal/release"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
)

// helm is the configuration with which the helm command would run.
func (c *cluster) helm() *action.Configuration {
	c.Helper()
	flags := genericclioptions.NewConfigFlags(true)
	flags.Namespace = new(api.SystemNamespace)
	flags.APIServer, flags.CacheDir = &server.Config.Host, new(c.TempDir())
	flags.WrapConfigFn = func(*rest.Config) *rest.Config { return rest.CopyConfig(server.Config) }
	cfg := action.NewConfiguration()
	c.must(cfg.Init(flags, api.SystemNamespace, "secret"))
	return cfg
}

// helmUninstall is `helm uninstall`. Its hook fails, because no Job runs here.
func (c *cluster) helmUninstall(hooks bool) error {
	c.Helper()
	uninstall := action.NewUninstall(c.helm())
	uninstall.DisableHooks, uninstall.Timeout, uninstall.DeletionPropagation = !hooks, time.Second, "background"
	uninstall.WaitStrategy = kube.HookOnlyStrategy
	_, err := uninstall.Run(release.Name)
	return err
}

// authorities are the UIDs of the CAs' Certificates, which own their keys under enableCertificateOwnerRef.
func (c *cluster) authorities() map[string]types.UID {
	c.Helper()
	var list certmanager.CertificateList
	c.must(c.kube.List(c.Context(), &list, client.InNamespace(api.SystemNamespace)))
	out := map[string]types.UID{}
	for _, certificate := range list.Items {
		if certificate.Spec.IsCA {
			out[certificate.Name] = certificate.UID
		}
	}
	return out
}

func TestTheCAsOutliveHelmUninstallAndGoWithLeave(t *testing.T) {
	c := usable(t)
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: api.SystemNamespace}}
	c.must(c.kube.Create(t.Context(), ns))
	defer func() {
		controllertest.Delete(t, c.kube, ns)
		c.await("the namespace to go", func() bool { return !controllertest.Exists(t, c.kube, ns) })
	}()
	initialize := c.initWith(func(o *install.InitOptions) { o.DNS = install.DNSSkip })
	c.must(c.apply("dev", initialize))
	before := c.authorities()
	if len(before) != 2 {
		t.Fatalf("the CAs are %v", before)
	}

	t.Log("A release whose hook has refused can still be upgraded.")
	c.wantError(c.helmUninstall(true), "causeway-cleanup not ready")
	c.must(c.apply("dev", func(run *install.Cluster) (*install.Plan, error) {
		return install.PlanUpgrade(t.Context(), run, install.UpgradeOptions{})
	}))

	c.must(c.helmUninstall(false))
	c.must(c.apply("dev", initialize))
	if diff := cmp.Diff(before, c.authorities()); diff != "" {
		t.Errorf("the new installation has not adopted the CAs:\n%s", diff)
	}
	c.must(install.Leave(t.Context(), c.as("dev"), install.LeaveOptions{}))
	if left := c.authorities(); len(left) > 0 {
		t.Errorf("these are left in the user's namespace: %v", left)
	}
}

func TestLeaveDeletesWhatAPruneHasKept(t *testing.T) {
	c := usable(t)
	initialize := c.initWith(func(o *install.InitOptions) { o.DNS = install.DNSSkip })
	plan, err := initialize(c.as("dev"))
	c.must(err)
	manifests, err := plan.YAML()
	c.must(err)
	for manifest := range strings.SplitSeq(manifests, "\n---\n") {
		var o unstructured.Unstructured
		c.must(yaml.Unmarshal([]byte(manifest), &o.Object))
		if o.GetNamespace() == "" && o.GetAnnotations()["kustomize.toolkit.fluxcd.io/prune"] == "disabled" {
			c.create(&o)
		}
	}
	if len(c.left()) == 0 {
		t.Fatal("the chart keeps nothing from a prune")
	}
	c.must(install.Leave(t.Context(), c.as("dev"), install.LeaveOptions{}))
	c.wantNothingLeft()
	c.must(c.apply("dev", initialize))
}
