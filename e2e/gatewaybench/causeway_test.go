//go:build bench

package gatewaybench

import (
	"context"
	"log/slog"
	"net"
	"strconv"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/callerfeed"
	"github.com/causeway-mesh/causeway/federation/dataplane/routefeed"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
)

func service(name string) federation.ServicePort {
	return federation.ServicePort{Service: federation.ServiceName{Namespace: "bench", Name: name}, Port: 80}
}

// causeway is our own pair, at shipped defaults: two causeway-gateway processes, each fed
// by an operator's feed as in a cluster.
func (w *world) causeway() *pair {
	w.t.Helper()
	safe, ingress := w.addresses()
	early, back := w.addresses()
	p := &pair{name: "causeway", address: safe, early: early, ingress: ingress}
	peer := func(c federation.ClusterName, address string) map[federation.ClusterName]table.Peer {
		return map[federation.ClusterName]table.Peer{c: {Cluster: c, Region: federation.Region(c), TrustDomain: domain,
			Gateways: []federation.GatewayAddress{{Instance: "gw-" + string(c), Address: address}}}}
	}
	safePort, earlyPort := service("safe"), service("early")
	served := map[federation.ServicePort]table.Served{}
	for _, sp := range []federation.ServicePort{safePort, earlyPort} {
		served[sp] = table.Served{Port: sp, Endpoints: []string{w.endpoint}}
	}
	tiers := []table.Tier{{Region: "east", Targets: []table.Target{{Cluster: east, Weight: 1, Share: 1000}}}}
	westListen := net.JoinHostPort(w.west.ip, portOf(back))
	p.receive = w.gateway(w.east, east, ingress, table.Table{Peers: peer(west, westListen), Served: served})
	p.egress = w.gateway(w.west, west, westListen, table.Table{Peers: peer(east, ingress), Routes: map[federation.ServicePort]table.Route{
		safePort:  {Port: safePort, EgressPort: number(safe), Tiers: tiers},
		earlyPort: {Port: earlyPort, EgressPort: number(early), Tiers: tiers, EarlyData: true},
	}})
	w.await(safe)
	w.await(early)
	return p
}

func portOf(address string) string {
	_, port, _ := net.SplitHostPort(address)
	return port
}

func number(address string) uint16 {
	n, _ := strconv.ParseUint(portOf(address), 10, 16)
	return uint16(n) //nolint:gosec // 16 bits were asked for
}

// gateway starts one, and what feeds it with its table.
func (w *world) gateway(p place, c federation.ClusterName, listen string, table table.Table) proxy {
	w.t.Helper()
	started, _ := w.fedGateway(*program, p, c, listen, table)
	return started
}

// fedGateway starts a gateway of the given binary, and returns its operator too.
func (w *world) fedGateway(binary string, p place, c federation.ClusterName, listen string, routes table.Table) (proxy, *operator) {
	w.t.Helper()
	l, err := p.listen()
	if err != nil {
		w.t.Fatal(err)
	}
	o := &operator{cluster: c, callers: callerfeed.NewPublisher(nil), reports: make(chan table.GatewayReport, 1)}
	o.feed = routefeed.NewServer(routefeed.ServerDeps{
		TLS: w.ca.Source(id(c, identity.RoleOperator)).ServerConfig(identity.Exactly(id(c, identity.RoleGateway))),
		Log: slog.New(slog.DiscardHandler), OnReport: o.keep, OnGone: func(string) {}, Register: o.callers.Register,
	})
	ctx, cancel := context.WithCancel(context.Background())
	w.work.Go(func() { _ = o.feed.Serve(ctx, l) })
	w.t.Cleanup(cancel)
	o.publish(routes)
	admin, err := p.free()
	if err != nil {
		w.t.Fatal(err)
	}
	w.credentials(c)
	args := []string{"--instance", "gw-" + string(c), "--listen", listen, "--advertise", listen, "--local-address", p.ip,
		"--operators", l.Addr().String(), "--identity-dir", w.dir + "/" + string(c), "--admin-address", admin, "--drain-timeout", "1s",
		"--log-level", "error", "--pprof=" + strconv.FormatBool(*profiles != "")}
	if binary == *program {
		args = append(args, strings.Fields(*gatewayFlags)...)
	}
	started := w.run(p, binary, args...)
	started.admin = admin
	return started, o
}
