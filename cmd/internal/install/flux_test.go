package install_test

import (
	"context"
	"maps"
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/release/common"
	helm "helm.sh/helm/v4/pkg/release/v1"
	"helm.sh/helm/v4/pkg/storage"
	"helm.sh/helm/v4/pkg/storage/driver"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/install"
	"github.com/causeway-mesh/causeway/cmd/internal/release"
)

func revisionsIn(namespace string) *storage.Storage {
	return storage.Init(driver.NewSecrets(kubernetes.NewForConfigOrDie(server.Config).CoreV1().Secrets(namespace)))
}

// flux leaves the traces of Flux's helm-controller, which does not run here: labels on the operators'
// Deployment, and revisions in the HelmRelease's namespace, under Flux's default name.
type flux struct {
	*cluster
	last *helm.Release
}

func (c *cluster) handToFlux() *flux {
	c.Helper()
	stored, err := revisionsIn(release.Namespace).Last(release.Name)
	c.must(err)
	last := stored.(*helm.Release)
	last.Name = "causeway-system-mesh"
	f := &flux{c, last}
	f.commit("")
	f.label(`"default"`, `"mesh"`, last.Name)
	c.Cleanup(func() {
		f.disown()
		c.must(c.kube.DeleteAllOf(context.WithoutCancel(c.Context()), &corev1.Secret{}, client.InNamespace("default"), client.MatchingLabels{"owner": "helm"}))
	})
	return f
}

func (f *flux) label(namespace, name, helmName string) {
	f.Helper()
	patch := `{"metadata": {"labels": {"helm.toolkit.fluxcd.io/namespace": ` + namespace + `, "helm.toolkit.fluxcd.io/name": ` + name + `},
		"annotations": {"meta.helm.sh/release-name": "` + helmName + `"}}}`
	_, err := kubernetes.NewForConfigOrDie(server.Config).AppsV1().Deployments(release.Namespace).
		Patch(context.WithoutCancel(f.Context()), "causeway-operator", types.MergePatchType, []byte(patch), metav1.PatchOptions{})
	f.must(client.IgnoreNotFound(err))
}

func (f *flux) disown() { f.label("null", "null", release.Name) }

// commit adds a revision with the values that a refusal has printed. It stays pending, as while Flux waits for pods.
func (f *flux) commit(refusal string) {
	f.Helper()
	var printed struct {
		Spec struct{ Values release.Values }
	}
	_, text, _ := strings.Cut(refusal, "\n\n")
	text, _, _ = strings.Cut(text, "\n\n")
	f.must(yaml.Unmarshal([]byte(text), &printed))
	f.last.Config = release.Values(f.last.Config).With(printed.Spec.Values)
	f.last.Version++
	f.last.SetStatus(common.StatusPendingUpgrade, "")
	f.must(revisionsIn("default").Create(f.last))
}

// secrets are the versions of all Secrets, Helm's revisions among them.
func (c *cluster) secrets() map[string]string {
	c.Helper()
	var list corev1.SecretList
	c.must(c.kube.List(c.Context(), &list))
	versions := map[string]string{}
	for _, s := range list.Items {
		versions[s.Namespace+"/"+s.Name] = s.ResourceVersion
	}
	return versions
}

// One installation serves both parts, because making and removing it takes most of the time.
func TestInitOnOpenShiftAndThenFlux(t *testing.T) {
	c := usable(t)
	c.initOnOpenShift("v1.2.0", c.initWith(func(o *install.InitOptions) { o.ChartOptions = set("tracing.env.OTEL_SERVICE_NAME=from-a-secret") }))

	t.Log("A release that Flux owns is changed only through its HelmRelease.")
	f := c.handToFlux()
	upgrade := func(version string, settings ...string) error {
		return c.apply(version, func(run *install.Cluster) (*install.Plan, error) {
			return install.PlanUpgrade(t.Context(), run, install.UpgradeOptions{ChartOptions: set(settings...), Force: true})
		})
	}
	before, direct := c.secrets(), release.New(server.Config, "v1.2.0")
	refused := upgrade("v1.2.0", "operator.replicas=3", "gateway.replicas=2")
	c.wantError(refused, "nothing was changed", "HelmRelease default/mesh", "\n\nspec:\n  values:\n    operator:\n      replicas: 3\n\n")
	c.wantError(upgrade("v1.3.0"), "HelmRelease default/mesh", "chart of version 1.3.0")
	c.wantError(c.apply("v1.2.0", c.initWith(func(o *install.InitOptions) { o.Expose = "NodePort" })), "nothing was changed", "type: NodePort")
	c.wantError(install.Leave(t.Context(), c.as("v1.2.0"), install.LeaveOptions{Force: true}), "nothing was changed", "HelmRelease default/mesh", "Remove it from Git")
	c.wantError(direct.Change(t.Context(), release.Values{"logLevel": "debug"}), "logLevel: debug")
	c.wantError(direct.Uninstall(t.Context()), "Remove it from Git")
	if err := upgrade("v1.2.0", "tracing.env.OTEL_EXPORTER_OTLP_HEADERS=key=secret"); err == nil || strings.Contains(err.Error(), "=secret") {
		t.Errorf("want a refusal without the header, got: %v", err)
	}
	if c.federation(); !maps.Equal(before, c.secrets()) || t.Failed() {
		t.Fatalf("the Secrets were %v, and are %v", before, c.secrets())
	}

	f.commit(refused.Error())
	before, c.said = c.secrets(), nil
	c.must(upgrade("v1.2.0", "operator.replicas=3", "gateway.replicas=2"))
	if !maps.Equal(before, c.secrets()) || !strings.HasPrefix(c.said[0], "Flux has applied") {
		t.Errorf("the second run has written the release or the CRDs: %q", c.said)
	}

	f.label(`"kube-public"`, `"mesh"`, f.last.Name)
	c.wantError(upgrade("v1.2.0"), "HelmRelease kube-public/mesh", "neither in its namespace nor in causeway-system")
}

func TestJoinGoesOnWhenFluxHasTheNewToken(t *testing.T) {
	c := usable(t)
	first, second := invitation(t), invitation(t)
	c.wantError(c.applyUntil("waiting for", c.joinWith(first, nil)), "timed out")
	f, before := c.handToFlux(), c.secrets()
	refused := c.apply("dev", c.joinWith(second, nil))
	c.wantError(refused, "nothing was changed", "    join:\n      tokenSecretName: causeway-join-"+second.ID+"\n\n")
	if !maps.Equal(before, c.secrets()) || t.Failed() {
		t.Fatalf("the Secrets were %v, and are %v", before, c.secrets())
	}
	f.commit(refused.Error())
	c.reports(report{joined: api.ReasonTokenUsed})
	c.wantError(c.apply("dev", c.joinWith(second, nil)), "the token was refused", "kept, because Flux owns it")
	if c.secrets()[release.Namespace+"/causeway-join-"+second.ID] == "" {
		t.Error("the token was not stored")
	}
}
