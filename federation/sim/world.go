package sim

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/gossip"
	"github.com/causeway-mesh/causeway/federation/sim/memnet"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

// step is how often the world is looked at, and the grain of faults and changes.
const step = 50 * time.Millisecond

// World is one simulated federation.
type World struct {
	equal moves // of all callers

	plan       Plan
	start      time.Time
	net        *memnet.Net
	identities []*identity.Source
	members    map[federation.ClusterName]federation.Member
	egress     map[federation.ServicePort]routing.EgressPort
	tunnels    *tunnels
	store      *store
	succession *succession // nil until an author dies

	clusters []*cluster
	cuts     map[[2]int]int
	ledger   *ledger
	cone     *cone
	clean    *clean
	watch    *watch
	vigil    *vigil // of a quiet world, which looks at verdicts alone; nil in all others
	found    []Violation
	errs     chan error // seats' Run send, the end of the world receives; full drops

	health sync.Mutex // guards said of every cluster
}

// cluster is what stands at one site.
type cluster struct {
	index int
	epoch uint64
	seat  *seat   // nil while there is no operator
	olds  []*seat // leaders that have not heard of their successor
	lit   bool
	dark  time.Duration // since when it is not lit
	said  map[federation.ServicePort]federation.Health
	since map[federation.ServicePort]time.Duration // when what is said of a port last changed
}

// Violation is an invariant that did not hold.
type Violation struct {
	At        time.Duration
	Invariant string
	Text      string
}

func (v Violation) String() string { return fmt.Sprintf("%s: %s: %s", v.At, v.Invariant, v.Text) }

const (
	// enough violations of one invariant are kept.
	enough = 2
	// aftermath is how long a world goes on after the first one.
	aftermath = 3 * time.Second
)

// Run lives a plan through and returns what was violated, the first first. It must be
// called in a synctest bubble of its own, and ends everything that it starts.
func Run(t testing.TB, p Plan) []Violation {
	w := newWorld(t, p)
	defer w.end()
	events, callers := w.timeline(), newCallers(&p)
	for i := range p.Clusters {
		w.begin(i)
	}
	for now := time.Duration(0); now < p.End() && !w.over(now); {
		time.Sleep(step)
		synctest.Wait()
		now = w.now()
		w.look(now)
		for len(events) > 0 && events[0].at <= now {
			events[0].do()
			events = events[1:]
		}
		w.succession.update(w, now)
		w.store.update(w, now)
		w.tunnels.update(now)
		for _, c := range callers {
			c.call(w, now)
		}
	}
	w.checkEnd()
	return w.found
}

func newWorld(t testing.TB, p Plan) *World {
	w := &World{
		plan: p, start: time.Now(), net: memnet.New(p.Seed, oneWay), tunnels: newTunnels(p.Clusters),
		members: map[federation.ClusterName]federation.Member{}, egress: map[federation.ServicePort]routing.EgressPort{},
		cuts: map[[2]int]int{}, ledger: newLedger(), cone: newCone(p.Clusters), clean: newClean(p.Clusters), watch: newWatch(),
		errs: make(chan error, 1),
	}
	ca := identitytest.NewCA(t, trustDomain)
	ca.LeafLifetime = max(ca.LeafLifetime, p.End()+time.Hour)
	for i := range p.Clusters {
		name := clusterName(i)
		w.identities = append(w.identities, ca.Source(identity.ID{TrustDomain: trustDomain, Federation: fedName, Cluster: name, Role: identity.RoleOperator}))
		w.members[name] = federation.Member{
			Name: name, Region: regionOf(i), TrustDomain: trustDomain, Level: federation.CurrentLevel,
			Gateways: []federation.GatewayAddress{{Instance: gatewayName, Address: string(name)}},
		}
		c := &cluster{index: i, lit: true, said: map[federation.ServicePort]federation.Health{}, since: map[federation.ServicePort]time.Duration{}}
		for s := range steady + 1 {
			if p.exports(i, s) {
				c.said[servicePort(s)] = healthOf(1, 1, 0)
			}
		}
		w.clusters = append(w.clusters, c)
	}
	for s := range steady + 1 {
		w.egress[servicePort(s)] = routing.EgressPort{Port: uint16(20000 + s)} //nolint:gosec // small
	}
	w.store = newStore(w)
	return w
}

func (w *World) thinkEvery() time.Duration {
	if w.vigil != nil {
		return quietThink
	}
	return thinkEvery
}

func (w *World) now() time.Duration { return time.Since(w.start) }

// note keeps the first error of a seat.
func (w *World) note(err error) {
	if err == nil {
		return
	}
	select {
	case w.errs <- err:
	default:
	}
}

// addresses are the peers of a cluster: each is dialled at its site.
func (w *World) addresses(of int) map[federation.ClusterName][]string {
	out := map[federation.ClusterName][]string{}
	for i := range w.plan.Clusters {
		if i != of {
			out[clusterName(i)] = []string{string(siteOf(i))}
		}
	}
	return out
}

