package monitor

import (
	"context"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
)

// cluster has one MeshFederation, and voters that answer as the test says.
type cluster struct {
	client.Reader
	up map[federation.ClusterName]bool
}

func (c *cluster) ProbeVoters(context.Context) (map[federation.ClusterName]bool, error) {
	return c.up, nil
}

func (c *cluster) List(_ context.Context, list client.ObjectList, _ ...client.ListOption) error {
	f := api.MeshFederation{ObjectMeta: metav1.ObjectMeta{Finalizers: []string{api.Finalizer}}}
	f.Spec.Identity.RenewBefore = &metav1.Duration{Duration: time.Hour}
	list.(*api.MeshFederationList).Items = []api.MeshFederation{f}
	return nil
}

func TestOnlyTheLeaderReportsADeadVoterUntilItIsRemoved(t *testing.T) {
	reg, elected := prometheus.NewRegistry(), make(chan struct{})
	c := &cluster{up: map[federation.ClusterName]bool{"a": false, "b": true}}
	m := &Monitor{Client: c, Store: c, Metrics: NewMetrics(reg), Elected: elected}
	want := func(down float64) {
		t.Helper()
		m.round(t.Context())
		families, err := reg.Gather()
		if err != nil {
			t.Fatal(err)
		}
		got := map[string]float64{}
		for _, family := range families {
			got[family.GetName()] = family.GetMetric()[0].GetGauge().GetValue()
		}
		want := map[string]float64{"causeway_identity_renew_before_seconds": 3600, "causeway_policystore_voter_down_state": down, "causeway_identity_cert_manager_down_state": 0}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Error(diff)
		}
	}
	want(0)
	close(elected)
	want(1)
	c.up = map[federation.ClusterName]bool{"b": true}
	want(0)
}
