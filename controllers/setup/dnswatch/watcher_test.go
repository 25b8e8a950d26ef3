package dnswatch

import (
	"context"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/miekg/dns"
	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// behaviour is how a server replies; nil is silence.
type behaviour func(query *dns.Msg) *dns.Msg

func silent(*dns.Msg) *dns.Msg { return nil }

func code(rcode int) behaviour {
	return func(query *dns.Msg) *dns.Msg { return new(dns.Msg).SetRcode(query, rcode) }
}

func soaOf(server string) behaviour {
	return func(query *dns.Msg) *dns.Msg {
		reply := new(dns.Msg).SetReply(query)
		reply.Answer = []dns.RR{&dns.SOA{Hdr: dns.RR_Header{Name: zone, Rrtype: dns.TypeSOA, Class: dns.ClassINET}, Ns: server, Mbox: "hostmaster." + zone}}
		return reply
	}
}

var serves = soaOf("ns.dns.clusterset.local.")

// ownZonesOnly is a cluster's DNS that forwards the zone to an address where nothing answers.
func ownZonesOnly(query *dns.Msg) *dns.Msg {
	if query.Question[0].Qtype != dns.TypePTR {
		return nil
	}
	return new(dns.Msg).SetReply(query)
}

func losesTheFirstPacket() behaviour {
	var lost atomic.Bool
	return func(query *dns.Msg) *dns.Msg {
		if !lost.Swap(true) {
			return nil
		}
		return serves(query)
	}
}

// server is a DNS server on loopback.
type server struct {
	address netip.AddrPort
	does    atomic.Value // behaviour
	queries atomic.Int32
}

func newServer(t *testing.T, does behaviour) *server {
	t.Helper()
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s, started := &server{address: conn.LocalAddr().(*net.UDPAddr).AddrPort()}, make(chan struct{})
	s.does.Store(does)
	running := &dns.Server{PacketConn: conn, NotifyStartedFunc: func() { close(started) }, Handler: dns.HandlerFunc(func(w dns.ResponseWriter, query *dns.Msg) {
		s.queries.Add(1)
		if reply := s.does.Load().(behaviour)(query); reply != nil {
			w.WriteMsg(reply)
		}
	})}
	go running.ActivateAndServe()
	<-started
	t.Cleanup(func() { running.Shutdown() })
	return s
}

// rig is a Watcher and its cluster, whose Service causeway-dns has a loopback address: an API server gives none.
type rig struct {
	*Watcher
	client.Reader
	t       *testing.T
	cluster *server
	service *corev1.Service
	slices  []discoveryv1.EndpointSlice
	metrics *prometheus.Registry
	now     time.Time
}

func newRig(t *testing.T, cluster, own behaviour) *rig {
	t.Helper()
	r := &rig{t: t, cluster: newServer(t, cluster), metrics: prometheus.NewRegistry(), now: time.Now()}
	address := newServer(t, own).address
	r.service = &corev1.Service{ObjectMeta: metav1.ObjectMeta{CreationTimestamp: metav1.NewTime(r.now)}, Spec: corev1.ServiceSpec{
		ClusterIP: address.Addr().String(), Ports: []corev1.ServicePort{{Port: int32(address.Port()), Protocol: corev1.ProtocolUDP}},
	}}
	r.Watcher = New([]string{r.cluster.address.String()}, "causeway-system", r.metrics)
	var reader client.Reader = r
	r.reader.Store(&reader)
	return r
}

func (r *rig) Get(_ context.Context, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	if r.service == nil || key.String() != "causeway-system/causeway-dns" {
		return apierrors.NewNotFound(corev1.Resource("services"), key.Name)
	}
	r.service.DeepCopyInto(into.(*corev1.Service))
	return nil
}

func (r *rig) List(_ context.Context, into client.ObjectList, options ...client.ListOption) error {
	list, selector := into.(*discoveryv1.EndpointSliceList), new(client.ListOptions).ApplyOptions(options).LabelSelector
	for _, slice := range r.slices {
		if selector.Matches(labels.Set(slice.Labels)) {
			list.Items = append(list.Items, slice)
		}
	}
	return nil
}

// after runs so many rounds, and wants the condition as "status reason" and the metric after each.
func (r *rig) after(rounds int, want string, metric float64) {
	r.t.Helper()
	for range rounds {
		r.now = r.now.Add(interval)
		r.round(r.t.Context(), r.now)
		got := "undecided"
		if c := r.Condition(); c != nil {
			got = strings.TrimSpace(string(c.Status) + " " + c.Reason)
		}
		families, err := r.metrics.Gather()
		if err != nil {
			r.t.Fatal(err)
		}
		if value := families[0].GetMetric()[0].GetGauge().GetValue(); got != want || value != metric {
			r.t.Fatalf("the condition is %q and the metric %v, want %q and %v", got, value, want, metric)
		}
	}
}

func TestEachFaultHasItsReasonAndRemedy(t *testing.T) {
	for name, c := range map[string]struct {
		cluster, own   behaviour
		reason, remedy string
	}{
		"none":                           {serves, serves, api.ReasonResolved, ""},
		"one lost packet":                {losesTheFirstPacket(), serves, api.ReasonResolved, ""},
		"the rule is gone":               {code(dns.RcodeNameError), silent, api.ReasonNotForwarded, "causewayctl dns install"},
		"so is the upstream resolver":    {code(dns.RcodeServerFailure), serves, api.ReasonNotForwarded, "causewayctl dns install"},
		"the rule has an old address":    {ownZonesOnly, serves, api.ReasonNotForwarded, "causewayctl dns install"},
		"the provider serves the zone":   {soaOf("ns.provider.example."), serves, api.ReasonNotForwarded, "causewayctl bind"},
		"our servers are silent":         {ownZonesOnly, silent, api.ReasonServersUnreachable, "describe pods"},
		"our servers fail":               {code(dns.RcodeServerFailure), code(dns.RcodeServerFailure), api.ReasonServersUnreachable, "causewayctl dns check"},
		"the cluster's DNS is silent":    {silent, serves, api.ReasonClusterDNSUnreachable, "cluster's DNS pods"},
		"the operator may send no query": {silent, silent, api.ReasonClusterDNSUnreachable, "NetworkPolicy"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, c.cluster, c.own)
			r.timeout = attemptTimeout / 4
			got, err := r.Query(t.Context())
			if err != nil || got.Reason != c.reason || got.Resolves != (c.remedy == "") || !strings.Contains(got.Remedy, c.remedy) {
				t.Errorf("got %+v, %v; want %s and the remedy %q", got, err, c.reason, c.remedy)
			}
		})
	}
}

