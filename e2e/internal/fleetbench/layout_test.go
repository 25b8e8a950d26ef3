//go:build bench

package fleetbench

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/e2e/wan"
	"github.com/causeway-mesh/causeway/federation"
)

const (
	// homeName and trustDomain are those of the MeshFederation in config/samples.
	homeName    = "eu-west"
	trustDomain = "mesh.example.org"
	namespace   = "fleet"
	// gatewaysPerPeer and endpointsPerExport describe each peer.
	gatewaysPerPeer    = 2
	endpointsPerExport = 3
)

// region is a site of the emulated network with a third of the peers.
type region struct {
	name   wan.Site
	prefix netip.Prefix
	rtt    time.Duration // to the measured cluster
}

// regions are ordered as the measured cluster's routes try them.
var regions = []region{
	{"near", netip.MustParsePrefix("10.51.0.0/16"), 20 * time.Millisecond},
	{"middle", netip.MustParsePrefix("10.52.0.0/16"), 70 * time.Millisecond},
	{"far", netip.MustParsePrefix("10.53.0.0/16"), 140 * time.Millisecond},
}

// worldConfig has the measured cluster, and a site for each region.
func worldConfig() testbed.Config {
	cfg := testbed.Config{
		Clusters: []testbed.ClusterConfig{{Name: homeName, Region: homeName, Zone: homeName + "-1a", Prefix: netip.MustParsePrefix("10.30.0.0/16")}},
		Sites:    map[wan.Site]netip.Prefix{},
		Matrix:   wan.DefaultMatrix(),
	}
	for _, r := range regions {
		cfg.Sites[r.name], cfg.Matrix[wan.Direction{From: homeName, To: r.name}] = r.prefix, r.rtt
	}
	return cfg
}

// placement is where a peer is, and what it exports.
type placement struct {
	name    federation.ClusterName
	region  region
	index   int // within the region
	exports []federation.ServicePort
}

// layOut deals the peers out to the regions. One peer of each region exports each service.
func layOut(peers, services int) []placement {
	all := make([]placement, peers)
	members := make([][]*placement, len(regions))
	for i := range all {
		r := i % len(regions)
		all[i] = placement{name: federation.ClusterName(fmt.Sprintf("peer-%03d", i)), region: regions[r], index: len(members[r])}
		members[r] = append(members[r], &all[i])
	}
	for s := range services {
		port := federation.ServicePort{Service: federation.ServiceName{Namespace: namespace, Name: fmt.Sprintf("service-%04d", s)}, Port: 80}
		for _, of := range members {
			exporter := of[s%len(of)]
			exporter.exports = append(exporter.exports, port)
		}
	}
	return all
}
