package servicebind_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/check"
	"github.com/causeway-mesh/causeway/cmd/internal/servicebind"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

// stopOperator ends the operator of all tests, and is nil while none runs. A test that uses it must not be parallel.
var stopOperator func() error

func startOperator() error {
	if stopOperator != nil {
		return nil
	}
	mgr, err := operator()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() { ended <- mgr.Start(ctx) }()
	stopOperator = func() error { stopOperator = nil; cancel(); return <-ended }
	return nil
}

func (r *rig) stop() {
	r.Helper()
	r.must(stopOperator())
	r.Cleanup(func() { r.must(startOperator()) })
}

// unrestricted gives the import gateways and no rule.
func (r *rig) unrestricted() *rig {
	r.needs("")
	r.gateways(true)
	r.Cleanup(func() { // the API server has few cluster IPs
		r.must(kube.DeleteAllOf(context.Background(), &corev1.Service{}, client.InNamespace(r.key.Namespace)))
	})
	return r
}

// boundAlways has the Service db after `bind --always`.
func (r *rig) boundAlways() *rig {
	controllertest.Create(r, kube, r.selecting("db", "old"))
	r.unrestricted().export()
	r.bind(always)
	r.awaitCalls(gateway, oldPod)
	return r
}

func (r *rig) annotate(o client.Object, key, value string) {
	r.Helper()
	r.patch(o, fmt.Sprintf(`{"metadata":{"annotations":{%q:%q}}}`, key, value))
}

// needs writes what controllers/service/gatewayneed would.
func (r *rig) needs(list string) {
	r.annotate(&mcs.ServiceImport{ObjectMeta: r.meta("db")}, boundservice.AnnotationNeeds, list)
}

// gateways writes what controllers/service/serviceimport would. The last gateway stays in its slices either way.
func (r *rig) gateways(there bool) {
	var i mcs.ServiceImport
	r.must(kube.Get(r.Context(), r.key, &i))
	c := metav1.Condition{Type: "Ready", Status: metav1.ConditionFalse, Reason: string(mcs.ServiceImportReasonPending)}
	if there {
		c.Status, c.Reason = metav1.ConditionTrue, string(mcs.ServiceImportReasonReady)
	}
	meta.SetStatusCondition(&i.Status.Conditions, c)
	r.must(kube.Status().Update(r.Context(), &i))
}

// replacePod lets the selector of the old release find only the new pod.
func (r *rig) replacePod() {
	r.patch(&corev1.Pod{ObjectMeta: r.meta("new")}, `{"metadata":{"labels":{"old":"true"}}}`)
	r.patch(&corev1.Pod{ObjectMeta: r.meta("old")}, `{"metadata":{"labels":null}}`)
}

func (r *rig) awaitLocal(want string) {
	r.Helper()
	polltest.Await(r, "callers to reach "+want, func() bool { return r.local() == want })
}

// reaches wants all callers of db at one address, and no slice of the binding.
func (r *rig) reaches(want string) {
	r.Helper()
	var list discoveryv1.EndpointSliceList
	r.must(kube.List(r.Context(), &list, client.InNamespace(r.key.Namespace), client.MatchingLabels{discoveryv1.LabelServiceName: "db"}))
	for _, slice := range list.Items {
		if boundservice.Ours(&slice) {
			r.Errorf("%s is left", slice.Name)
		}
	}
	if got := r.local(); got != want {
		r.Fatalf("callers reach %q, want %q", got, want)
	}
}

// impatient is a client whose context ends once a command has listed slices so often, which it does while it waits.
type impatient struct {
	client.Client
	lists  int
	cancel func()
}

func (c *impatient) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	if _, slices := list.(*discoveryv1.EndpointSliceList); slices {
		if c.lists--; c.lists < 0 {
			c.cancel()
		}
	}
	return c.Client.List(ctx, list, options...)
}

func (r *rig) givingUp(c client.Client) (context.Context, client.Client) {
	ctx, cancel := context.WithTimeout(r.Context(), time.Minute)
	r.Cleanup(cancel)
	return ctx, &impatient{Client: c, lists: 3, cancel: cancel}
}

func TestUnbindNeedsNoOperator(t *testing.T) {
	r := newSerialRig(t).boundAlways()
	r.stop()
	if _, err := servicebind.Unbind(r.limited(), &interrupted{Client: kube, writes: 4}, r.key, false); !errors.Is(err, errInterrupted) {
		t.Fatalf("got %v, want the deletion of the slices to be interrupted", err)
	}
	ctx, editor := r.givingUp(r.editor())
	if _, err := servicebind.Unbind(ctx, editor, r.key, false); err == nil || !strings.Contains(err.Error(), "the right to delete endpointslices") {
		t.Errorf("without that right: %v", err)
	}
	r.unbind(false)
	r.reaches(oldPod)
}

// editor may change the namespace's Services, and only read their slices.
func (r *rig) editor() client.Client {
	controllertest.Create(r, kube, &rbacv1.Role{ObjectMeta: r.meta("editor"), Rules: []rbacv1.PolicyRule{
		{APIGroups: []string{"", mcs.GroupName}, Resources: []string{"*"}, Verbs: []string{"*"}},
		{APIGroups: []string{discoveryv1.GroupName}, Resources: []string{"*"}, Verbs: []string{"list"}},
	}})
	controllertest.Create(r, kube, &rbacv1.RoleBinding{
		ObjectMeta: r.meta("editor"), RoleRef: rbacv1.RoleRef{Kind: "Role", Name: "editor"}, Subjects: []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: "editor"}},
	})
	config := rest.CopyConfig(server.Config)
	config.Impersonate.UserName = "editor"
	c, err := client.New(config, client.Options{Scheme: controllertest.Scheme()})
	r.must(err)
	polltest.Await(r, "the role", func() bool { return c.Get(r.Context(), r.key, &corev1.Service{}) == nil })
	return c
}

func TestWithoutGatewaysTheLocalPodsServeUnlessARuleNeedsThem(t *testing.T) {
	r := newRig(t).boundAlways()
	r.gateways(false)
	r.awaitCalls(oldPod, oldPod)
	r.awaitEvent("NoGateway", "this cluster's pods")
	r.checks(check.Warning, "no gateway takes the clients")
	r.replacePod()
	r.awaitCalls(newPod, newPod)

	for _, need := range []string{"route", "residency", "access", "unknown", "of-a-later-release"} {
		r.needs(need)
		r.awaitLocal(gateway)
		r.needs("")
		r.awaitLocal(newPod)
	}
	r.annotate(&mcs.ServiceExport{ObjectMeta: r.meta("db")}, api.AnnotationProxyProtocol, api.ProxyProtocolV2)
	r.awaitLocal(gateway)
	r.annotate(&mcs.ServiceExport{ObjectMeta: r.meta("db")}, api.AnnotationProxyProtocol, "")
	r.awaitLocal(newPod)
	r.gateways(true)
	r.awaitLocal(gateway)
	r.gateways(false)
	r.awaitLocal(newPod)
	r.fence()
	r.awaitLocal(gateway)
}

func TestWithoutGatewaysAnotherControllersEndpointsServe(t *testing.T) {
	r := newRig(t).unrestricted()
	controllertest.Create(t, kube, r.withoutSelector("pg"))
	r.exportFrom("pg")
	r.bind(servicebind.Options{})
	r.gateways(false)
	r.awaitLocal(gateway)
	controllertest.Create(t, kube, r.endpoints("pg", "pg-0"))
	r.awaitLocal(oldPod)
	r.skips("pg, which has its endpoints, has no selector")
}
