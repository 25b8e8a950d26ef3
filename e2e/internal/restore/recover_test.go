package restore_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

func TestTheSurvivorsRecoverAndTakeTheFounderBack(t *testing.T) {
	all := newClusters(t, "us-east", "us-east", "us-west", "us-west", "eu-west", "eu-west")
	founder, host, other := all[0], all[1], all[2]
	founder.install("init", "--federation=prod")
	host.join(founder, "--cluster=us-west")
	other.join(founder, "--cluster=eu-west")
	for _, c := range all {
		c.apply(shop, databases)
	}
	founder.exportDatabase("orders")
	host.exportDatabase("orders")
	host.exportDatabase("stock")
	founder.apply(residency, activeIn("orders", "us-east", 1), activeIn("stock", "us-west", 1))
	founder.awaitOpen("orders")
	founder.awaitOpen("stock")
	other.exportsTo(host, "before")
	heldUntil := other.watchResidency(1)
	host.refuses("nothing to recover", "recover", "--context=us-west", "--lost=us-east", "--yes")

	t.Log("The founder is lost.")
	founder.lose()
	for _, c := range all[1:] {
		c.awaitCondition(api.ConditionPolicyStoreReady, api.ReasonUnreachable, "")
		c.awaitSilence("us-east")
	}
	host.refuses("us-east does not answer", "recover", "--context=us-west", "--yes")
	host.refuses("eu-west still answers", "recover", "--context=us-west", "--lost=us-east,eu-west", "--yes")
	host.refuses("no member", "recover", "--context=us-west", "--lost=us-eats", "--yes")
	host.refuses("--yes if us-east is switched off", "recover", "--context=us-west", "--lost=us-east")
	story.Contains(t, host.ctl("recover", "--context=us-west", "--lost=us-east", "--dry-run"), "promote db/orders", "eu-west keeps its name")
	if host.has(namespace, builtinstore.ConfigMapRecovery, &corev1.ConfigMap{}) {
		t.Fatal("a refused recovery has left a record")
	}

	t.Log("The recovery is interrupted, goes on, and leaves a survivor out.")
	began := time.Now()
	host.running["cert-manager"](syscall.SIGKILL)
	host.refuses("run the same command again", "recover", "--context=us-west", "--lost=us-east", "--yes", "--timeout=4s")
	host.startCertManager()
	host.recoverHere("--lost=us-east")
	host.apply(activeIn("orders", "us-west", 2))
	host.awaitOpen("orders")
	t.Logf("the standby is open %s after the first command", time.Since(began).Round(time.Second))
	other.awaitCondition(api.ConditionPolicyStoreReady, api.ReasonRecovered, "causewayctl recover --context us-west eu-west")
	other.refuses("was recovered in us-west", "recover", "--context=eu-west", "--lost=us-east", "--yes")
	host.ctl("recover", "--context=us-west", "--lost=us-east", "eu-west", "--yes", "--timeout=90s")
	other.exportsTo(host, "recovered")

	t.Log("The founder comes back. Without its gateway it hears nobody, and takes a person's word. With it, it knows better.")
	founder.startStore()
	founder.startOperator()
	founder.awaitCondition(api.ConditionPolicyStoreReady, api.ReasonUnconfirmed, "--lost eu-west,us-west")
	founder.ctl("recover", "--context=us-east", "--lost=eu-west,us-west", "--yes", "--timeout=90s")
	founder.awaitCondition(api.ConditionPolicyStoreReady, api.ReasonConnected, "")
	founder.startGateway()
	founder.awaitCondition(api.ConditionPolicyStoreReady, api.ReasonRecovered, "causewayctl recover --context us-west us-east")

	t.Log("It is taken back, with its exports and as the author of its policies.")
	host.ctl("recover", "--context=us-west", "us-east", "--yes", "--timeout=90s")
	if founder.has(namespace, builtinstore.Name, &appsv1.StatefulSet{}) || founder.federation().Annotations[api.AnnotationAllowUninstall] != "" {
		t.Error("the founder still has the old store, or has lost its guard")
	}
	founder.running["store"](syscall.SIGKILL)
	founder.exportsTo(other, "returned")
	founder.awaitOpen("stock")
	founder.setPriority(&api.RoutingPolicy{Namespace: "shop", Name: "only-us-east"}, "Low")
	heldUntil(2)
	story.Contains(t, host.ctl("recover", "--context=us-west", "us-east", "eu-west", "--yes"), "Nothing is left to do")
}

