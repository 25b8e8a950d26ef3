package restore_test

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers"
	"github.com/causeway-mesh/causeway/internal/testport"
)

const (
	shop      = `{apiVersion: v1, kind: Namespace, metadata: {name: shop}}`
	residency = `{apiVersion: federation.causeway.dev/v1alpha1, kind: RoutingPolicy, metadata: {namespace: shop, name: only-us-east},
  spec: {targetSelector: {}, residency: {allowedRegions: [us-east]}}}`
	drain = `{apiVersion: federation.causeway.dev/v1alpha1, kind: Drain, metadata: {name: eu-west}, spec: {cluster: eu-west, for: 1h, by: admin, force: true}}`
)

func TestASoleFounderIsRestoredAtNewAddresses(t *testing.T) {
	all := newClusters(t, "us-east", "us-east", "eu-west", "eu-west", "spare", "us-east")
	founder, member, spare := all[0], all[1], all[2]
	founder.install("init", "--federation=prod")
	founder.awaitCondition(api.ConditionSafeToRebuild, api.ReasonReferenced, "")
	member.join(founder, "--cluster=eu-west")
	founder.apply(shop, residency)
	member.apply(shop)
	policy := &api.RoutingPolicy{}
	founder.has("shop", "only-us-east", policy)
	founder.setPriority(policy, "High")
	member.exportsTo(founder, "before")
	heldUntil := member.watchResidency(policy.Generation)
	member.apply(databases, database, databaseEndpoints, databaseExport)
	founder.apply(databases, fence)
	founder.awaitFence(1, api.ActiveOpen, api.ReasonAccepted)
	founder.setActive("us-east", 2) // it has no export
	founder.awaitFence(1, api.ActiveOpen, api.ReasonNotPromoted)
	founder.apply(drain)

	file := founder.path("prod.backup")
	member.refuses("only the founder", "backup", file)
	founder.ctl("backup", file)
	spare.refusesBadRestores(file)
	founder.refuses("needs a cluster without Causeway", "init", "--restore", file)

	t.Log("The founder has two more leaders after the backup, and is lost.")
	for range 2 {
		last := founder.epoch()
		founder.running["operator"](syscall.SIGTERM)
		founder.startOperator()
		founder.await("a new leader", func() bool { return founder.epoch() > last })
	}
	founder.exportsTo(member, "after-the-backup")
	lastEpoch := founder.epoch()
	founder.lose()

	t.Log("The restore is interrupted, and goes on.")
	spare.refuses("Run the same command again", "init", "--restore", file, "--timeout=5s")
	if out := spare.install("init", "--restore", file); !strings.Contains(out, "Cluster us-east of federation prod is restored") || !strings.Contains(out, "promote db/orders") {
		t.Errorf("init --restore printed %q", out)
	}
	member.exportsTo(spare, "restored")
	spare.exportsTo(member, "from-the-founder")
	spare.await("the earlier export", func() bool { return spare.has("shop", "before", &mcs.ServiceImport{}) })
	spare.await("an epoch after the lost cluster's", func() bool { return spare.epoch() > lastEpoch })
	spare.hasPolicyAndDrain(policy)

	t.Log("The fence is paused as it was in force, and only a number above the restore's opens it.")
	spare.awaitFence(1001, api.ActivePaused, api.ReasonAccepted)
	spare.setActive("eu-west", 2)
	spare.awaitFence(1001, api.ActivePaused, api.ReasonStalePromotion)
	spare.setActive("eu-west", 1002)
	spare.awaitFence(1002, api.ActiveOpen, api.ReasonAccepted)

	t.Log("The member also follows a gateway that moves while its cluster lives.")
	spare.running["gateway"](syscall.SIGKILL)
	spare.gateway = testport.Reserve(t)
	spare.startGateway()
	member.exportsTo(spare, "moved")

	t.Log("The restored founder changes its policy, whose residency rule has held all the time.")
	spare.setPriority(policy, "Low")
	heldUntil(policy.Generation)
}

