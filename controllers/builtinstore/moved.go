package builtinstore

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/causeway-mesh/causeway/federation"
)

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

// dialable reports whether an address from another member can be an endpoint. One that the store's
// clients refuse would take the other endpoints with it.
func dialable(address string) bool {
	host, port, err := net.SplitHostPort(address)
	if n, bad := strconv.ParseUint(port, 10, 16); err != nil || bad != nil || n == 0 || (federation.GatewayAddress{Address: address}).OutboundOnly() {
		return false
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.Zone() == "" && address == net.JoinHostPort(host, port)
	}
	return address == host+":"+port && len(validation.IsDNS1123Subdomain(strings.TrimSuffix(strings.ToLower(host), "."))) == 0
}

// seek gives a cluster that has lost the store the addresses that it knows of without the store. It waits
// for that loss, because a change of the endpoints makes the operator connect anew.
func (r *round) seek(ctx context.Context) error {
	if r.engine.View().Store.Connected || len(r.status.Members) == 0 {
		return nil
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
