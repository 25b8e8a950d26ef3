package reconcile

import (
	"reflect"
	"slices"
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
	local  *LocalResidency
	// exporters are the export rules that count.
	exporters []federation.ExportRules
	// unpublished are the rules of local that the store lacks. routed are Followed and then those.
	unpublished, routed []*federation.Policy
	// confirmed is when the store last confirmed that they are current.
	confirmed time.Duration
}

// update takes the export rules that count, which change only with the spec or the stored state.
func (c *policyCache) update(r *round, exporters []federation.ExportRules) {
	if !r.informed() {
		*c = policyCache{}
		return
	}
	if c.spec != r.Spec || c.stored != r.stored || c.local != r.Local.Residency {
		admitted := *r.stored
		admitted.Policies = r.Spec.admitted(admitted.Policies)
		c.Holdings = c.Next(admitted, federation.Member{Name: r.self, Region: r.Spec.Region})
		c.spec, c.stored, c.local, c.exporters = r.Spec, r.stored, r.Local.Residency, exporters
		if now := c.local.unpublished(r, c.Followed, exporters); !reflect.DeepEqual(now, c.unpublished) { // the router compares pointers
			c.unpublished = now
		}
		if c.routed = c.Followed; len(c.unpublished) > 0 {
			c.routed = slices.Concat(c.Followed, c.unpublished)
		}
	}
	client := r.Store.Client
	if at := r.now - client.Age; (client.Synced || client.Age > 0) && (at-c.confirmed).Abs() >= confirmStep {
		c.confirmed = at
	}
}

func (c *policyCache) age(now time.Duration) time.Duration { return now - c.confirmed }