// refusesBadRestores tries them while the original lives.
func (c *cluster) refusesBadRestores(file string) {
	c.Helper()
	whole, err := os.ReadFile(file)
	c.must(err)
	c.must(os.WriteFile(c.path("truncated"), whole[:len(whole)-1], 0o600))
	c.must(os.WriteFile(c.path("wrong"), []byte("another passphrase\n"), 0o600))
	c.refuses("the passphrase does not open", "init", "--restore", file, "--passphrase-file", c.path("wrong"))
	c.refuses("is truncated or damaged", "init", "--restore", c.path("truncated"))
	c.refuses("the backup is of federation prod, not of staging", "init", "--restore", file, "--federation=staging")
	c.refuses("the original us-east still runs", "init", "--restore", file)
	if c.has("", namespace, &corev1.Namespace{}) || c.has("", "shop", &corev1.Namespace{}) {
		c.Error("a refused restore has created a namespace")
	}
}

func (c *cluster) setPriority(policy *api.RoutingPolicy, priority string) {
	c.Helper()
	c.must(c.kube.Patch(c.Context(), policy, client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"spec":{"priority":%q}}`, priority))))
}

func (c *cluster) hasPolicyAndDrain(want *api.RoutingPolicy) {
	c.Helper()
	var got api.RoutingPolicy
	c.await("the published policy", func() bool {
		return c.has(want.Namespace, want.Name, &got) && meta.IsStatusConditionTrue(got.Status.Conditions, api.ConditionPublished)
	})
	if diff := cmp.Diff(want.Spec, got.Spec); diff != "" || got.Generation != want.Generation {
		c.Errorf("the policy has generation %d, want %d; its spec differs by %q", got.Generation, want.Generation, diff)
	}
	var drains api.DrainList
	c.await("the active drain", func() bool {
		c.must(c.kube.List(c.Context(), &drains))
		return len(drains.Items) == 1 && meta.IsStatusConditionTrue(drains.Items[0].Status.Conditions, api.ConditionActive)
	})
	if left := drains.Items[0].Spec.For.Duration; left >= time.Hour || left < 45*time.Minute {
		c.Errorf("the drain lasts %s, want the rest of its hour", left)
	}
}

// exportsTo exports a new service, and waits until another cluster has read that from the policy store.
func (c *cluster) exportsTo(reader *cluster, name string) {
	c.Helper()
	began := time.Now()
	c.apply(
		fmt.Sprintf(`{apiVersion: v1, kind: Service, metadata: {namespace: shop, name: %s}, spec: {ports: [{port: 80}]}}`, name),
		fmt.Sprintf(`{apiVersion: multicluster.x-k8s.io/v1beta1, kind: ServiceExport, metadata: {namespace: shop, name: %s}}`, name),
	)
	reader.await("the import of "+name, func() bool { return reader.has("shop", name, &mcs.ServiceImport{}) })
	c.Logf("%s has imported %s after %s", reader.context, name, time.Since(began).Round(time.Millisecond))
}

// watchResidency waits until a generation of the residency rule holds here. heldUntil waits for a later
// generation, and fails if the rule has not held at any moment between the two.
func (c *cluster) watchResidency(generation int64) (heldUntil func(generation int64)) {
	c.Helper()
	holds := func(p *api.EffectivePolicy) bool {
		return p.Spec.Generation >= generation && strings.Contains(p.Spec.Rules, "us-east")
	}
	var list api.EffectivePolicyList
	c.await("the residency rule", func() bool {
		c.must(c.kube.List(c.Context(), &list, client.InNamespace("shop")))
		return len(list.Items) == 1 && holds(&list.Items[0])
	})
	kube, err := client.NewWithWatch(c.server.Config, client.Options{Scheme: controllers.Scheme()})
	c.must(err)
	changes, err := kube.Watch(c.Context(), &list, client.InNamespace("shop"))
	c.must(err)
	c.Cleanup(changes.Stop)
	return func(last int64) {
		c.Helper()
		defer time.AfterFunc(time.Minute, changes.Stop).Stop()
		for change := range changes.ResultChan() {
			p, ok := change.Object.(*api.EffectivePolicy)
			if !ok || change.Type == watch.Deleted || !holds(p) {
				c.Fatalf("the residency rule has not held in %s: %s %+v", c.context, change.Type, change.Object)
			}
			if p.Spec.Generation == last {
				return
			}
		}
		c.Fatalf("generation %d of the policy has not reached %s", last, c.context)
	}
}

// epoch is that of the cluster's latest leader.
func (c *cluster) epoch() uint64 {
	c.Helper()
	var lease coordinationv1.Lease
	c.has(namespace, controllers.LeaseName, &lease)
	epoch, _ := strconv.ParseUint(lease.Annotations[api.GroupName+"/epoch"], 10, 64)
	return epoch
}
