package drain

import (
	"context"
	"errors"
	"strings"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/kinds"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// keptPrefix begins the reason of a drain whose object went with its CRD. The mark is in the store, so the drain is
// not swept when the CRD is back. It ends with its time, by `causewayctl undrain`, or with a new Drain of its name.
const keptPrefix = "(kept: the CRD of Drain was deleted) "

// askCRDWithin bounds the question whether the CRD is there.
const askCRDWithin = 5 * time.Second

var errStoreUnread = errors.New("the operator has not read the policy store yet")

// isKept reports whether a drain holds without an object.
func isKept(d *reconcile.HeldDrain) bool {
	return d.Holds && strings.HasPrefix(d.Drain.Why, keptPrefix)
}

// end takes a drain whose object is going or gone out of the store. If the CRD is going or gone too, nobody has asked for
// the drain's end, and it is marked as kept instead.
func (c *Controller) end(ctx context.Context, view *reconcile.View, name string) (ended bool, err error) {
	id := idOf(view, name)
	held := stored(view, id)
	switch missing, err := c.lacksCRD(ctx); {
	case err != nil:
		return false, err
	case missing && !view.StoreSynced:
		return false, errStoreUnread
	case !missing || held == nil || !held.Holds:
		return true, c.engine.RemoveDrain(ctx, id)
	case isKept(held):
		return false, nil
	}
	d := held.Drain
	d.Why = keptPrefix + d.Why
	d.Why = strings.ToValidUTF8(d.Why[:min(len(d.Why), federation.MaxDrainText)], "")
	if !held.Ends.IsZero() { // the members count a changed drain's time anew
		d.For = max(held.Ends.Sub(c.now()), time.Second)
	}
	_, err = c.engine.SetDrain(ctx, d, 0)
	return false, err
}

func (c *Controller) lacksCRD(ctx context.Context) (bool, error) {
	if c.server == nil {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, askCRDWithin)
	defer cancel()
	absent, err := kinds.FindAbsent(ctx, c.server)
	return absent.Has("drains." + api.GroupName), err
}
