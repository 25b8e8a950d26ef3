package controllers

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/controllers/service/serviceimport"
	mesh "github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/internal/testneed"
)

// operated is a scene under a Runner, whose requests a webhook can tell from the test's by their user.
type operated struct {
	*scene
	runner *Runner
	// hung counts the writes that have reached the webhook, and lists the lists of EndpointSlices.
	hung, lists atomic.Int64
	// throttled has each new request of the operator answered with 429, and refused counts those for the Lease.
	throttled atomic.Bool
	refused   atomic.Int64
	// blinded has only the requests for EndpointSlices forbidden. endWatch ends the last of those that has passed.
	blinded  atomic.Bool
	endWatch atomic.Pointer[context.CancelFunc]
}

const operatorUser = "operator"

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func newOperated(t *testing.T, renewDeadline time.Duration) *operated {
	t.Helper()
	testneed.Require(t, testneed.Assets())
	ctrl.SetLogger(logr.Discard())
	apiserver, err := controllertest.Start()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = apiserver.Stop() })
	o := &operated{scene: &scene{t: t, kube: apiserver.Client, store: controllertest.NewStore(t)}}
	o.engine, _ = controllertest.NewEngine(t, 0)
	o.prepare()
	config := rest.CopyConfig(apiserver.Config)
	config.Impersonate = rest.ImpersonationConfig{UserName: operatorUser, Groups: []string{"system:masters"}}
	config.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return roundTripper(func(r *http.Request) (*http.Response, error) {
			if o.throttled.Load() {
				if strings.HasSuffix(r.URL.Path, "/leases/"+LeaseName) {
					o.refused.Add(1)
				}
				return &http.Response{StatusCode: http.StatusTooManyRequests, Body: http.NoBody, Request: r}, nil
			}
			if r.URL.Path == "/apis/discovery.k8s.io/v1/endpointslices" {
				if o.blinded.Load() {
					return &http.Response{StatusCode: http.StatusForbidden, Body: http.NoBody, Request: r}, nil
				}
				ctx, cancel := context.WithCancel(r.Context())
				o.lists.Add(1)
				o.endWatch.Store(&cancel)
				r = r.WithContext(ctx)
			}
			return next.RoundTrip(r)
		})
	})
	cfg := RunnerConfig{APIServer: config, Replica: "op-1", LeaseDuration: 2 * renewDeadline, RenewDeadline: renewDeadline, RetryPeriod: 200 * time.Millisecond}
	o.runner = NewRunner(cfg, Deps{Engine: o.engine, Namespace: api.SystemNamespace}, slog.New(slog.DiscardHandler))
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		if err := o.runner.Run(t.Context()); err != nil {
			t.Error(err)
		}
	})
	o.federate("prod", "us-east")
	controllertest.Await(t, "the registration", func() bool { return controllertest.Registered(o.engine) })
	return o
}

// hang has a webhook hold the operator's writes that match a CEL expression, until they time out or end is called.
func (o *operated) hang(match string) (end func()) {
	ended, cancel := context.WithCancel(o.t.Context())
	webhook := httptest.NewTLSServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		o.hung.Add(1)
		select {
		case <-ended.Done():
		case <-r.Context().Done():
		}
	}))
	o.t.Cleanup(webhook.Close)
	o.create(&admissionv1.ValidatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: "hang"}, Webhooks: []admissionv1.ValidatingWebhook{{
		Name: "hang.example.org", AdmissionReviewVersions: []string{"v1"}, SideEffects: new(admissionv1.SideEffectClassNone), FailurePolicy: new(admissionv1.Ignore), TimeoutSeconds: new(int32(30)),
		ClientConfig:    admissionv1.WebhookClientConfig{URL: &webhook.URL, CABundle: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: webhook.Certificate().Raw})},
		MatchConditions: []admissionv1.MatchCondition{{Name: "slow", Expression: fmt.Sprintf("request.userInfo.username == %q && %s", operatorUser, match)}},
		Rules: []admissionv1.RuleWithOperations{{
			Operations: []admissionv1.OperationType{admissionv1.OperationAll}, Rule: admissionv1.Rule{APIGroups: []string{"*"}, APIVersions: []string{"*"}, Resources: []string{"*/*"}},
		}},
	}}})
	return cancel
}

func (o *operated) export(service mesh.ServiceName) {
	at := metav1.ObjectMeta{Namespace: service.Namespace, Name: service.Name}
	o.create(&corev1.Service{ObjectMeta: at, Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Name: "http", Port: 80}}}})
	o.create(&mcs.ServiceExport{ObjectMeta: at})
}

