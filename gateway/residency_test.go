package gateway_test

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

// restrict lets a table's services be in the EU alone, where its own cluster is attested to
// be. The routes stay as they are: what gateways refuse does not hang on them.
func restrict(x *table.Table) {
	bound := []table.BoundResidency{{
		Policy:    federation.PolicyID{Origin: "eu-west", Namespace: "shop", Name: "home"},
		Residency: federation.Residency{AllowedJurisdictions: []federation.Jurisdiction{"EU"}},
	}}
	x.Place = table.Place{Attested: true, Location: federation.Location{Jurisdiction: "EU"}}
	for port, r := range x.Routes {
		r.Residencies = bound
		x.Routes[port] = r
	}
	for key, r := range x.PodRoutes {
		r.Residencies = bound
		x.PodRoutes[key] = r
	}
	for port, s := range x.Served {
		s.Residencies = bound
		x.Served[port] = s
	}
}

func TestTighterResidencyCutsConnectionsAndLetsNoneLeave(t *testing.T) {
	ca := identitytest.NewCA(t, domain)
	p := newPartners(t, ca, ca)
	p.eu.publish(t, restrict)
	p.cutOff(t, 4*time.Second)
}

// The caller's own gateways know of no rule: the one that is called refuses.
func TestReceivingIngressKeepsResidencyByTheCallersCertificate(t *testing.T) {
	ca := identitytest.NewCA(t, domain)
	p := newPartners(t, ca, ca)
	p.east.publish(t, restrict)
	p.cutOff(t, 4*time.Second)
}
