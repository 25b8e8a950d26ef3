package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/setup/clusterdns"
	"github.com/causeway-mesh/causeway/federation/explain"
)

func checkDNS(j judge) []Result {
	if j.DNS.Err != nil {
		return append([]Result{dns.unread(j.DNS.Err)}, checkDNSQuery(j, false)...)
	}
	if len(j.DNS.Value) == 0 {
		return []Result{dns.warn("Causeway's DNS servers are not installed, so names in %s resolve only if you serve them yourself", clusterdns.Zone).
			fix("Install the chart with dns.enabled=true, or apply config/dns. Then run `causewayctl dns install`.")}
	}
	var out []Result
	for _, f := range j.DNS.Value {
		switch {
		case f.OK:
			out = append(out, dns.ok("%s: %s", f.Name, f.Message))
		case requestFailed(f.Err):
			out = append(out, dns.unread(f.Err))
		case f.Err != nil && j.DNSQuery.Err == nil && j.DNSQuery.Value.Resolves:
			out = append(out, dns.ok("%s: the configuration is not understood, but the zone resolves", f.Name))
		case f.Err != nil: // it may well be forwarded by hand
			out = append(out, dns.warn("%s: %s", f.Name, f.Message).fix("Forward %s by hand, and resolve a name from a pod to test it: docs/reference/dns.md", clusterdns.Zone))
		default:
			remedy := cmp.Or(f.Remedy, "see docs/reference/dns.md")
			out = append(out, dns.fail("%s: %s", f.Name, cmp.Or(f.Problem, f.Message)).fix("%s.", explain.Capitalized(remedy)))
		}
	}
	return append(out, checkDNSQuery(j, !slices.ContainsFunc(j.DNS.Value, func(f clusterdns.Finding) bool { return !f.OK }))...)
}

// checkDNSQuery judges the leader's query. configured says that the configuration has no finding.
func checkDNSQuery(j judge, configured bool) []Result {
	query := j.DNSQuery.Value
	switch {
	case j.DNSQuery.Err != nil:
		return []Result{dns.unread(fmt.Errorf("query: %w", j.DNSQuery.Err))}
	case query.Reason == "":
		return nil
	case query.Resolves:
		return []Result{dns.ok("query: %s", query.Message)}
	case configured && query.Reason == api.ReasonNotForwarded && (query.Nodes == nil || len(query.Nodes.NoUDP) == 0): // else the remedy names the firewall
		return []Result{dns.fail("query: %s", query.Message).fix("The rule is there, but has no effect. If it is new, wait two minutes or restart the cluster's DNS. " +
			"Otherwise see docs/reference/dns.md#monitoring. Where the cluster's DNS cannot forward, as Cloud DNS for GKE, " +
			"give each import a cluster.local name with `causewayctl bind NAMESPACE/SERVICE`.")}
	}
	return []Result{dns.fail("query: %s", query.Message).fix("%s", cmp.Or(query.Remedy, "See docs/reference/dns.md#monitoring."))}
}

// requestFailed tells a configuration that could not be read from one that is not understood.
func requestFailed(err error) bool {
	var status apierrors.APIStatus
	var transport *url.Error
	return errors.As(err, &status) || errors.As(err, &transport) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
}

// checkDNSShutdown names the setting outside the chart without which a node drain fails calls. A cluster of one node has no such drain.
func checkDNSShutdown(j judge) []Result {
	pods, f := slices.Concat(j.Operators.Value, j.Gateways.Value), j.DNSShutdown
	pods = slices.DeleteFunc(pods, func(p Pod) bool { return p.Node == "" })
	if f.Remedy == "" || !slices.ContainsFunc(pods, func(p Pod) bool { return p.Node != pods[0].Node }) {
		return nil
	}
	return []Result{dnsShutdown.warn("%s", f.Problem).fix("To prevent that, %s: docs/reference/resilience.md#node-drains", f.Remedy)}
}
