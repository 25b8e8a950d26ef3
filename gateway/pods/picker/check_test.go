package picker

import (
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/pods/endpoint"
)

var checkedPort = federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: "checkout"}, Port: 80}

func TestAVerdictChangesAfterTwoFailuresOrThreePasses(t *testing.T) {
	served := table.Served{Port: checkedPort, Endpoints: []string{"10.0.0.1:80"}}
	outcomes := map[rune]error{'+': nil, '-': errors.New("status 500"), '?': syscall.EMFILE, '~': errOwnLag}
	for checks, want := range map[string]string{"+-+--++-+++": "++++------+", "-+++": "---+", "+???": "++++", "+~~~": "++++"} {
		got, result := "", new(checkResult)
		for _, c := range checks {
			result = result.next(served, map[string]error{served.Endpoints[0]: outcomes[c]})
			got += string("+-"[result.Failing])
		}
		if got != want {
			t.Errorf("after %s the verdicts are %s, want %s", checks, got, want)
		}
	}
}

func TestGatewaysThatStartApartCheckTogether(t *testing.T) {
	served := table.Served{Port: checkedPort, Check: federation.HealthCheck{Interval: time.Second}}
	start := time.Unix(1_700_000_000, 0)
	a, b := nextRound(served, start), nextRound(served, start.Add(7321*time.Millisecond))
	if b.Sub(a)%time.Second != 0 || nextRound(served, a.Add(time.Millisecond)).Sub(a) != time.Second {
		t.Errorf("the rounds are at %v and %v", a, b)
	}
}

// checkedPod is a server whose health a test sets.
type checkedPod struct {
	*httptest.Server
	ill atomic.Bool
}

// checking runs a check against n pods. await waits until so many of them fail.
func checking(t *testing.T, n int) (w *Watch, served table.Served, pods []*checkedPod, await func(failing uint32)) {
	t.Helper()
	served = table.Served{Port: checkedPort, Check: federation.HealthCheck{Protocol: federation.CheckHTTP, Path: "/", Interval: 100 * time.Millisecond}}
	for range n {
		p := new(checkedPod)
		p.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if p.ill.Load() {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		}))
		t.Cleanup(p.Close)
		pods, served.Endpoints = append(pods, p), append(served.Endpoints, p.Listener.Addr().String())
	}
	w, changed := New(slog.New(slog.DiscardHandler)), make(chan struct{}, 1)
	t.Cleanup(w.Close)
	w.Check(map[federation.ServicePort]table.Served{checkedPort: served}, func() {
		select {
		case changed <- struct{}{}:
		default:
		}
	})
	return w, served, pods, func(failing uint32) {
		t.Helper()
		for {
			if r := w.Checks()[checkedPort.Service]; r.Checked > 0 && r.Failing == failing {
				return
			}
			select {
			case <-changed:
			case <-time.After(30 * time.Second):
				t.Fatalf("want %d failing, got %+v", failing, w.Checks())
			}
		}
	}
}

// setAside lists the endpoints that others precede.
func setAside(w *Watch, served table.Served) (aside []string) {
	s := w.lock(&served, time.Since(epoch))
	defer s.mu.Unlock()
	for _, address := range served.Endpoints {
		if !slices.Contains(s.best(0), address) {
			aside = append(aside, address)
		}
	}
	return aside
}

func reached(t *testing.T, w *Watch, served table.Served) string {
	t.Helper()
	c, err := w.Connect(t.Context(), served, endpoint.Request{}, endpoint.Wait{Patience: time.Second, Over: func(error) bool { return false }})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	return c.Remote().String()
}

func TestPodsThatFailTheCheckAreSetAsideUnlessAllDo(t *testing.T) {
	w, served, pods, await := checking(t, 4)
	for _, ill := range []uint32{0, 3, 4, 0} {
		for i, p := range pods {
			p.ill.Store(uint32(i) < ill)
		}
		await(ill)
		aside := served.Endpoints[:ill%4]
		if got := setAside(w, served); !slices.Equal(got, aside) {
			t.Errorf("%d are ill: aside are %v, want %v", ill, got, aside)
		}
		for range 10 {
			if got := reached(t, w, served); slices.Contains(aside, got) {
				t.Errorf("%d are ill: a client has reached %s", ill, got)
			}
		}
	}
	if w.Check(nil, nil); w.Checks() != nil {
		t.Errorf("a check that has ended has results: %v", w.Checks())
	}
}

func TestAPodThatFailsTheCheckServesWhenTheOthersRefuse(t *testing.T) {
	w, served, pods, await := checking(t, 2)
	pods[0].ill.Store(true)
	await(1)
	w.checks[checkedPort.Service].stop() // the verdicts stay as they are
	pods[1].Close()
	if got := reached(t, w, served); got != served.Endpoints[0] {
		t.Errorf("reached %s", got)
	}
}

func TestAFailingPodIsSetAsideOnEveryPortOfItsService(t *testing.T) {
	w, c := New(slog.New(slog.DiscardHandler)), new(check)
	defer w.Close()
	c.served.Store(&table.Served{Port: checkedPort, Endpoints: []string{"10.0.0.1:8008", "[fd00::2]:8008"}})
	c.result.Store(new(checkResult).next(*c.served.Load(), map[string]error{"10.0.0.1:8008": nil, "[fd00::2]:8008": errors.New("status 503")}))
	w.checks = checks{checkedPort.Service: c}
	sql := table.Served{Port: federation.ServicePort{Service: checkedPort.Service, Port: 5432}, Endpoints: []string{"10.0.0.1:5432", "10.0.0.3:5432", "[fd00::2]:5432"}}
	if got := setAside(w, sql); !slices.Equal(got, sql.Endpoints[2:]) {
		t.Errorf("aside are %v", got)
	}
	if sql.Endpoints = sql.Endpoints[2:]; setAside(w, sql) != nil {
		t.Error("the port's last pod is set aside")
	}
}
