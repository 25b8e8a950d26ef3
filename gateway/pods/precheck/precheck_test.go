package precheck

import (
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/pods/picker"
)

// pod answers with a status, after a delay.
type pod struct {
	status int
	delay  time.Duration
}

func TestALookAsksWhatCallersWouldGet(t *testing.T) {
	well, sick, hung := pod{status: 200}, pod{status: 500}, pod{200, time.Hour}
	slow, slower := pod{200, 2500 * time.Millisecond}, pod{200, 3500 * time.Millisecond}
	for name, c := range map[string]struct {
		// The pods answer as before until the export's health check has had a round.
		before, then []pod
		fails        bool
	}{
		"a sick pod that is avoided":      {[]pod{well, sick}, []pod{well, sick}, false},
		"only sick pods":                  {[]pod{sick, sick}, []pod{sick, sick}, true},
		"a pod that has just fallen sick": {[]pod{well, well}, []pod{well, sick}, true},
		"a check that has become slow":    {[]pod{well}, []pod{slow}, false},
		"a check that is always slow":     {[]pod{slower}, []pod{slower}, false},
		"a pod that has begun to hang":    {[]pod{well}, []pod{hung}, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			port := federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: "checkout"}, Port: 80}
			served := table.Served{Port: port, Check: federation.HealthCheck{Protocol: federation.CheckHTTP, Path: "/", Interval: time.Minute}}
			var pods atomic.Pointer[[]pod]
			pods.Store(&c.before)
			for i := range c.before {
				server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					select {
					case <-time.After((*pods.Load())[i].delay):
						w.WriteHeader((*pods.Load())[i].status)
					case <-r.Context().Done():
					}
				}))
				t.Cleanup(server.Close)
				served.Endpoints = append(served.Endpoints, server.Listener.Addr().String())
			}
			watch, checked := picker.New(slog.New(slog.DiscardHandler)), make(chan struct{}, 8)
			t.Cleanup(watch.Close)
			watch.Check(map[federation.ServicePort]table.Served{port: served}, func() { checked <- struct{}{} })
			<-checked
			pods.Store(&c.then)
			got := New(nil, watch, nil).repeat(t.Context(), served, federation.OrderedCheck{Port: port, Health: served.Check})
			if got.Fails() != c.fails || got.Proves() == c.fails {
				t.Errorf("%+v", got)
			}
		})
	}
}

func TestADialFindsAServerThatHangsBehindItsKernel(t *testing.T) {
	t.Parallel()
	frozen, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = frozen.Close() }()
	well := httptest.NewServer(nil)
	defer well.Close()
	for at, fails := range map[net.Addr]bool{frozen.Addr(): true, well.Listener.Addr(): false} {
		served := table.Served{Endpoints: []string{at.String()}}
		if got := New(nil, new(picker.Watch), nil).repeat(t.Context(), served, federation.OrderedCheck{AppProtocol: "tcp"}); got.Fails() != fails || got.Sent != dials {
			t.Errorf("%+v", got)
		}
	}
}
