package dnswatch

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/setup/clusterdns"
	"github.com/causeway-mesh/causeway/federation/explain"
)

const (
	// interval is the time between two rounds, and the limit of one.
	interval = 10 * time.Second
	// failedRounds in a row make a failure: half a minute, which outlasts a restart of a DNS pod.
	failedRounds = 4
	// setupTime is how long a new installation has to add the forwarding rule, and the cluster's DNS to load it.
	setupTime = 5 * time.Minute
)

var errNotStarted = errors.New("the operator's controllers have not started")

// Watcher outlives the managers that run it, one at a time.
type Watcher struct {
	nameservers []string
	namespace   string
	timeout     time.Duration // of one attempt
	dial        func(ctx context.Context, network, address string) (net.Conn, error)

	// reader is the latest manager's cache.
	reader atomic.Pointer[client.Reader]
	// result is nil until it is known. One without a status says that nothing is watched.
	result   atomic.Pointer[metav1.Condition]
	failures int // rounds in a row; round only
}

// New returns a Watcher of the DNS servers in Causeway's namespace. nameservers are the pod's, and empty
// outside a pod. The metric is registered with reg, unless that is nil.
func New(nameservers []string, namespace string, reg prometheus.Registerer) *Watcher {
	w := &Watcher{nameservers: nameservers, namespace: namespace, timeout: attemptTimeout, dial: new(net.Dialer).DialContext}
	promauto.With(reg).NewGaugeFunc(prometheus.GaugeOpts{
		Name: "causeway_dns_failing_state",
		Help: "1 while this operator cannot resolve clusterset.local through the cluster's DNS, as the condition DNSReady says. 0 where DNS is not watched.",
	}, func() float64 {
		if c := w.Condition(); c != nil && c.Status == metav1.ConditionFalse {
			return 1
		}
		return 0
	})
	return w
}

// Name is the watcher's name in logs.
func (w *Watcher) Name() string { return "dnswatch" }

// Register adds the watcher to mgr.
func (w *Watcher) Register(mgr ctrl.Manager) error {
	var reader client.Reader = mgr.GetClient()
	w.reader.Store(&reader)
	return mgr.Add(w)
}

// NeedLeaderElection is false, so that a change of leader does not start the count of failures anew.
func (w *Watcher) NeedLeaderElection() bool { return false }

// Start blocks until ctx ends.
func (w *Watcher) Start(ctx context.Context) error {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		w.round(ctx, time.Now())
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// Condition returns the status, reason and message of DNSReady. They are empty where nothing is watched.
// It returns nil while this replica has no result, and an earlier leader's should stay.
func (w *Watcher) Condition() *metav1.Condition { return w.result.Load() }

// Query resolves the zone now, and tries the network between the nodes. It does not change the condition.
func (w *Watcher) Query(ctx context.Context) (explain.DNS, error) {
	nodes := make(chan *explain.NodeNetwork, 1) // never full: it gets one value
	go func() { nodes <- w.tryNodes(ctx) }()
	result, _, err := w.query(ctx)
	result.Nodes = <-nodes
	return result, err
}

// query also returns when the Service was created.
func (w *Watcher) query(ctx context.Context) (explain.DNS, time.Time, error) {
	if len(w.nameservers) == 0 {
		return explain.DNS{}, time.Time{}, nil
	}
	reader := w.reader.Load()
	if reader == nil {
		return explain.DNS{}, time.Time{}, errNotStarted
	}
	var service corev1.Service
	if err := (*reader).Get(ctx, client.ObjectKey{Namespace: w.namespace, Name: clusterdns.ServiceName}, &service); client.IgnoreNotFound(err) != nil {
		return explain.DNS{}, time.Time{}, fmt.Errorf("reading Service %s/%s: %w", w.namespace, clusterdns.ServiceName, err)
	}
	address := udpAddress(&service)
	if !address.IsValid() {
		return explain.DNS{}, time.Time{}, nil
	}
	return w.diagnose(ctx, address), service.CreationTimestamp.Time, ctx.Err()
}

// udpAddress is not valid for a Service that does not exist.
func udpAddress(service *corev1.Service) netip.AddrPort {
	for _, p := range service.Spec.Ports {
		if ip, err := netip.ParseAddr(service.Spec.ClusterIP); err == nil && p.Protocol == corev1.ProtocolUDP {
			return netip.AddrPortFrom(ip, uint16(p.Port)) //nolint:gosec // the API server admits only 1 to 65535
		}
	}
	return netip.AddrPort{}
}

func (w *Watcher) round(ctx context.Context, now time.Time) {
	ctx, cancel := context.WithTimeout(ctx, interval)
	defer cancel()
	found, installed, err := w.query(ctx)
	if err != nil {
		return // the manager stops, or its cache is not filled yet: that says nothing about DNS
	}
	result := metav1.Condition{Reason: found.Reason, Message: found.Message}
	switch {
	case found.Reason == "":
		w.failures = 0
	case found.Resolves:
		w.failures, result.Status = 0, metav1.ConditionTrue
	default:
		w.failures++
		result.Status, result.Message = metav1.ConditionFalse, found.Message+". "+found.Remedy
		if w.failures < failedRounds {
			return
		}
		if now.Sub(installed) < setupTime {
			result.Status, result.Reason, result.Message = metav1.ConditionUnknown, api.ReasonPending, "the installation is new, and "+result.Message
		}
	}
	w.result.Store(&result)
}
