package gateway_test

import (
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/gateway"
)

// A cluster behind a firewall dials out, and nobody dials it.
func TestClusterThatCanOnlyDialOutTakesMoreThanItsWarmTunnels(t *testing.T) {
	t.Parallel()
	ca := identitytest.NewCA(t, domain)
	consumer := start(t, ca, "eu-west")
	east := start(t, ca, "us-east")
	closed := listen(t)
	_ = closed.Close()
	// east has dialled before the consumer's table has its gateway.
	consumer.publish(t, func(x *table.Table) {
		p := peer(east, "")
		p.Gateways = nil
		x.Peers[east.cluster] = p
	})
	east.publish(t, func(x *table.Table) { x.Peers[consumer.cluster] = peer(consumer, consumer.address) })
	east.up(t, 1)
	east.serve(t, endpoint(t, named("east")))
	lent := func() (n int) {
		tunnels, _ := consumer.gw.Accepted()
		for _, v := range tunnels {
			if !v.Beats && !v.Busy && v.Gateway != "" {
				n++
			}
		}
		return n
	}
	await(t, "the tunnels that east keeps warm", func() bool { return lent() >= 2 })
	consumer.publish(t, func(x *table.Table) { x.Peers[east.cluster] = peer(east, closed.Addr().String()) })
	egress := consumer.route(t, "us-east")
	await(t, "the consumer to know that it cannot dial", func() bool { return consumer.gw.Paths()[0].State == table.PathDown })

	held := make([]net.Conn, 5)
	for i := range held[:3] { // one after another
		held[i] = hold(t, egress)
		await(t, "more tunnels", func() bool { return lent() >= 2 })
	}
	var both sync.WaitGroup
	for i := range held[3:] { // and at once
		both.Go(func() {
			c, err := net.Dial("tcp", egress)
			if err != nil {
				t.Error(err)
				return
			}
			held[3+i] = c
			if got, err := talk(c); err != nil || got != "east hello" {
				t.Errorf("%q, %v", got, err)
			}
		})
	}
	both.Wait()
	for _, c := range held {
		if c != nil {
			_ = c.Close()
		}
	}
}

// Whoever stayed with it to the end of its drain would lose the request that is under way then.
func TestRequestsLeaveAGatewayThatOnlyDialsOutWhenThatGoes(t *testing.T) {
	t.Parallel()
	ca := identitytest.NewCA(t, domain)
	consumer := start(t, ca, "eu-west")
	closed := listen(t)
	_ = closed.Close()
	only := func(name string) {
		east := startWith(t, ca, "us-east", func(c *gateway.Config) { c.Instance = name })
		site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Server", name) }))
		t.Cleanup(site.Close)
		east.serve(t, site.Listener.Addr().String())
		east.publish(t, func(x *table.Table) { x.Peers[consumer.cluster] = peer(consumer, consumer.address) })
		east.up(t, 1) // before the consumer knows of it
		consumer.publish(t, func(x *table.Table) {
			p := peer(east, closed.Addr().String())
			p.Gateways[0].Instance = name
			x.Peers[east.cluster] = p
		})
	}
	egress := consumer.route(t, "us-east")
	consumer.publish(t, func(x *table.Table) { r := x.Routes[port]; r.AppProtocol = "http"; x.Routes[port] = r })
	consumer.publish(t, func(x *table.Table) { x.Peers["us-east"] = table.Peer{Cluster: "us-east", TrustDomain: domain} })
	browser := &http.Client{Transport: &http.Transport{}}
	defer browser.CloseIdleConnections()
	for _, name := range []string{"old", "new"} {
		only(name)
		began := time.Now()
		await(t, "an answer by way of "+name, func() bool {
			res, err := browser.Head("http://" + egress)
			return err == nil && res.Body.Close() == nil && res.Header.Get("Server") == name
		})
		if took := time.Since(began); took > 20*time.Second {
			t.Errorf("it took %s, as for any connection that is renewed", took)
		}
	}
}
