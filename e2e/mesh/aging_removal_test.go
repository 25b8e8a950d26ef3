package mesh_test

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/federation/trust/join"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

// removeGuest lets a further member join and export, and removes it while it runs. A removed name is gone for good,
// so each guest has its own.
func (a *aging) removeGuest(t *testing.T, author string) {
	a.guests++
	name := fmt.Sprint("guest-", a.guests)
	guest, stop := a.startGuest(t, a.admitGuest(t, name))
	defer stop()
	eventually(t, agingLimit, func() string {
		if _, err := guest.SetExport(t.Context(), federation.Export{
			Cluster: federation.ClusterName(name), Service: federation.ServiceName{Namespace: "shop", Name: "offers"},
			Ports: []federation.ExportedPort{{Name: "web", Port: 80, Protocol: federation.TCP}},
		}); err != nil {
			return fmt.Sprintf("the export of %s: %v", name, err)
		}
		return ""
	})
	for _, cluster := range agingClusters {
		polltest.AwaitFor(t, agingLimit, cluster+" to import from "+name, func() bool {
			leader, _, err := a.statuses(t, cluster)
			return err == nil && slices.ContainsFunc(leader.Services, func(s explain.Service) bool {
				return slices.ContainsFunc(s.Candidates, func(c explain.Candidate) bool { return c.Cluster == name })
			})
		})
	}
	polltest.AwaitFor(t, agingLimit, name+" to gossip", func() bool { return guest.View().Gossip.Alive > 0 })
	a.run(t, author, "cluster", "remove", name, "--yes")
	a.awaitStatus(t)
}

func (a *aging) dialAsGuest(ctx context.Context, address string) (net.Conn, error) {
	return a.world.Site(agingNode).Dial(ctx, "tcp", address)
}

// admitGuest redeems a token, as an operator does.
func (a *aging) admitGuest(t *testing.T, name string) engine.Settings {
	token := a.invite(t, name)
	ca := identitytest.NewCA(t, federation.ClusterTrustDomain(mesh.Federation, token.Cluster))
	s := engine.Settings{
		Federation: mesh.Federation, Cluster: token.Cluster, Region: federation.Region(name), TrustDomain: ca.Domain(), InstanceID: name,
		Bundles:          map[federation.TrustDomain][]byte{ca.Domain(): ca.Bundle()},
		GatewayAddresses: []federation.GatewayAddress{{Instance: "gateway", Address: a.world.Site(agingNode).GatewayAddr(9).String() + ":15443"}},
	}
	s.CertPEM, s.KeyPEM = ca.Issue(identity.ID{TrustDomain: s.TrustDomain, Federation: s.Federation, Cluster: s.Cluster, Role: identity.RoleOperator})
	var err error
	s.StoreKey, err = pki.NewKey()
	noError(t, err)
	request, err := pki.NewRequest(s.StoreKey, name)
	noError(t, err)
	var welcome join.Welcome
	eventually(t, agingLimit, func() string {
		if welcome, err = join.Redeem(t.Context(), token, token.Inviter.Addresses[0], join.Newcomer{
			CertPEM: s.CertPEM, KeyPEM: s.KeyPEM, Bundle: ca.Bundle(), InstanceID: name, StoreRequest: request, Region: s.Region, Installation: name, Dial: a.dialAsGuest,
		}); err != nil {
			return fmt.Sprintf("the admission of %s: %v", name, err)
		}
		return ""
	})
	for domain, bundle := range welcome.Bundles {
		s.Bundles[domain] = []byte(bundle)
	}
	s.Authors, s.StoreEndpoints, s.StoreServerName = welcome.Authors, welcome.Store.Endpoints, welcome.Store.ServerName
	s.StoreCA, s.StoreCert = []byte(welcome.Store.CA), []byte(welcome.Store.Certificate)
	return s
}

// startGuest runs an operator's engine in this process. It has no API server, and its gossip listens in the place of a gateway.
func (a *aging) startGuest(t *testing.T, s engine.Settings) (guest *engine.Engine, stop func()) {
	guest = engine.New(engine.DefaultConfig(), engine.Deps{
		Identity: identity.NewSource(), Log: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry(), Dial: a.dialAsGuest, DialStore: a.dialAsGuest,
		ListenGossip: func() (net.Listener, error) {
			return a.world.Site(agingNode).Listen("tcp", s.GatewayAddresses[0].Address)
		},
		Publish: func(table.Table) {}, Silence: func() {}, Superseded: func(uint64) {},
	})
	guest.SetEgressPorts(map[federation.ServicePort]routing.EgressPort{})
	noError(t, guest.Configure(s))
	guest.Lead(1)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = guest.Run(ctx) }) // a failure shows in what the act waits for
	return guest, func() { cancel(); running.Wait() }
}
