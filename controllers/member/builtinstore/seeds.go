package builtinstore

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/admin"
)

// configMapPeers holds server.Config.PeerHintsFile for this cluster's member, whose pod mounts it.
const configMapPeers = Name + "-peers"

// hints are the URLs of another cluster that it has not registered: those of spec.seeds, and the one that it gossips.
func (r *round) hints(cluster federation.ClusterName) []string {
	var addresses, urls []string
	for _, m := range r.engine.View().Members {
		if m.Name == cluster {
			addresses = append(addresses, m.Advertised)
		}
	}
	for _, seed := range r.owner.Spec.Seeds {
		for _, a := range seed.Addresses {
			if seed.Cluster == string(cluster) {
				addresses = append(addresses, withGatewayPort(string(a)))
			}
		}
	}
	for _, address := range addresses {
		if u := "https://" + address; cluster != r.self && dialable(address) && !slices.Contains(r.gateways(cluster), u) {
			urls = append(urls, u)
		}
	}
	return sorted(urls)
}

func withGatewayPort(address string) string {
	if _, _, err := net.SplitHostPort(address); err == nil {
		return address
	}
	return net.JoinHostPort(strings.Trim(address, "[]"), "15443")
}

// hintPeers tells this cluster's member where else the others may be. Registered addresses count too: the
// quorum may have ended before the members learned them.
func (r *round) hintPeers(ctx context.Context) error {
	if r.cfg.Role == "" || len(r.status.Members) < 2 {
		return nil
	}
	var peers []string
	for _, m := range r.status.Members {
		for _, u := range slices.Concat(r.hints(m.Cluster), r.gateways(m.Cluster)) {
			if m.Cluster != r.self && dialable(strings.TrimPrefix(u, "https://")) {
				peers = append(peers, string(m.Cluster)+"="+u)
			}
		}
	}
	return r.ensureConfigMap(ctx, configMapPeers, r.owner, map[string]string{"peers": strings.Join(peers, ",")})
}

// movePeer gives peers[i] new URLs, and keeps peers up to date. etcd refuses a URL that another member has, so
// where clusters have swapped addresses, the former holder gives it up first.
func (r *round) movePeer(ctx context.Context, peers []admin.Peer, i int, urls []string) error {
	for j, other := range peers {
		registered := r.gateways(federation.ClusterName(other.Name))
		rest := slices.DeleteFunc(slices.Clone(other.URLs), func(u string) bool { return slices.Contains(urls, u) && !slices.Contains(registered, u) })
		if j == i || len(registered) == 0 || len(rest) == len(other.URLs) {
			continue
		}
		if len(rest) == 0 { // a member must have a URL; its open streams stay until it is moved in turn
			rest = []string{fmt.Sprintf("https://%x.invalid:1", other.ID)}
		}
		if err := r.admin.MovePeer(ctx, other.ID, rest); err != nil {
			return err
		}
		peers[j].URLs = rest
	}
	peers[i].URLs = urls
	return r.admin.MovePeer(ctx, peers[i].ID, urls)
}

// The store has the addresses of the gateways through which it is reached. When all of them change at once,
// only gossip or spec.seeds tells of a new one. That is a hint, and the member's certificate proves it.

// advertised returns the hints for the other clusters that run a voting member.
func (r *round) advertised() []string {
	var urls []string
	for _, m := range r.status.Voters() {
		urls = append(urls, r.hints(m.Cluster)...)
	}
	return urls
}

// seek gives a cluster that has lost the store the addresses that it knows of without the store. It waits
// for that loss, because a change of the endpoints makes the operator connect anew.
func (r *round) seek(ctx context.Context) error {
	if r.engine.View().Store.Connected {
		return nil
	}
	if err := r.noteSilent(ctx); err != nil || len(r.status.Members) == 0 {
		return err
	}
	if err := r.hintPeers(ctx); err != nil {
		return err
	}
	urls := r.advertised()
	for _, m := range r.status.Voters() {
		if m.Cluster == r.self {
			urls = append(urls, r.cfg.Endpoint)
		} else {
			urls = slices.Concat(urls, m.Gateways, r.gateways(m.Cluster))
		}
	}
	urls = slices.DeleteFunc(sorted(urls), func(u string) bool { return u == "" })
	if !slices.ContainsFunc(urls, func(u string) bool { return !slices.Contains(r.status.Endpoints, u) }) {
		return nil
	}
	r.status.Endpoints = urls // without earlier hints, so that they cannot pile up
	return r.ensureConfigMap(ctx, ConfigMapStatus, r.owner, r.status.data())
}

// hintsInUse are the advertised URLs among the endpoints. They stay until the registrations have caught up.
func (r *round) hintsInUse() []string {
	return slices.DeleteFunc(r.advertised(), func(u string) bool { return !slices.Contains(r.status.Endpoints, u) })
}
