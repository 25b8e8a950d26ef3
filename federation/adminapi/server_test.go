package adminapi

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/plan"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/version"
)

// fakeEngine leads us-east, in a federation with us-west, unless err is set.
type fakeEngine struct {
	view      reconcile.View
	decisions []routing.Decision
	err       error
	planned   plan.Change
}

func (e *fakeEngine) View() *reconcile.View { return &e.view }

func (e *fakeEngine) Explain(only func(federation.ServicePort) bool) (out []routing.Decision, err error) {
	for _, d := range e.decisions {
		if only == nil || only(d.Port) {
			out = append(out, d)
		}
	}
	return out, e.err
}

func (e *fakeEngine) Plan(c plan.Change) (plan.Plan, error) {
	e.planned = c
	return plan.Plan{}, e.err
}

func (e *fakeEngine) Fleet() (routing.Fleet, error) {
	var fleet routing.Fleet
	fleet.Inputs.Self = "us-east"
	fleet.Inputs.Members = map[federation.ClusterName]federation.Member{
		"us-east": {Name: "us-east", Region: "us-east"}, "us-west": {Name: "us-west", Region: "us-west"},
	}
	return fleet, e.err
}

type fixture struct {
	engine *fakeEngine
	server *Server
	mux    *http.ServeMux
}

func newFixture() fixture {
	f := fixture{engine: &fakeEngine{view: reconcile.View{Self: "us-east"}}, mux: http.NewServeMux()}
	f.server = NewServer(Deps{
		Engine: f.engine, Replica: "op-1", Federation: func() string { return "prod" },
		ParsePolicy: func(author federation.ClusterName, object []byte) (federation.Policy, error) {
			if string(object) != `"valid"` {
				return federation.Policy{}, errors.New("invalid")
			}
			return federation.Policy{ID: federation.PolicyID{Origin: author, Namespace: "shop", Name: "new"}}, nil
		},
	})
	f.server.Register(f.mux)
	return f
}

// do sends a request such as "GET /v1/status".
func (f fixture) do(request, body string) *httptest.ResponseRecorder {
	method, target, _ := strings.Cut(request, " ")
	w := httptest.NewRecorder()
	f.mux.ServeHTTP(w, httptest.NewRequest(method, target, strings.NewReader(body)))
	return w
}

// The routes are spelled out here because released clients use them (invariant 2).
func TestRoutesAndStatusCodes(t *testing.T) {
	for name, c := range map[string]struct {
		request, body string
		engineErr     error
		code          int
		want          string
	}{
		"version":               {"GET /v1/version", "", nil, 200, fmt.Sprintf("{\n  \"version\": %q\n}\n", version.String())},
		"status":                {"GET /v1/status", "", nil, 200, `"replica": "op-1"`},
		"explain":               {"GET /v1/explain?service=shop/checkout", "", nil, 200, "[]\n"},
		"explain of a bad name": {"GET /v1/explain?service=checkout", "", nil, 400, "want namespace/name"},
		"no ignored exports":    {"GET /v1/ignored-exports?service=shop/checkout", "", nil, 200, "[]\n"},
		"ignored of a bad name": {"GET /v1/ignored-exports?service=checkout", "", nil, 400, "checkout"},
		"explain too early":     {"GET /v1/explain", "", engine.ErrNotDecided, 503, engine.ErrNotDecided.Error()},
		"plan":                  {"POST /v1/plan", "{}", nil, 200, `"changes": false`},
		"plan by GET":           {"GET /v1/plan", "", nil, 405, ""},
		"plan without JSON":     {"POST /v1/plan", "x", nil, 400, "reading the request"},
		"plan too long":         {"POST /v1/plan", `{"delete":["` + strings.Repeat("x", explain.MaxPlanBytes) + `"]}`, nil, 413, "too large"},
		"plan of a bad policy":  {"POST /v1/plan", `{"policies":["valid",7]}`, nil, 400, "policy 2: invalid"},
		"plan of a bad delete":  {"POST /v1/plan", `{"delete":["order"]}`, nil, 400, "want namespace/name"},
		"plan at a standby":     {"POST /v1/plan", "{}", engine.ErrNotLeading, 503, engine.ErrNotLeading.Error()},
		"plan that is refused":  {"POST /v1/plan", "{}", errors.New("too many"), 400, "too many"},
		"simulate":              {"POST /v1/simulate", `{"lose":["region=us-west"]}`, nil, 200, `"cluster": "us-east"`},
		"simulate a typo":       {"POST /v1/simulate", `{"lose":["region=us-wset"]}`, nil, 400, "us-wset"},
		"simulate at a standby": {"POST /v1/simulate", "{}", engine.ErrNotLeading, 503, engine.ErrNotLeading.Error()},
	} {
		f := newFixture()
		f.engine.err = c.engineErr
		if w := f.do(c.request, c.body); w.Code != c.code || !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%s: %d %.200s, want %d %s", name, w.Code, w.Body, c.code, c.want)
		}
	}
}

func TestOnePlanOrSimulationAtATime(t *testing.T) {
	f := newFixture()
	f.do("POST /v1/plan", "x")
	if !f.server.planning.TryLock() {
		t.Fatal("a refused request kept the lock")
	}
	for _, request := range []string{"POST /v1/plan", "POST /v1/simulate"} {
		if w := f.do(request, "{}"); w.Code != http.StatusTooManyRequests {
			t.Errorf("%s: %d %s", request, w.Code, w.Body)
		}
	}
}

// Any pod can send a request, so none may cost the operator its memory.
func TestPlanOfManyTinyElementsCostsLittle(t *testing.T) {
	f, body := newFixture(), `{"policies":[0`+strings.Repeat(",0", (explain.MaxPlanBytes-100)/2)+`]}`
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	w := f.do("POST /v1/plan", body)
	runtime.ReadMemStats(&after)
	if spent := after.TotalAlloc - before.TotalAlloc; w.Code != http.StatusBadRequest || spent > 32<<20 {
		t.Errorf("%d with %d bytes allocated, want 400 and at most 32 MiB: %.100s", w.Code, spent, w.Body)
	}
}

// A stale plan that reports no change would let a pipeline continue.
func TestPlanWarnsOfAnUnreachableStore(t *testing.T) {
	for _, c := range []struct {
		store reconcile.StoreStatus
		stale bool
	}{
		{reconcile.StoreStatus{Connected: true, Age: time.Hour}, false},
		{reconcile.StoreStatus{Age: staleAfter - time.Second}, false}, // reconnecting
		{reconcile.StoreStatus{Age: 90 * time.Second, Message: "connection refused"}, true},
	} {
		f := newFixture()
		f.engine.view.Store = c.store
		got := f.do("POST /v1/plan", "{}").Body.String()
		if strings.Contains(got, `"stale"`) != c.stale || c.stale && !strings.Contains(got, "1m30s ago (connection refused)") {
			t.Errorf("%+v: %s", c.store, got)
		}
	}
}