// pods gives a service so many ready endpoints, and waits until the engine knows.
func (o *operated) pods(service mesh.ServiceName, ready uint32) {
	o.t.Helper()
	slice := &discoveryv1.EndpointSlice{
		ObjectMeta:  metav1.ObjectMeta{Namespace: service.Namespace, Name: service.Name, Labels: map[string]string{discoveryv1.LabelServiceName: service.Name}},
		AddressType: discoveryv1.AddressTypeIPv4, Ports: []discoveryv1.EndpointPort{{Name: new("http"), Port: new(int32(8080))}},
	}
	controllertest.Delete(o.t, o.kube, slice)
	for n := range ready {
		slice.Endpoints = append(slice.Endpoints, discoveryv1.Endpoint{Addresses: []string{fmt.Sprint("10.1.0.", n+1)}})
	}
	o.create(slice)
	o.soon(fmt.Sprint(ready, " ready pods"), func() bool {
		health, known := o.engine.View().Own[mesh.ServicePort{Service: service, Port: 80}]
		return known && health.Ready == ready
	})
}

// soon waits for less than a write takes that the webhook holds.
func (o *operated) soon(what string, holds func() bool) {
	o.t.Helper()
	began := time.Now()
	if controllertest.Await(o.t, what, holds); time.Since(began) > writeTimeout-5*time.Second {
		o.t.Fatalf("%s: only after a held write had timed out", what)
	}
}

func (o *operated) importSays(service mesh.ServiceName, kind string, status metav1.ConditionStatus) func() bool {
	return func() bool {
		i := &mcs.ServiceImport{ObjectMeta: metav1.ObjectMeta{Namespace: service.Namespace, Name: service.Name}}
		return controllertest.Exists(o.t, o.kube, i) && meta.IsStatusConditionPresentAndEqual(i.Status.Conditions, kind, status)
	}
}

func TestEndpointsAreFollowedWithoutTheLeaseAndNothingElseIs(t *testing.T) {
	t.Parallel()
	o := newOperated(t, 3*time.Second)
	checkout, late := mesh.ServiceName{Namespace: o.namespace, Name: "checkout"}, mesh.ServiceName{Namespace: o.namespace, Name: "late"}
	o.export(checkout)
	o.pods(checkout, 1)
	lists, end := o.lists.Load(), o.hang("true")
	for ready := uint32(2); !o.engine.View().LeaseLost; ready = 5 - ready { // also while the Lease is being lost
		o.pods(checkout, ready)
	}
	o.export(late)
	o.pods(checkout, 0)
	o.pods(checkout, 4)
	controllertest.Await(t, "the peers to be told", func() bool { return o.engine.View().Members[0].LeaseLost })
	if view := o.engine.View(); !view.Leading || len(view.Exports[late]) > 0 || o.runner.Ready() != nil {
		t.Errorf("without the Lease: leading %t, a new export is %v, readiness %v", view.Leading, view.Exports[late], o.runner.Ready())
	}
	end()
	o.soon("the controllers' return", func() bool {
		view := o.engine.View()
		return !view.LeaseLost && len(view.Exports[late]) > 0 && !view.Members[0].APIServerLost
	})
	o.pods(checkout, 1)
	if again := o.lists.Load() - lists; again > 0 {
		t.Errorf("%d further lists or watches of EndpointSlices", again)
	}
}

func TestOpenWatchesOutlastRefusedReadsAndAreRenewedAfterThem(t *testing.T) {
	t.Parallel()
	o := newOperated(t, 3*time.Second)
	checkout := mesh.ServiceName{Namespace: o.namespace, Name: "checkout"}
	o.export(checkout)
	o.pods(checkout, 1)
	lists := o.lists.Load()
	o.throttled.Store(true)
	controllertest.Await(t, "the peers to be told", func() bool { return o.engine.View().LeaseLost && o.engine.View().Members[0].Blind() })
	refused := o.refused.Load()
	controllertest.Await(t, "the runner to wait for reads", func() bool { return o.refused.Load() > refused+3 })
	o.pods(checkout, 2)
	o.throttled.Store(false)
	o.soon("the controllers' return", func() bool { return !o.engine.View().Members[0].APIServerLost })
	if o.pods(checkout, 3); o.lists.Load() == lists {
		t.Error("the watches are the old ones")
	}
}

func TestALeaderThatKeepsItsLeaseAndCannotWatchEndpointsSaysSo(t *testing.T) {
	t.Parallel()
	o := newOperated(t, time.Minute)
	checkout := mesh.ServiceName{Namespace: o.namespace, Name: "checkout"}
	o.export(checkout)
	o.pods(checkout, 1)
	o.blinded.Store(true)
	(*o.endWatch.Load())()
	controllertest.Await(t, "the peers to be told", func() bool { return o.engine.View().Members[0].Blind() })
	if view := o.engine.View(); view.LeaseLost || !view.Status().APIServerLost {
		t.Errorf("Lease lost %t, API server lost %t", view.LeaseLost, view.APIServerLost)
	}
	o.blinded.Store(false)
	o.pods(checkout, 2)
	o.soon("the peers to be told again", func() bool { return !o.engine.View().Members[0].APIServerLost })
}

