package dnswatch

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"sync"
	"syscall"

	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/setup/clusterdns"
	"github.com/causeway-mesh/causeway/federation/explain"
)

const (
	// maxTried bounds the DNS servers that one query tries, and the gateways.
	maxTried = 8
	// gatewayService is the gateways' headless Service.
	gatewayService = "causeway-gateway"
)

// tryNodes tries the ready DNS servers and gateways at their pods' addresses. It returns nil if it knows none.
func (w *Watcher) tryNodes(ctx context.Context) *explain.NodeNetwork {
	reader := w.reader.Load()
	if len(w.nameservers) == 0 || reader == nil {
		return nil
	}
	servers := w.readyPods(ctx, *reader, clusterdns.ServiceName, 0)
	var gateways []string
	if port, found := unusedEgressPort(ctx, *reader); found {
		gateways = w.readyPods(ctx, *reader, gatewayService, port)
	}
	if len(servers)+len(gateways) == 0 {
		return nil
	}
	overTCP, overUDP, reached := make([]bool, len(servers)), make([]bool, len(servers)), make([]bool, len(gateways))
	var all sync.WaitGroup
	for i, server := range servers {
		all.Go(func() { overTCP[i], overUDP[i] = w.answers(ctx, server) })
	}
	for i, gateway := range gateways {
		all.Go(func() { reached[i] = w.reaches(ctx, gateway) })
	}
	all.Wait()
	out := &explain.NodeNetwork{DNSServers: len(servers), Gateways: len(gateways)}
	for i, server := range servers {
		if !overTCP[i] {
			out.NoTCP = append(out.NoTCP, server)
		} else if !overUDP[i] {
			out.NoUDP = append(out.NoUDP, server)
		}
	}
	for i, gateway := range gateways {
		if !reached[i] {
			out.SilentGateways = append(out.SilentGateways, gateway)
		}
	}
	return out
}

// reaches takes a refusal for an answer of the pod: security groups drop what they do not admit.
func (w *Watcher) reaches(ctx context.Context, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, attempts*w.timeout)
	defer cancel()
	conn, err := w.dial(ctx, "tcp", address)
	if err == nil {
		_ = conn.Close()
	}
	return err == nil || errors.Is(err, syscall.ECONNREFUSED)
}

// unusedEgressPort returns a port of the gateways' range for imports whose connections would be no call to a service.
func unusedEgressPort(ctx context.Context, reader client.Reader) (port int32, found bool) {
	var list discoveryv1.EndpointSliceList
	if err := reader.List(ctx, &list, client.MatchingLabels{discoveryv1.LabelManagedBy: api.ManagedBy}, client.UnsafeDisableDeepCopy); err != nil {
		return 0, false // the cache is closed, which the query of the zone reports
	}
	used := sets.New[int32]()
	for i := range list.Items {
		for _, p := range list.Items[i].Ports {
			used.Insert(ptr.Deref(p.Port, 0))
		}
	}
	for port = api.EgressPortMax; used.Has(port); {
		port--
	}
	return port, port >= api.EgressPortMin
}

// readyPods are those of a Service in Causeway's namespace, sorted, as ip:port. The port 0 stands for their first one.
func (w *Watcher) readyPods(ctx context.Context, reader client.Reader, service string, port int32) (out []string) {
	var list discoveryv1.EndpointSliceList
	if err := reader.List(ctx, &list, client.InNamespace(w.namespace), client.MatchingLabels{discoveryv1.LabelServiceName: service}); err != nil {
		return nil // the cache is closed
	}
	for _, slice := range list.Items {
		for _, e := range slice.Endpoints {
			if len(slice.Ports) > 0 && len(e.Addresses) > 0 && ptr.Deref(e.Conditions.Ready, true) {
				out = append(out, net.JoinHostPort(e.Addresses[0], strconv.Itoa(int(cmp.Or(port, ptr.Deref(slice.Ports[0].Port, 0))))))
			}
		}
	}
	slices.Sort(out)
	out = slices.Compact(out)
	return out[:min(len(out), maxTried)]
}