func TestTwoClustersRecoverFromALostVolumeAndALostSecret(t *testing.T) {
	all := newClusters(t, "us-east", "us-east", "us-west", "us-west")
	founder, member := all[0], all[1]
	founder.install("init", "--federation=prod")
	member.join(founder, "--cluster=us-west")
	for _, c := range all {
		c.apply(shop, databases)
	}
	founder.exportDatabase("orders")
	founder.apply(residency, activeIn("orders", "us-east", 1))
	founder.awaitOpen("orders")
	founder.exportsTo(member, "before")
	heldUntil := member.watchResidency(1)

	founder.running["store"](syscall.SIGKILL)
	founder.must(os.RemoveAll(founder.path("store")))
	for _, c := range all {
		c.awaitCondition(api.ConditionPolicyStoreReady, api.ReasonUnreachable, "")
	}
	// A cluster's garbage collector deletes these with their Certificates.
	founder.must(founder.kube.DeleteAllOf(t.Context(), &certmanager.CertificateRequest{}, client.InNamespace(namespace)))
	founder.recoverHere("us-west")
	founder.awaitOpen("orders")
	founder.setPriority(&api.RoutingPolicy{Namespace: "shop", Name: "only-us-east"}, "Low")
	heldUntil(2)

	member.running["operator"](syscall.SIGTERM)
	member.must(member.kube.Delete(t.Context(), &corev1.Secret{Namespace: namespace, Name: builtinstore.SecretClient}))
	member.startOperator()
	member.awaitCondition(api.ConditionPolicyStoreReady, api.ReasonSecretNotFound, "")
	founder.ctl("recover", "--context=us-east", "us-west", "--yes", "--timeout=90s")
	member.exportsTo(founder, "after")
}

func activeIn(service, cluster string, promotion int) string {
	return fmt.Sprintf(`{apiVersion: federation.causeway.dev/v1alpha1, kind: RoutingPolicy, metadata: {namespace: db, name: %s},
  spec: {targetRefs: [{name: %[1]s}], active: {cluster: %s, promotion: %d, lease: 5s, skipDial: true}}}`, service, cluster, promotion)
}

func (c *cluster) exportDatabase(name string) {
	c.Helper()
	for _, object := range []string{database, databaseEndpoints, databaseExport} {
		c.apply(strings.ReplaceAll(object, "orders", name))
	}
}

func (c *cluster) awaitOpen(policy string) {
	c.Helper()
	polltest.Eventually(c, time.Minute, func() string {
		var p api.RoutingPolicy
		c.must(c.kube.Get(c.Context(), client.ObjectKey{Namespace: "db", Name: policy}, &p))
		if p.Status.Active == nil || p.Status.Active.Phase != api.ActiveOpen {
			return fmt.Sprintf("%s: want %s to be open, got %+v with %v", c.context, policy, p.Status.Active, p.Status.Conditions)
		}
		return ""
	})
}

func (c *cluster) awaitSilence(member federation.ClusterName) {
	c.Helper()
	c.await("the silence of "+string(member), func() bool {
		status, err := builtinstore.ReadStatus(c.Context(), c.kube, namespace)
		return err == nil && slices.Contains(status.Silent, member)
	})
}

// recoverHere runs the command with this cluster as the host, and starts the store's pod once the chart has it.
func (c *cluster) recoverHere(args ...string) {
	c.Helper()
	out, err := c.try(func(line string) {
		if strings.Contains(line, "installed the new store") {
			c.startStore()
		}
	}, append([]string{"recover", "--context=" + c.context, "--yes", "--timeout=90s"}, args...)...)
	c.must(err)
	story.Contains(c.T, out, "The policy store in "+c.context+" has these clusters now")
}

// startStore runs the member that the chart has.
func (c *cluster) startStore() {
	c.Helper()
	var member appsv1.StatefulSet
	c.has(namespace, builtinstore.Name, &member)
	c.startMember(member.Spec.Template.Spec.Containers[0])
}
