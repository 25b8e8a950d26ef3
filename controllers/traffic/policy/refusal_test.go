package policy

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// restart replaces the controller by that of a new leader, which looks once before it has read the store.
func (r databaseRig) restart() {
	r.use(r.store, &events.FakeRecorder{})
	known := r.store.view
	r.store.view.StoreSynced, r.store.view.Policies = false, nil
	r.reconcile("db")
	r.store.view = known
	r.reconcile("db")
}

// publishElsewhere puts the policy db of the author us-east into the store.
func (r databaseRig) publishElsewhere(cluster federation.ClusterName, promotion uint32) {
	p := federation.Policy{ID: federation.PolicyID{Origin: "us-east", Namespace: r.namespace, Name: "db"}, Targets: []federation.ServiceName{r.service}}
	p.Active = federation.Active{Cluster: cluster, Promotion: promotion, Lease: federation.DefaultActiveLease}
	r.store.drop(p.ID)
	r.store.view.Policies = append(r.store.view.Policies, hold(p))
}

func (r databaseRig) serves(after string, want federation.ClusterName) {
	r.t.Helper()
	if got := r.inForce().Rules().Active.Serving(); got != want {
		r.t.Fatalf("after %s, %q is the active cluster, want %q", after, got, want)
	}
}

func TestNothingButAChangeOfActiveRetriesARefusedPromotion(t *testing.T) {
	const promotion = "active: {cluster: us-west, promotion: 2}, "
	// Each function makes the cause of a refusal appear, or go away.
	for name, cause := range map[string]func(r databaseRig, on bool){
		"no author": func(r databaseRig, on bool) { r.store.view.NoAuthor = on },
		"no author, and the store is not read": func(r databaseRig, on bool) {
			r.store.view.NoAuthor, r.store.view.StoreSynced, r.store.view.Policies = on, !on, nil
			if !on {
				r.publishElsewhere("us-east", 1)
			}
		},
		"no right in the store": func(r databaseRig, on bool) { r.store.err = map[bool]error{true: policystore.ErrForbidden}[on] },
		"an invalid annotation": func(r databaseRig, on bool) {
			r.edit("db", func(p *api.RoutingPolicy) {
				p.Annotations = map[bool]map[string]string{true: {api.AnnotationReset: "regions"}}[on]
			})
		},
		"a standby without a gateway": func(r databaseRig, on bool) {
			r.store.view.Exports[r.service][1].Fence.Lacks = map[bool]federation.FenceLack{true: federation.LacksGateway}[on]
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newDatabaseRig(t)
			r.publishElsewhere("us-east", 1)
			r.write(promotion)
			cause(r, true)
			r.reconcile("db")
			controllertest.Want(t, r.get("db").Status.Conditions, api.ConditionPublished, metav1.ConditionFalse, api.ReasonNotAccepted)
			cause(r, false)
			r.restart()
			r.serves("the cause has gone", "us-east")
			r.apply(promotion + noEurope + "priority: High")
			r.serves("an edit of other fields", "us-east")
			r.want("db", api.ConditionAccepted, metav1.ConditionFalse, api.ReasonNotPromoted, "causewayctl promote", "raise spec.active.promotion")
			r.apply("active: {cluster: us-west, promotion: 3}")
			r.serves("a higher number", "us-west")
		})
	}
}

func TestAStaleManifestStaysRefusedWhenTheFenceIsLifted(t *testing.T) {
	r := newDatabaseRig(t)
	r.publishElsewhere("us-west", 2)
	r.apply("active: {cluster: us-east, promotion: 1}")
	r.store.view.Policies = nil
	r.apply("active: {cluster: us-east, promotion: 1}, priority: High")
	r.serves("the fence was lifted", "")
}

func TestARefusalEndsWhenAnotherAuthorMakesThePromotion(t *testing.T) {
	r := newDatabaseRig(t)
	r.publishElsewhere("us-east", 1)
	r.store.view.NoAuthor = true
	r.write("active: {cluster: us-west, promotion: 2}")
	r.want("db", api.ConditionAccepted, metav1.ConditionFalse, api.ReasonForbidden, "will not take effect by itself")
	r.publishElsewhere("us-west", 2)
	r.want("db", api.ConditionAccepted, metav1.ConditionTrue, api.ReasonCopy)
	r.store.view.NoAuthor = false
	r.want("db", api.ConditionAccepted, metav1.ConditionTrue, api.ReasonAccepted)
}

func TestARefusedFirstFenceDoesNotMoveAServiceToItsStandbyLater(t *testing.T) {
	for name, c := range map[string]struct {
		noAuthor, standby bool
		after             time.Duration
		serves            federation.ClusterName
	}{
		"no author":                     {noAuthor: true, standby: true},
		"no author, and no other copy":  {noAuthor: true, serves: "us-west"},
		"ready within a minute":         {standby: true, after: time.Minute, serves: "us-west"},
		"ready after an hour":           {standby: true, after: time.Hour},
		"ready late, and no other copy": {after: time.Hour, serves: "us-west"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newDatabaseRig(t)
			west := &r.store.view.Exports[r.service][1]
			west.Properties, west.Fence.Lacks, r.store.view.NoAuthor = &federation.ServiceProperties{Standby: c.standby}, federation.LacksGateway, c.noAuthor
			r.apply("active: {cluster: us-west}")
			r.at, west.Fence.Lacks, r.store.view.NoAuthor = r.at.Add(c.after), "", false
			r.reconcile("db")
			r.serves("the cause has gone", c.serves)
		})
	}
}

func TestAReleaseInARefusedSpecDoesNotHappenLater(t *testing.T) {
	r := newDatabaseRig(t)
	r.apply("regions: [us-east], failback: {mode: Manual}")
	r.reconcile("db")
	r.apply("regions: [ap-south], failback: {mode: Manual, release: 1}")
	r.apply("regions: [us-east], failback: {mode: Manual, release: 1}")
	if got := r.store.view.Policies[0].Release; got != 0 {
		t.Fatalf("release %d is published", got)
	}
	r.want("db", api.ConditionReleased, metav1.ConditionFalse, api.ReasonNotAccepted, "raise spec.failback.release")
	if r.apply("regions: [us-east], failback: {mode: Manual, release: 2}"); r.store.view.Policies[0].Release != 2 {
		t.Error("a higher number is not published")
	}
}
