package accesspolicy

import (
	"bytes"
	"log/slog"
	"slices"
	"testing"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/internal/audit"
)

func TestEachOutcomeOfAPolicyHasOneAuditRecord(t *testing.T) {
	var log bytes.Buffer
	trail, view := auditTrail{log: slog.New(slog.NewJSONHandler(&log, nil))}, &reconcile.View{Self: "us-east", Epoch: 1}
	want := func(step string, policies []*api.AccessPolicy, lines ...string) {
		t.Helper()
		log.Reset()
		for range 2 {
			trail.update(view, judge(byUID(policies...), nil, twoClusters()))
		}
		var got []string
		for _, r := range audit.Parse(log.Bytes()) {
			got = append(got, string(r.Action)+" "+r.Object+" "+r.Reason)
		}
		if !slices.Equal(got, lines) {
			t.Errorf("%s: got %q, want %q", step, got, lines)
		}
	}
	p := object("p", allowing("eu-west"), nil)
	one := []*api.AccessPolicy{p}
	want("a new policy", one, "applied AccessPolicy/shop/p Created")

	change, _ := judge(byUID(p), nil, twoClusters())[0].statusChange(view)
	p.Status, view.Epoch = *change.status.DeepCopy(), 2
	want("a new leader", one)

	p.Spec, p.Generation = *allowing("eu-wset"), 3
	want("a bad edit", one, "refused AccessPolicy/shop/p UnknownCluster")
	p.Spec, p.Generation = *allowing("us-east"), 4
	want("a good edit", one, "applied AccessPolicy/shop/p Changed")
	want("the deletion", nil, "withdrawn AccessPolicy/shop/p Deleted")
}