func TestOnlyALastingFailureCounts(t *testing.T) {
	r := newRig(t, serves, serves)
	r.now = r.now.Add(setupTime)
	for range 2 {
		r.cluster.does.Store(serves)
		r.after(1, "True Resolved", 0)
		r.cluster.does.Store(code(dns.RcodeNameError))
		r.after(failedRounds-1, "True Resolved", 0)
	}
	r.after(2, "False NotForwarded", 1)
	r.cluster.does.Store(serves)
	r.after(1, "True Resolved", 0)
}

func TestANewInstallationHasTimeToForwardTheZone(t *testing.T) {
	r := newRig(t, code(dns.RcodeNameError), serves)
	r.after(failedRounds-1, "undecided", 0)
	r.after(int(setupTime/interval)-failedRounds, "Unknown Pending", 0)
	r.after(1, "False NotForwarded", 1)
}

func TestNothingIsAskedWithoutOurServersOrOutsideAPod(t *testing.T) {
	for name, change := range map[string]func(*rig){
		"dns.enabled=false": func(r *rig) { r.service = nil },
		"outside a pod":     func(r *rig) { r.nameservers = nil },
	} {
		r := newRig(t, code(dns.RcodeNameError), serves)
		r.now = r.now.Add(setupTime)
		r.after(failedRounds-1, "undecided", 0)
		r.after(1, "False NotForwarded", 1)
		change(r)
		asked := r.cluster.queries.Load()
		r.after(1, "", 0)
		if got, err := r.Query(t.Context()); err != nil || got.Reason != "" || r.cluster.queries.Load() != asked {
			t.Errorf("%s: got %+v, %v after %d more queries", name, got, err, r.cluster.queries.Load()-asked)
		}
	}
}

func TestARoundThatIsCancelledIsNoFailure(t *testing.T) {
	r := newRig(t, serves, serves)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for range failedRounds {
		r.round(ctx, r.now.Add(setupTime))
	}
	if c := r.Condition(); c != nil {
		t.Errorf("got %+v", c)
	}
}

func TestNameserversOfBothFamilies(t *testing.T) {
	path := filepath.Join(t.TempDir(), "resolv.conf")
	if _, err := Nameservers(path); err == nil {
		t.Error("a missing file is no error")
	}
	if err := os.WriteFile(path, []byte("search cluster.local\nnameserver 127.0.0.1\nnameserver ::1\noptions ndots:5\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	got, err := Nameservers(path)
	if diff := cmp.Diff([]string{"127.0.0.1:53", "[::1]:53"}, got); err != nil || diff != "" {
		t.Error(err, diff)
	}
}
