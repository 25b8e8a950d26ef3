package servicebind_test

import (
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"github.com/causeway-mesh/causeway/cmd/internal/check"
	"github.com/causeway-mesh/causeway/cmd/internal/servicebind"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

// admin has the parts of Kubernetes' role admin in the namespace: no controller aggregates them here. Only a serial test may call it.
func (r *rig) admin() client.Client {
	controllertest.Apply(r, kube, "../../../config/rbac/aggregate.yaml")
	for _, role := range []string{"system:aggregate-to-admin", "system:aggregate-to-edit", "system:aggregate-to-view", "causeway-edit", "causeway-view"} {
		controllertest.Create(r, kube, &rbacv1.RoleBinding{
			ObjectMeta: r.meta(role), RoleRef: rbacv1.RoleRef{Kind: "ClusterRole", Name: role}, Subjects: []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: "team"}},
		})
	}
	config := rest.CopyConfig(server.Config)
	config.Impersonate.UserName = "team"
	c, err := client.New(config, client.Options{Scheme: controllertest.Scheme()})
	r.must(err)
	polltest.Await(r, "the roles", func() bool { return c.Get(r.Context(), r.key, &mcs.ServiceImport{}) == nil })
	return c
}

func TestANamespacesAdminUndoesABypassWhereverItIsInterrupted(t *testing.T) {
	r := newSerialRig(t).boundAlways()
	admin, before, undo := r.admin(), r.service(), servicebind.UndoOptions{Scope: r.key}
	for writes, finished := 1, false; !finished; writes++ {
		r.gives(servicebind.Bypassed)(servicebind.Bypass(r.limited(), admin, servicebind.BypassOptions{Scope: r.key}))
		_, err := servicebind.UndoBypass(r.limited(), &interrupted{Client: admin, writes: writes}, undo)
		if finished = err == nil; !finished {
			r.gives(servicebind.Restored)(servicebind.UndoBypass(r.limited(), admin, undo))
		}
		if got := r.local(); got != gateway {
			t.Fatalf("interrupted after %d writes: callers reach %q", writes, got)
		}
		r.isAs(before)
	}
	r.replacePod()
	r.awaitCalls(gateway, newPod)
	r.checks(check.OK)
}

func TestANamespacesAdminMovesASelector(t *testing.T) {
	r := newSerialRig(t).unrestricted()
	controllertest.Create(t, kube, r.selecting("db", "old"))
	r.export()
	r.awaitLocal(oldPod)
	_, err := servicebind.Bind(r.limited(), r.admin(), r.key, always)
	r.must(err)
	r.awaitCalls(gateway, oldPod)
	r.checks(check.OK)
}

func TestWithoutAnOperatorANamespacesAdminIsWarnedAndUndoesNothing(t *testing.T) {
	r := newSerialRig(t).boundAlways()
	admin := r.admin()
	r.stop()
	r.gives(servicebind.Planned, "running operator")(servicebind.Bypass(r.limited(), admin, servicebind.BypassOptions{Scope: r.key, Preview: true}))
	ctx, c := r.givingUp(admin)
	r.gives(servicebind.Unfinished)(servicebind.Bypass(ctx, c, servicebind.BypassOptions{Scope: r.key}))
	r.awaitLocal(oldPod + " " + gateway)

	before := r.service()
	ctx, c = r.givingUp(admin)
	r.gives(servicebind.Unfinished, "keeps its own pods")(servicebind.UndoBypass(ctx, c, servicebind.UndoOptions{Scope: r.key}))
	r.isAs(before)
}