// begin starts a reign of a cluster.
func (w *World) begin(i int) {
	c := w.clusters[i]
	c.epoch++
	s, err := w.newSeat(i, c.epoch)
	if err != nil {
		w.note(err)
		return
	}
	c.seat = s
	w.net.Serve(siteOf(i), s.host)
	w.cone.forget(i)
}

// write notes in the ledger what a reign has said.
func (w *World) write(s *seat) {
	name := clusterName(s.cluster)
	w.ledger.note(reign{name, s.epoch}, s.gossip.Records()[name], w.now())
}

// change lets one cluster's endpoints change.
func (w *World) change(ch change) {
	c, port := w.clusters[ch.cluster], servicePort(ch.service)
	if w.withoutAPIServer(ch.cluster) && !c.seat.operator.leaseLost() {
		return // EndpointSlices change only through it
	}
	w.health.Lock()
	old, was := c.said[port]
	h := healthOf(ch.ready, 10, ch.load)
	if ch.withdrawn {
		delete(c.said, port)
	} else {
		c.said[port] = h
	}
	if was == ch.withdrawn || (old.Ready == 0) != (h.Ready == 0) {
		c.since[port] = w.now()
	}
	said := maps.Clone(c.said)
	w.health.Unlock()
	if c.seat != nil {
		c.seat.operator.setHealth(said)
	}
	for _, old := range c.olds { // who was superseded sees the world differently
		said[port] = healthOf(ch.ready+11, 30, 0)
		old.operator.setHealth(said)
	}
}

// look is what happens at every step.
func (w *World) look(now time.Duration) {
	select {
	case err := <-w.errs:
		w.fail("gossip runs", "%v", err)
	default:
	}
	for _, c := range w.clusters {
		for _, s := range append([]*seat{c.seat}, c.olds...) {
			if s.alive() {
				w.write(s)
			}
		}
	}
	w.tunnels.update(now)
	w.cone.spread(now, w.speaks, w.hears)
	w.clean.update(w, now)
	for _, c := range w.clusters {
		if w.lives(c.index) {
			w.check(c.seat, now)
		}
	}
}

// lives says whether a cluster has an operator.
func (w *World) lives(i int) bool { return w.clusters[i].lit && w.clusters[i].seat.alive() }

// speaks says whether any leader of a cluster does, superseded ones too.
func (w *World) speaks(i int) bool {
	c := w.clusters[i]
	if !c.lit {
		return false
	}
	for _, s := range append([]*seat{c.seat}, c.olds...) {
		if s.alive() {
			return true
		}
	}
	return false
}

func (w *World) hears(from, to int) bool { return w.net.Open(siteOf(from), siteOf(to)) }

// over says whether enough has been seen of what went wrong.
func (w *World) over(now time.Duration) bool {
	return len(w.found) > 0 && now > w.found[0].At+aftermath
}

func (w *World) fail(invariant, format string, args ...any) {
	if w.plan.Only != "" && invariant != w.plan.Only {
		return
	}
	n := 0
	for _, v := range w.found {
		if v.Invariant == invariant {
			n++
		}
	}
	if n < enough {
		w.found = append(w.found, Violation{At: w.now(), Invariant: invariant, Text: fmt.Sprintf(format, args...)})
	}
}

// end ends all that runs.
func (w *World) end() {
	for _, c := range w.clusters {
		for _, s := range append([]*seat{c.seat}, c.olds...) {
			if s != nil {
				s.cancel()
				<-s.done
			}
		}
	}
	time.Sleep(time.Minute) // memberlist does not wait for its own goroutines
	w.net.Close()
}

// newSeat makes a reign, and starts it.
func (w *World) newSeat(c int, epoch uint64) (*seat, error) {
	ctx, cancel := context.WithCancel(context.Background())
	s := &seat{
		w: w, cluster: c, epoch: epoch, born: w.now(), host: w.net.NewHost(siteOf(c)), cancel: cancel, done: make(chan struct{}),
		operator: newOperator(w, c, epoch),
	}
	s.operator.setStore(w.store.clusters[c].storeCopy)
	s.operator.setHealth(w.clusters[c].said)
	id := w.identities[c]
	cfg := gossip.DefaultConfig()
	cfg.Federation, cfg.Cluster, cfg.Epoch = fedName, clusterName(c), epoch
	if w.plan.Large {
		cfg.LargeAbove = 0
	}
	config := id.ClientConfig(nil, "")
	g, err := gossip.New(cfg, gossip.Deps{
		Listener:    s.host.Listener(),
		ServerTLS:   id.ServerConfig(operators(nil), federation.ALPNGossip),
		ClientTLS:   func(peer federation.ClusterName) *tls.Config { return clientTLS(id, peer) },
		Certificate: func() (*tls.Certificate, error) { return config.GetClientCertificate(nil) },
		VerifyChain: verifyChain(id),
		Dial: func(ctx context.Context, address string) (net.Conn, error) {
			return s.host.Dial(ctx, memnet.Site(address))
		},
		PeerCluster: peerCluster,
		Superseded:  func(uint64) { cancel() },
	})
	if err != nil {
		cancel()
		return nil, err
	}
	s.gossip = g
	g.SetPeers(w.addresses(c))
	go s.run(ctx)
	return s, nil
}

