package drill

import (
	"testing"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func TestANewLeaderDoesNotRunARefusedDrill(t *testing.T) {
	d, e := &api.FailoverDrill{}, &asked{}
	c := &Controller{engine: e, now: time.Now}
	c.ask(t.Context(), &reconcile.View{Configured: true, StoreSynced: true, NoAuthor: true}, d)
	c.ask(t.Context(), &reconcile.View{Configured: true}, d)
	if c.ask(t.Context(), &reconcile.View{Configured: true, StoreSynced: true}, d); len(e.set) != 0 {
		t.Errorf("it runs by itself: %v", e.set)
	}
}
