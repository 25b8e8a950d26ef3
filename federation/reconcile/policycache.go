package reconcile

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// confirmStep is how far two confirmations by the store must be apart to differ. The client reports
// its age a little later in each round, and policies that seem to age faster than time passes make the
// router decide everything again.
const confirmStep = time.Second

// policyCache has the policies in force here, and their age.
type policyCache struct {
	Holdings
	spec   *Spec
	stored *policystore.State
	// confirmed is when the store last confirmed that they are current.
	confirmed time.Duration
}

func (c *policyCache) update(r *round) {
	if !r.informed() {
		*c = policyCache{}
		return
	}
	if c.spec != r.Spec || c.stored != r.stored {
		admitted := *r.stored
		admitted.Policies = r.Spec.admitted(admitted.Policies)
		c.Holdings = c.Next(admitted, federation.Member{Name: r.self, Region: r.Spec.Region})
		c.spec, c.stored = r.Spec, r.stored
	}
	client := r.Store.Client
	if at := r.now - client.Age; (client.Synced || client.Age > 0) && (at-c.confirmed).Abs() >= confirmStep {
		c.confirmed = at
	}
}

func (c *policyCache) age(now time.Duration) time.Duration { return now - c.confirmed }
