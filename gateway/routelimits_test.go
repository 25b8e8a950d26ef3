package gateway_test

import (
	"crypto/rand"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
)

func TestARulesTimeoutEndsAHandshakeButNoWebSocket(t *testing.T) {
	t.Parallel()
	eachPlacement(t, func(t *testing.T, at placement) {
		s := at.routed(t)
		whole, try := prefixRule("request", s.parent.only()), prefixRule("backendRequest", s.parent.only())
		whole.Timeout, try.BackendTimeout = time.Second, time.Second
		s.setRules(t, whole, try)
		open, _ := s.sendRaw(t, handshake("/request/socket"))
		for i, name := range []string{"request", "backendRequest"} {
			c, reply := s.sendRaw(t, handshake("/"+name+"/mute"))
			if reply.wantStatus(t, http.StatusGatewayTimeout); !strings.Contains(reply.body, "timeouts."+name) {
				t.Errorf("%q does not name the timeout", reply.body)
			}
			if rest, err := io.ReadAll(c.in); len(rest) > 0 || err != nil {
				t.Errorf("after the response: %q, %v", rest, err)
			}
			await(t, "the pod's connection to end", func() bool { return s.parent.seen()[1+i].Context().Err() != nil })
		}
		s.awaitSum(t, 2, routeRequests, "5xx")
		s.sendRaw(t, handshake("/request/stream")) // a refusal whose body never ends
		s.awaitSum(t, 1, routeRequests, "2xx")
		open.wantEcho(t)
	})
}

func TestEachMirrorGetsALargeBodyUnchanged(t *testing.T) {
	t.Parallel()
	var body strings.Builder
	for body.Len() < 100_000 {
		body.WriteString(rand.Text())
	}
	eachPlacementAndVersion(t, func(t *testing.T, at placement, v httpVersion) {
		s := at.routed(t)
		pooled, linked := s.backend(t, "pooled"), s.backendAt(t, s.exporter, "linked", true)
		rule := httprule.Rule{Name: "HTTPRoute/test/0", Backends: s.parent.only(), Filters: pooled.mirror()}
		rule.Backends[0].Filters = linked.mirror()
		s.setRules(t, rule)
		c := s.client(t, v)
		c.post(t, strings.NewReader(body.String())).wantPod(t, s.parent)
		c.post(t, io.MultiReader(strings.NewReader(body.String()))).wantPod(t, s.parent) // of unknown length
		s.awaitSum(t, 4, mirroredRequests, "answered")
		for _, pod := range []*routePod{s.parent, pooled, linked} {
			pod.wantRequests(t, 2)
			for _, got := range pod.seen() {
				if got.body != body.String() {
					t.Errorf("%s has got another body, of %d bytes", pod.name, len(got.body))
				}
			}
		}
	})
}

func TestMirroredBodiesShareABudget(t *testing.T) {
	t.Parallel()
	const sent, most, least = 20, 16, 11 // a buffer is up to a third larger than its body
	s, shadow := ownCluster.mirroredImport(t)
	c, body := s.client(t, http1), strings.Repeat("x", 1<<20)
	for range 2 { // the budget comes back, also from bodies that turn out too large
		hold, before := make(chan struct{}), s.sum(t, mirroredRequests)
		copied := len(shadow.seen())
		shadow.set(func() { shadow.hold = hold })
		for range sent {
			c.post(t, io.MultiReader(strings.NewReader(body+"x"))).wantPod(t, s.parent)
			c.post(t, strings.NewReader(body)).wantPod(t, s.parent)
		}
		c.post(t, strings.NewReader("small")).wantPod(t, s.parent)
		close(hold)
		s.awaitSum(t, before+2*sent+1, mirroredRequests)
		bodies := map[string]int{}
		for _, got := range shadow.seen()[copied:] {
			bodies[got.body]++
		}
		if n := bodies[body]; n < least || n > most || bodies["small"] != 1 || len(bodies) != 2 {
			t.Fatalf("%d large and %d small copies, of %d kinds", n, bodies["small"], len(bodies))
		}
	}
}