func TestANamespaceWhoseWritesHangHoldsUpNoOther(t *testing.T) {
	t.Parallel()
	o := newOperated(t, time.Minute)
	gateways := func(draining string) {
		for _, address := range []string{"10.0.0.1", "10.0.0.2"} {
			o.engine.OnReport(table.GatewayReport{Instance: address, Local: address, Advertise: address + ":15443", Draining: address == draining})
		}
	}
	checkout, tenant := mesh.ServiceName{Namespace: o.namespace, Name: "checkout"}, controllertest.Namespace(t, o.kube, "tenant")
	inUse := func(service mesh.ServiceName, addresses ...string) func() bool {
		return func() bool {
			slice := &discoveryv1.EndpointSlice{ObjectMeta: metav1.ObjectMeta{Namespace: service.Namespace, Name: serviceimport.DerivedName(service) + "-ipv4"}}
			return controllertest.Exists(t, o.kube, slice) && slices.EqualFunc(slices.DeleteFunc(slice.Endpoints, func(e discoveryv1.Endpoint) bool { return !*e.Conditions.Ready }),
				addresses, func(e discoveryv1.Endpoint, address string) bool { return e.Addresses[0] == address })
		}
	}
	gateways("")
	services := []mesh.ServiceName{checkout}
	for n := range 32 {
		services = append(services, mesh.ServiceName{Namespace: tenant, Name: fmt.Sprint("service-", n)})
	}
	for _, service := range services {
		o.export(service)
	}
	for _, service := range services {
		controllertest.Await(t, "the slice of "+service.Name, inUse(service, "10.0.0.1", "10.0.0.2"))
	}
	controllertest.Await(t, "a service without pods not to be called healthy", o.importSays(checkout, api.ConditionCallsHealthy, metav1.ConditionFalse))
	defer o.hang(fmt.Sprintf("has(request.namespace) && request.namespace == %q", tenant))()
	for ready := uint32(1); o.hung.Load() == 0; ready = 1 - ready { // each change is a write of Routed
		o.pods(services[1], ready)
		controllertest.Await(t, "Routed to be written or held", func() bool {
			return o.hung.Load() > 0 || o.importSays(services[1], api.ConditionRouted, []metav1.ConditionStatus{metav1.ConditionFalse, metav1.ConditionTrue}[ready])()
		})
	}
	gateways("10.0.0.1")
	o.soon("the gateway's removal", inUse(checkout, "10.0.0.2"))
	o.pods(checkout, 1)
	o.soon("Routed", o.importSays(checkout, api.ConditionRouted, metav1.ConditionTrue))
	if inUse(services[32], "10.0.0.2")() {
		t.Error("the tenant's writes have passed: the test shows nothing")
	}
}

func TestAPolicyThatNeverRestsIsPacedAndLosesNothing(t *testing.T) {
	t.Parallel()
	o := newOperated(t, time.Minute)
	policy := &api.RoutingPolicy{ObjectMeta: o.meta("busy"), Spec: api.RoutingPolicySpec{TargetRefs: []api.LocalPolicyTargetReference{{Name: "checkout"}}}}
	o.create(policy)
	edit := func(age time.Duration) {
		before := policy.DeepCopy()
		policy.Spec.MaxRecordAge = &metav1.Duration{Duration: age}
		if err := o.kube.Patch(t.Context(), policy, client.MergeFrom(before)); err != nil {
			t.Fatal(err)
		}
	}
	paced := func() bool {
		return condition.Because(policy.Status.Conditions, api.ConditionPublished, api.ReasonPending)
	}
	for age := time.Hour; !paced(); age += time.Second {
		if edit(age); policy.Generation > 1000 {
			t.Fatal("1,000 edits were published at once")
		}
		controllertest.Await(t, "the edit to be seen", func() bool {
			return controllertest.Exists(t, o.kube, policy) && policy.Status.ObservedGeneration == policy.Generation
		})
	}
	controllertest.Await(t, "the last edit to be published", func() bool {
		return controllertest.Exists(t, o.kube, policy) && policy.Status.PublishedGeneration == policy.Generation
	})

	version := mesh.Policy{ID: mesh.PolicyID{Origin: "us-east", Namespace: o.namespace, Name: "direct"}}
	version.Scope = mesh.ScopeNamespace
	for err := error(nil); !errors.Is(err, engine.ErrPaced); {
		version.Generation, version.MaxRecordAge = version.Generation+1, version.MaxRecordAge+time.Minute
		if _, err = o.engine.SetPolicy(t.Context(), version); err != nil && !errors.Is(err, engine.ErrPaced) {
			t.Fatal(err)
		}
	}
	version.Residency.AllowedRegions = []mesh.Region{"us-east"}
	if _, err := o.engine.SetPolicy(t.Context(), version); err != nil {
		t.Errorf("a tighter residency: %v", err)
	}
}
