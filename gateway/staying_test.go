package gateway_test

import (
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func answersWith(status int) illness {
	return illness{http: func(_ int64, w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }}
}

func TestAMoveToAStandbyWithOtherAnswersIsRefused(t *testing.T) {
	t.Parallel()
	b := &brownout{near: failsRequests.start(t), far: answersWith(http.StatusNotFound).start(t), client: &http.Client{Transport: new(http.Transport)}}
	t.Cleanup(b.client.CloseIdleConnections)
	b.httpImport = throughPair.importsWithoutStalls(t, httpExport{pods: []string{b.near.address}, spare: []string{b.far.address}})
	b.near.ill.Store(true)
	b.far.ill.Store(true)
	b.load(t, posts(time.Minute))
	b.await(t, "the veto, and the statuses in the report", func() bool {
		d, got := b.evidence(), b.consumer.gw.Report().Requests[port]
		return d.Moved == 0 && d.Veto.Cluster == "us-west" && d.Veto.Symptom == federation.SymptomDifferent &&
			got["us-east"].Statuses[3] > 0 && got["us-west"].Statuses[2] > 0
	})
}

func TestA429MovesCallsOnlyIfThePolicyNamesIt(t *testing.T) {
	t.Parallel()
	b := throughPair.brownout(t, answersWith(http.StatusTooManyRequests), httpExport{})
	b.near.ill.Store(true)
	b.load(t, posts(time.Minute))
	if b.split(t, 40); b.evidence() != (table.DegradedTarget{}) {
		t.Fatalf("a quota is held against the cluster: %s", b.evidence())
	}
	b.consumer.publish(t, func(x *table.Table) {
		route := x.Routes[port]
		route.FailureCodes = []int{http.StatusTooManyRequests}
		x.Routes[port] = route
	})
	b.await(t, "move", func() bool { return b.evidence().Moved == 1000 })
}

func TestARequestThatHasBrokenTwoConnectionsIsNotTriedAgain(t *testing.T) {
	t.Parallel()
	eachPlacement(t, func(t *testing.T, at placement) {
		var crashes atomic.Int64
		crashing := onPath(illness{http: func(int64, http.ResponseWriter, *http.Request) {
			crashes.Add(1)
			panic(http.ErrAbortHandler)
		}})
		var pods []string
		for range 6 {
			p := crashing.start(t)
			p.ill.Store(true)
			pods = append(pods, p.address)
		}
		s := at.imports(t, httpExport{pods: pods[:3], spare: pods[3:]})
		for _, earlier := range []int{0, 20} { // a pooled connection that breaks may only have been closing
			for range earlier {
				s.once(t, http1, http.MethodGet, "/")
			}
			s.once(t, http1, http.MethodGet, "/odd").wantStatus(t, http.StatusBadGateway)
			if n := crashes.Swap(0); n != 2 {
				t.Errorf("after %d other requests it has crashed %d pods", earlier, n)
			}
		}
	})
}
