package mesh_test

import (
	"fmt"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/browser"
	"github.com/causeway-mesh/causeway/e2e/observe"
)

const reportingPolicy = `
apiVersion: federation.causeway.dev/v1alpha1
kind: RoutingPolicy
metadata: {name: catalog, namespace: shop}
spec:
  targetRefs: [{name: catalog}]
  regions: [us-east, us-west]
  degraded: %s
`

// exportCatalog exports a pod that answers /good with 500 while ill is set.
func (s *scene) exportCatalog(t *testing.T, cluster string, ill *atomic.Bool) {
	t.Helper()
	c := s.world.Clusters[cluster]
	address := c.Site.PodAddr(51)
	l, err := c.Site.Listen("tcp", netip.AddrPortFrom(address, 8080).String())
	noError(t, err)
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path != "/good":
			http.NotFound(w, r)
		case ill.Load():
			w.WriteHeader(http.StatusInternalServerError)
		}
	})}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(l) })
	t.Cleanup(func() { _ = server.Close(); serving.Wait() })
	noError(t, c.Apply(t.Context(), fmt.Sprintf(catalogService, address)))
}

// tellsDegraded has the preferred region answer 500 with its pods ready, first while the policy keeps the traffic there.
func (s *scene) tellsDegraded(t *testing.T, w *watch) {
	var ill atomic.Bool
	for cluster, ill := range map[string]*atomic.Bool{"us-east": &ill, "us-west": {}} {
		s.exportCatalog(t, cluster, ill)
		defer s.kubectl(t, cluster, "-n", "shop", "delete", "serviceexport", "catalog")
	}
	caller := s.world.Clusters["eu-west"]
	noError(t, caller.Apply(t.Context(), fmt.Sprintf(reportingPolicy, "Report")))
	defer s.kubectl(t, "eu-west", "-n", "shop", "delete", "routingpolicy", "catalog")
	c := s.callCatalog(t)
	const explain = "explain --verbose shop/catalog"
	s.author().Await(t, explain, "goes to us-east\n", "keeps its traffic, because the RoutingPolicy has `degraded: Report`")

	var calling sync.WaitGroup
	var enough atomic.Bool
	defer func() { enough.Store(true); calling.Wait() }()
	for range 3 {
		calling.Go(func() {
			for !enough.Load() {
				_ = c.post(t.Context(), "/good", http.StatusOK) // the views are to tell of the failures
			}
		})
	}
	ill.Store(true)
	s.author().Await(t, explain, "goes to us-east\n", "Degraded in us-east: ", "% of calls failed in us-east")
	s.author().AwaitFailure(t, "check --service shop/catalog", "shop/catalog:80 is degraded in us-east: ")
	l := listenForBrowser(t)
	go s.ForwardConsole(l, caller)
	console := &onCall{Page: browser.New(t), s: s, url: "http://" + l.Addr().String() + "/"}
	console.open(t, "")
	console.Shows(t, "[data-topic=Health]", `us-east: degraded shop/catalog:80: \d+ % of calls failed in us-east`)
	console.Shows(t, "[data-topic=Traffic]", "1 service is degraded")
	console.keep(t, "overview-degraded")

	noError(t, caller.Apply(t.Context(), fmt.Sprintf(reportingPolicy, "Move")))
	s.author().Await(t, explain, "goes to us-west", "% of calls failed in us-east, 0 % in us-west; ", "% of its traffic has moved")
	s.author().Await(t, "status", "Degraded", "% of calls failed in us-east, 0 % in us-west")
	console.Shows(t, ".events", `Traffic moved from us-east to us-west us-east: degraded \(\d+ % of calls failed in us-east, 0 % in us-west\)`)
	console.open(t, "services/shop/catalog")
	console.Shows(t, "main", `goes to us-west .*us-east is degraded: \d+ % of calls failed in us-east, 0 % in us-west; .* of its traffic has moved`)
	console.keep(t, "service-degraded")
	east := observe.Series{"observer": "eu-west", "peer": "us-east"}
	for _, want := range []expected{
		{`service: panel "Degraded: evidence" A`, east, 0.3, 1},
		{`service: panel "Degraded: evidence" B`, observe.Series{"alternative": "us-west"}, 0, 0},
		{`service: panel "Degraded: traffic moved" A`, east, 0.5, 1},
	} {
		w.shows(t, "shop/catalog", want)
	}
	w.reads(t, `causeway_engine_failovers_total{service="shop/catalog:80", cause="Degraded"}`,
		expected{"the count of moves", observe.Series{"from": "us-east", "to": "us-west"}, 1, 1})
}
