package dnswatch

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/setup/clusterdns"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// A diagnosis has two steps of attempts × attemptTimeout, which must fit into adminapi.QueryTimeout.
const (
	attempts       = 2
	attemptTimeout = 2 * time.Second
)

const (
	zone = clusterdns.Zone + "."
	// primary is the server that CoreDNS names in the zone's SOA record. A provider's own zone names another.
	primary = "ns.dns." + zone
)

// Nameservers returns the servers in a resolv.conf, as host:port. An empty path has none.
func Nameservers(path string) ([]string, error) {
	if path == "" {
		return nil, nil
	}
	config, err := dns.ClientConfigFromFile(path)
	if err != nil {
		return nil, fmt.Errorf("reading the pod's name servers: %w", err)
	}
	var out []string
	for _, server := range config.Servers {
		out = append(out, net.JoinHostPort(server, config.Port))
	}
	return out, nil
}

// diagnose asks for the zone's SOA record, which exists without any import and has the TTL of the other
// records. The TXT record dns-version has a TTL of 8 hours, so a cache would hide an outage.
func (w *Watcher) diagnose(ctx context.Context, service netip.AddrPort) explain.DNS {
	reply := w.ask(ctx, "udp", w.nameservers, zone, dns.TypeSOA)
	if ours(reply) {
		return explain.DNS{Resolves: true, Reason: api.ReasonResolved, Message: "the operator's pod resolves " + clusterdns.Zone + " through the cluster's DNS"}
	}
	if reply != nil && (reply.Rcode == dns.RcodeSuccess || reply.Rcode == dns.RcodeNameError) {
		return notForwarded("the cluster's DNS does not forward " + clusterdns.Zone + " to Causeway: it does not know the zone, or has it from another server")
	}
	// An error or silence may come from our servers, from an upstream resolver, or from the cluster's DNS itself.
	var overTCP, overUDP bool
	var both sync.WaitGroup
	both.Go(func() { overTCP, overUDP = w.answers(ctx, service.String()) })
	if reply == nil {
		// The cluster's DNS answers for a cluster IP by itself, whatever the cluster's domain is.
		reverse, _ := dns.ReverseAddr(service.Addr().String()) // fails only for what is no address
		reply = w.ask(ctx, "udp", w.nameservers, reverse, dns.TypePTR)
	}
	both.Wait()
	switch {
	case reply == nil:
		return explain.DNS{
			Reason: api.ReasonClusterDNSUnreachable, Message: "the cluster's DNS at " + strings.Join(w.nameservers, ", ") + " does not answer the operator's pod, for its own zones either",
			Remedy: "Check the cluster's DNS pods, and that no NetworkPolicy keeps the operators from them.",
		}
	case overTCP && !overUDP:
		return explain.DNS{
			Reason: api.ReasonNotForwarded, Message: fmt.Sprintf("%s does not resolve, and Causeway's DNS servers answer at %s over TCP, but not over UDP", clusterdns.Zone, service),
			Remedy: "Run `causewayctl dns install`, whose rule for CoreDNS forwards over TCP, or admit UDP to port 1053 between all nodes.",
		}
	case !overUDP:
		return explain.DNS{
			Reason: api.ReasonServersUnreachable, Message: fmt.Sprintf("%s does not resolve, and Causeway's DNS servers do not answer at %s", clusterdns.Zone, service),
			Remedy: fmt.Sprintf("Run `causewayctl dns check`, and see `kubectl --namespace %s describe pods --selector app.kubernetes.io/name=%s`. "+
				"If they are ready, admit TCP to port 1053 between all nodes.", w.namespace, clusterdns.ServiceName),
		}
	}
	return notForwarded(fmt.Sprintf("Causeway's DNS servers answer at %s, but the cluster's DNS does not forward %s to them, or cannot reach them", service, clusterdns.Zone))
}

func notForwarded(message string) explain.DNS {
	return explain.DNS{
		Reason: api.ReasonNotForwarded, Message: message,
		Remedy: "Run `causewayctl dns install`; the cluster's DNS loads the rule within two minutes. If the rule is there or is undone again, see docs/reference/dns.md#monitoring. " +
			"Where the cluster's DNS cannot forward, as Cloud DNS for GKE, give each import a cluster.local name with `causewayctl bind NAMESPACE/SERVICE`.",
	}
}

// answers says over which protocols one of our servers answers.
func (w *Watcher) answers(ctx context.Context, server string) (overTCP, overUDP bool) {
	var both sync.WaitGroup
	both.Go(func() { overTCP = ours(w.ask(ctx, "tcp", []string{server}, zone, dns.TypeSOA)) })
	overUDP = ours(w.ask(ctx, "udp", []string{server}, zone, dns.TypeSOA))
	both.Wait()
	return overTCP, overUDP
}

// ask returns nil if there is no reply. Like a pod's resolver, it tries the next server only then.
func (w *Watcher) ask(ctx context.Context, network string, servers []string, name string, kind uint16) *dns.Msg {
	client := dns.Client{Net: network, Timeout: w.timeout}
	for i := range attempts {
		if reply, _, err := client.ExchangeContext(ctx, new(dns.Msg).SetQuestion(name, kind), servers[i%len(servers)]); err == nil {
			return reply
		}
	}
	return nil
}

func ours(reply *dns.Msg) bool {
	if reply == nil || len(reply.Answer) == 0 {
		return false
	}
	soa, ok := reply.Answer[0].(*dns.SOA)
	return ok && strings.EqualFold(soa.Ns, primary)
}
