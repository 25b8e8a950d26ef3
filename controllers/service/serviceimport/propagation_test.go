package serviceimport

import (
	"context"
	"errors"
	"testing"
	"time"

	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"
)

func TestARolloutNeverLeavesDNSWithOnlyNewAddresses(t *testing.T) {
	r := newHeadless(t)
	r.propagation.delay = propagationDelay
	old, next := pod("", "10.244.0.5"), pod("", "10.244.0.6")
	r.lists(0, old)
	r.lists(1)
	r.want(metav1.ConditionFalse, string(mcs.ServiceImportReasonPending), "kube-proxy")
	r.wantNames("")
	r.at = r.at.Add(propagationDelay)
	r.want(metav1.ConditionTrue, ready)
	r.wantNames("10-244-0-5.us-east")

	old.Ready = false
	r.lists(0, old, next)
	r.want(metav1.ConditionTrue, ready)
	r.at = r.at.Add(propagationDelay - time.Millisecond)
	if result, err := r.Reconcile(t.Context(), request(r.name)); err != nil || result.RequeueAfter != time.Millisecond {
		t.Errorf("the next reconcile is in %s: %v", result.RequeueAfter, err)
	}
	r.wantNames("10-244-0-5.us-east")
	r.at = r.at.Add(time.Millisecond)
	r.wantNames("10-244-0-6.us-east")

	r.restart()
	r.propagation.delay = propagationDelay
	r.wantNames("10-244-0-6.us-east")

	next.Ready = false
	r.lists(0, next, pod("", "10.244.0.7"))
	r.wantNames("10-244-0-6.us-east")
	r.lists(0, next)
	r.wantNames("") // no successor is about to take its place
}

func TestAPodThatStopsLeavesDNSAtOnceIfAnotherIsThere(t *testing.T) {
	r := newHeadless(t)
	r.wantNames("db-0.us-east db-0.us-west")
	r.propagation.delay = propagationDelay
	stopping := pod("db-0", "10.244.0.5")
	stopping.Ready = false
	r.lists(0, stopping, pod("db-1", "10.244.0.6"))
	r.wantNames("db-0.us-west")
}

// noSlices is a client that cannot create EndpointSlices.
type noSlices struct{ client.Client }

var errNoSlices = errors.New("the API server is away")

func (c noSlices) Create(ctx context.Context, o client.Object, options ...client.CreateOption) error {
	if _, isSlice := o.(*discoveryv1.EndpointSlice); isSlice {
		return errNoSlices
	}
	return c.Client.Create(ctx, o, options...)
}

func TestDNSGetsAClusterSetIPAfterItsEndpoints(t *testing.T) {
	r := newRig(t)
	r.gateways("10.0.0.1")
	r.client = noSlices{kube}
	if err := r.try(); !errors.Is(err, errNoSlices) || len(r.get().Spec.IPs) > 0 {
		t.Errorf("without slices, the import has the addresses %v: %v", r.get().Spec.IPs, err)
	}
	r.client = kube
	if r.reconcile(); len(r.get().Spec.IPs) != 1 {
		t.Errorf("the import has the addresses %v", r.get().Spec.IPs)
	}
}
