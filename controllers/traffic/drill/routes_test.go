package drill

import (
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func TestARunNamesTheRoutesOfTheServicesThatItHasMeasured(t *testing.T) {
	port := func(name string) federation.ServicePort {
		return federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: name}, Port: 80}
	}
	view := &reconcile.View{Self: "eu-west", HTTPRouting: reconcile.HTTPRouting{Rules: map[federation.ServicePort][]httprule.Rule{
		port("orders"): {{Name: "HTTPRoute/orders/reads", Backends: []httprule.Backend{{Port: port("orders-read")}}}},
	}}}
	for name, routed := range map[string]bool{"orders": true, "orders-read": true, "checkout": false} {
		note := routesNote(federation.DrillRun{Readings: []federation.DrillReading{{Service: port(name)}}}, view)
		if strings.Contains(note, "HTTPRoute/orders in eu-west") != routed || !routed && note != "" {
			t.Errorf("%s: %q", name, note)
		}
	}
}
