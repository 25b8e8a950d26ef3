package accesspolicy

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// toldEngine remembers the policies that it was last given.
type toldEngine struct {
	Engine
	last reconcile.AccessPolicies
}

func (e *toldEngine) SetAccessPolicies(p reconcile.AccessPolicies) { e.last = p }

func TestOnlyALastingRefusalReplacesPoliciesThatWereRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := &toldEngine{}
		c := NewController(nil, e)
		c.readEpoch = 1
		fail := func(epoch uint64, err error, want bool) {
			t.Helper()
			e.last = reconcile.AccessPolicies{}
			if got := c.listFailed(epoch, err); !errors.Is(got, err) || (e.last.Unreadable != "") != want {
				t.Errorf("epoch %d, %v: the engine has %+v", epoch, got, e.last)
			}
		}
		forbidden := apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("no role"))
		fail(1, forbidden, false)
		fail(2, &meta.NoKindMatchError{}, true)
		time.Sleep(unreadableGrace)
		fail(1, context.DeadlineExceeded, false)
		fail(1, forbidden, true)
	})
}
