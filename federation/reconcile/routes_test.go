package reconcile

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// The store's client reports its age at some moment of a round, later in one than in another: that is
// no reason to decide 10,000 services again.
func TestARoundDecidesOnlyWhatIsNewWhileThePolicyStoreProvesNothing(t *testing.T) {
	r := ready()
	r.serve(PortEndpoints{Ready: []string{"10.0.1.1:8080"}, Total: 1, Connections: 100})
	load := func(inFlight uint32, age time.Duration) federation.Measure {
		r.in.Store.Client = policystore.Status{Synced: true, Age: age}
		r.report(table.GatewayReport{Instance: "gw-1", Uses: map[federation.ServicePort]table.PortUse{port: {InFlight: inFlight}}})
		return r.step().View.Decisions[port].Candidates[0].Load // as of when it was decided
	}
	r.now = time.Minute
	confirmed := r.now - 5*time.Second
	first := load(10, r.now-confirmed)
	for i := range 10 {
		r.now += 100 * time.Millisecond
		if got := load(20, r.now+time.Duration(i)*time.Microsecond-confirmed); !first.Known || got != first {
			t.Fatalf("round %d decides everything again: the load in it is %v, and was %v", i, got, first)
		}
	}
	if load(20, time.Hour) == first {
		t.Error("another store's policies are an hour old, and nothing is decided again")
	}
}
