package gateway_test

import (
	"context"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/gateway"
)

// slowLink delays each direction by half of a round trip that may change.
type slowLink struct{ rtt atomic.Int64 }

func (l *slowLink) before(t *testing.T, target string) string {
	t.Helper()
	return endpoint(t, func(near net.Conn) {
		<-time.After(time.Duration(l.rtt.Load())) // TCP's handshake
		far, err := net.Dial("tcp", target)
		if err != nil {
			return
		}
		defer context.AfterFunc(t.Context(), func() { _, _ = far.Close(), near.Close() })()
		var wg sync.WaitGroup
		wg.Go(func() { l.carry(far, near) })
		l.carry(near, far)
		wg.Wait()
	})
}

func (l *slowLink) carry(to, from net.Conn) {
	type segment struct {
		data []byte
		due  time.Time
	}
	underWay := make(chan segment, 1024) // from the reader below, which closes it; far more than a test sends
	go func() {
		defer close(underWay)
		for buf := make([]byte, 16<<10); ; {
			n, err := from.Read(buf)
			if err != nil {
				return
			}
			underWay <- segment{slices.Clone(buf[:n]), time.Now().Add(time.Duration(l.rtt.Load() / 2))}
		}
	}()
	for s := range underWay {
		<-time.After(time.Until(s.due))
		_, _ = to.Write(s.data) // a failure ends the other direction's reader
	}
	_ = to.Close()
}

func TestTrafficLeavesAPathThatQueues(t *testing.T) {
	t.Parallel()
	ca := identitytest.NewCA(t, domain)
	consumer, east, west := start(t, ca, "eu-west"), start(t, ca, "us-east"), start(t, ca, "us-west")
	var between slowLink
	link(t, consumer, east, between.before(t, east.address))
	link(t, consumer, west, west.address)
	east.serve(t, endpoint(t, named("us-east")))
	west.serve(t, endpoint(t, named("us-west")))
	egress := consumer.route(t, "us-east", "us-west")
	consumer.up(t, 2)
	servedBy(t, egress, "us-east")

	between.rtt.Store(int64(350 * time.Millisecond))
	await(t, "a degraded path in the report", func() bool {
		p := consumer.gw.Report().Paths[0]
		return p.Cluster == "us-east" && p.State == table.PathUp && p.Degraded.Symptom == federation.SymptomQueueing
	})
	servedBy(t, egress, "us-west")

	consumer.publish(t, func(x *table.Table) {
		route := x.Routes[port]
		route.Degraded.Off = true
		x.Routes[port] = route
	})
	servedBy(t, egress, "us-east")
}

func TestAPathConnectsThoughItsHandshakeOutlastsTheDialTimeout(t *testing.T) {
	t.Parallel()
	ca := identitytest.NewCA(t, domain)
	consumer := startWith(t, ca, "eu-west", func(c *gateway.Config) { c.AttemptMin = gateway.DefaultConfig().AttemptMin })
	east := start(t, ca, "us-east")
	egress := consumer.route(t, "us-east")
	var between slowLink
	between.rtt.Store(int64(600 * time.Millisecond))
	link(t, consumer, east, between.before(t, east.address))
	east.serve(t, endpoint(t, named("us-east")))
	consumer.up(t, 1)
	if got, err := ask(egress); err != nil || got != "us-east hello" {
		t.Fatalf("%q, %v", got, err)
	}
}

func TestAGatewayThatReachesNobodyAsksItsHTTPClientsToReconnect(t *testing.T) {
	t.Parallel()
	inParallel(t, []httpVersion{http1, h2c}, func(t *testing.T, v httpVersion) {
		s := throughPair.imports(t, httpExport{pods: []string{unusedAddress(t).String()}})
		c := s.client(t, v)
		for range 2 { // the peer's own failures leave the connection alone
			c.get(t, "/").wantOwnError(t)
		}
		s.consumer.publish(t, func(x *table.Table) { x.Peers["us-east"] = peer(s.exporter, unusedAddress(t).String()) })
		await(t, "the only path to be down", func() bool { return s.consumer.gw.Paths()[0].State == table.PathDown })
		c.get(t, "/").wantOwnError(t)
		await(t, "the end of the client's connection", func() bool {
			request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, c.url, nil)
			response, err := c.Do(request)
			if err == nil {
				_ = response.Body.Close()
			}
			return err != nil
		})
	})
}
