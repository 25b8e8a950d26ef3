package routefeed

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

// While operators are replaced, the next leader may be one that nobody has looked up yet.
func TestOperatorsAreLookedUpAtOnceAndOftenAfterAFeedHasEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var looked atomic.Int64
		c, err := NewClient(ClientConfig{Operators: []string{"operators:15010"}}, ClientDeps{Log: discard, Lookup: func(context.Context, string) ([]string, error) {
			looked.Add(1)
			return nil, nil
		}})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		wg.Go(func() { _ = c.Run(ctx) })
		within := func(d time.Duration) int64 {
			before := looked.Load()
			time.Sleep(d)
			synctest.Wait()
			return looked.Load() - before
		}
		if n := within(4 * resolveEvery); n > 5 {
			t.Errorf("%d look-ups in %s while all is quiet", n, 4*resolveEvery)
		}
		time.Sleep(time.Millisecond)
		c.end()
		if n := within(time.Millisecond); n != 1 {
			t.Errorf("%d look-ups at once, want 1", n)
		}
		if n := within(5 * time.Second); n != 10 {
			t.Errorf("%d look-ups in the next 5 s, want 10", n)
		}
		time.Sleep(restlessFor)
		if n := within(4 * resolveEvery); n > 5 {
			t.Errorf("%d look-ups in %s long after", n, 4*resolveEvery)
		}
		cancel()
		wg.Wait()
	})
}

func TestFeedThatHadStoodTellsOfItsEnd(t *testing.T) {
	ca := identitytest.NewCA(t, "d")
	server := NewServer(ServerDeps{
		TLS: ca.Source(ownID(identity.RoleOperator)).ServerConfig(identity.Exactly(ownID(identity.RoleGateway))),
		Log: discard, OnReport: func(table.GatewayReport) {}, OnGone: func(string) {},
	})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	c, err := NewClient(ClientConfig{Operators: []string{l.Addr().String()}}, ClientDeps{
		TLS: ca.Source(ownID(identity.RoleGateway)).ClientConfig(identity.Exactly(ownID(identity.RoleOperator)), ""), Log: discard,
		Report: func() table.GatewayReport {
			return table.GatewayReport{Instance: "gw-1", Level: federation.CurrentLevel}
		}, Apply: func(table.Table) {},
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { _ = server.Serve(ctx, l) })
	c.deps.Report = func() table.GatewayReport {
		stop()
		return table.GatewayReport{Instance: "gw-1", Level: federation.CurrentLevel}
	} // it stands: its first report is due
	_ = c.stream(t.Context(), l.Addr().String())
	wg.Wait()
	if len(c.ended) != 1 {
		t.Error("nobody is told")
	}
	_ = c.stream(t.Context(), l.Addr().String()) // nobody listens any more
	<-c.ended
	if len(c.ended) != 0 {
		t.Error("a feed that never stood tells of its end")
	}
}