func operators(allowed func(federation.ClusterName) bool) identity.Authorizer {
	return identity.Members(fedName, identity.RoleOperator, func(c federation.ClusterName, _ federation.TrustDomain) bool {
		return allowed == nil || allowed(c)
	})
}

func clientTLS(id *identity.Source, peer federation.ClusterName) *tls.Config {
	only := operators(func(c federation.ClusterName) bool { return c == peer })
	return id.ClientConfig(only, federation.SeatServerName(fedName, peer), federation.ALPNGossip)
}

func verifyChain(id *identity.Source) func([]*x509.Certificate) (federation.ClusterName, error) {
	auth := operators(nil)
	return func(chain []*x509.Certificate) (federation.ClusterName, error) {
		who, err := id.Verify(tls.ConnectionState{PeerCertificates: chain})
		if err == nil {
			err = auth(who)
		}
		return who.Cluster, err
	}
}

func peerCluster(cs tls.ConnectionState) (federation.ClusterName, error) {
	id, err := identity.PeerID(cs)
	return id.Cluster, err
}

// meet waits until everybody is Reachable to everybody.
func (w *World) meet() error {
	for w.vigil.missing() > 0 {
		if w.now() > meetWithin {
			return fmt.Errorf("after %s %d pairs are not Reachable", w.now(), w.vigil.missing())
		}
		if err := w.idle(quietStep); err != nil {
			return err
		}
	}
	return nil
}

// idle lets the world go on for so long.
func (w *World) idle(d time.Duration) error {
	for end := w.now() + d; w.now() < end; {
		time.Sleep(min(quietStep, end-w.now()))
		synctest.Wait()
		w.tunnels.update(w.now())
		select {
		case err := <-w.errs:
			return err
		default:
		}
		for i := range w.clusters {
			if !w.lives(i) {
				return errors.New(string(clusterName(i)) + "'s operator has ended")
			}
		}
	}
	return nil
}

func (w *World) reaches(from, to int, now time.Duration) bool {
	if from == to {
		return true
	}
	good, _ := w.tunnels.stands(from, to, now)
	return good
}

// ready says whether a cluster has an endpoint of a service.
func (w *World) ready(cluster, service int) bool {
	w.health.Lock()
	defer w.health.Unlock()
	return w.clusters[cluster].said[servicePort(service)].Ready > 0
}

// checkEnd: long after the last fault all live clusters hold the same, which is what
// each says, and know who is dead.
func (w *World) checkEnd() {
	if len(w.found) > 0 {
		return
	}
	for _, reader := range w.clusters {
		if !w.lives(reader.index) {
			continue
		}
		records, t := reader.seat.gossip.Records(), reader.seat.last()
		w.checkSucceeded(reader, t)
		for _, of := range w.clusters {
			switch {
			case of == reader:
			case w.lives(of.index):
				w.checkConverged(reader, of, records[clusterName(of.index)])
			default:
				w.checkDeadKnown(reader, of, t)
			}
		}
	}
}

func (w *World) checkConverged(reader, of *cluster, held map[federation.ServicePort]federation.HeldRecord) {
	want := maps.Clone(of.said)
	for p, r := range held {
		h, live := want[p]
		switch {
		case r.Version.Epoch != of.epoch:
			w.fail("convergence", "c%d holds c%d's %s of reign %d, not %d", reader.index, of.index, p, r.Version.Epoch, of.epoch)
		case r.Withdrawn == live:
			w.fail("convergence", "c%d holds c%d's %s withdrawn: %t; its owner has it live: %t", reader.index, of.index, p, r.Withdrawn, live)
		case live && !sameHealth(h.Record(r.Cluster, p, r.Version), r.HealthRecord):
			w.fail("convergence", "c%d holds of c%d %+v; it says %+v", reader.index, of.index, r.HealthRecord, h)
		}
		delete(want, p)
	}
	if len(want) > 0 {
		w.fail("convergence", "c%d holds nothing of c%d on %v", reader.index, of.index, want)
	}
}

func (w *World) checkDeadKnown(reader, of *cluster, t thought) {
	name := clusterName(of.index)
	if m := t.members[name].Status; m == gossip.Alive || m == gossip.Suspect {
		w.fail("death known", "c%d takes c%d, which is lost, for %s in gossip", reader.index, of.index, m)
	}
	if v := t.verdicts[name]; v.Kind != federation.ClusterDown {
		w.fail("death known", "c%d calls c%d, which is lost, %s (%s: %s)", reader.index, of.index, v.Kind, v.Reason, v.Cause)
	}
}
