package egress

import (
	"io"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream/balance"
	"github.com/causeway-mesh/causeway/gateway/upstream/resilience"
)

// overload is docs/design/guarantees.md, row 28 in virtual time: region a is gone with all of its traffic,
// 100 connections of a second each per second, and b, the next in order, has 60 % of its
// own. Its ingress has room for 40 of ours and says Overloaded to the rest; c may have any.
type overload struct {
	now     time.Duration
	book    *resilience.Book
	room    map[federation.ClusterName]int // what each ingress takes of ours at once
	ends    map[federation.ClusterName][]time.Duration
	held    map[federation.ClusterName][]*resilience.Attempt
	served  map[federation.ClusterName]int
	refused map[federation.ClusterName]int
	lost    int
	rng     *rand.Rand
}

func runOverload(t *testing.T, room map[federation.ClusterName]int) *overload {
	t.Helper()
	o := &overload{room: room, ends: map[federation.ClusterName][]time.Duration{}, held: map[federation.ClusterName][]*resilience.Attempt{},
		served: map[federation.ClusterName]int{}, refused: map[federation.ClusterName]int{}, rng: rand.New(rand.NewPCG(2, 8))} //nolint:gosec // no secret
	var err error
	if o.book, err = resilience.NewBook(resilience.DefaultConfig(), func() time.Duration { return o.now }); err != nil {
		t.Fatal(err)
	}
	for ; o.now < 30*time.Second; o.now += 10 * time.Millisecond {
		for c := range room {
			for len(o.ends[c]) > 0 && o.ends[c][0] <= o.now {
				o.held[c][0].Ended(resilience.NoFailure)
				o.ends[c], o.held[c] = o.ends[c][1:], o.held[c][1:]
			}
		}
		o.client(t)
	}
	t.Logf("served %v, refused %v, lost %d", o.served, o.refused, o.lost)
	return o
}

func (o *overload) client(t *testing.T) {
	t.Helper()
	in := balance.Input{Self: "self", Peers: map[federation.ClusterName]table.Peer{}, Random: o.rng.Uint64N,
		Takes: func(_ federation.ServicePort, c federation.ClusterName, _ degraded.Turn, _ degraded.Kind) bool {
			return o.book.Target(resilience.Key{Port: checkout, Cluster: c}).Takes(degraded.Own, degraded.Kind{}, o.rng.Float64())
		},
		Path: func(c federation.ClusterName, _ federation.GatewayAddress) balance.Path {
			return balance.Path{State: map[bool]table.PathState{true: table.PathDown, false: table.PathUp}[c == "a"]}
		},
	}
	for _, c := range []federation.ClusterName{"a", "b", "c"} {
		in.Peers[c] = table.Peer{Cluster: c, Gateways: []federation.GatewayAddress{{Instance: "gw", Address: string(c)}}}
		in.Route.Tiers = append(in.Route.Tiers, table.Tier{Targets: []table.Target{{Cluster: c, Weight: 1}}})
	}
	for _, cand := range balance.Order(in) {
		a, err := o.book.Target(resilience.Key{Port: checkout, Cluster: cand.Cluster}).Begin(resilience.Call{})
		switch {
		case err != nil:
			t.Fatal(err)
		case cand.Cluster == "a":
			a.Refused(resilience.Nobodys)
			continue
		case len(o.ends[cand.Cluster]) == o.room[cand.Cluster]:
			o.refused[cand.Cluster]++
			a.Refused(resilience.TooMuch)
			continue
		}
		a.Accepted()
		o.served[cand.Cluster]++
		o.ends[cand.Cluster] = append(o.ends[cand.Cluster], o.now+time.Second)
		o.held[cand.Cluster] = append(o.held[cand.Cluster], a)
		return
	}
	o.lost++
}

func TestFault28OverloadOfTheFailoverTarget(t *testing.T) {
	o := runOverload(t, map[federation.ClusterName]int{"b": 40, "c": 1000})
	if o.lost > 0 {
		t.Errorf("%d clients were lost, and c has room", o.lost)
	}
	if o.served["b"] < 30*30 {
		t.Errorf("b served %d in 30 s, and could 40 a second", o.served["b"])
	}
	if o.refused["b"] > 3000/10 { // each costs b work that its own traffic pays for
		t.Errorf("b had to refuse %d of 3000", o.refused["b"])
	}
}

func TestFault28NeverAllTargetsAreOff(t *testing.T) {
	o := runOverload(t, map[federation.ClusterName]int{"b": 40, "c": 20})
	if o.served["b"] < 30*39 || o.served["c"] < 30*19 {
		t.Errorf("%v were served in 30 s, and 40 and 20 a second could have been", o.served)
	}
}

// A cluster whose one gateway has no room is not full, and keeps its clients. The full one is
// spared for a while.
func TestAGatewayWithoutRoomIsNoClusterWithoutRoom(t *testing.T) {
	a, b := &far{name: "a", endpoint: mirror(t, "a")}, &far{name: "b", endpoint: mirror(t, "b")}
	r := newRig(t, table.Route{}, nil, a, b)
	r.another(t, a)
	a.mu.Lock()
	a.full = "a"
	a.mu.Unlock()
	served := func() string {
		t.Helper()
		c := dial(t, r.address) // it stays
		var name [1]byte
		if _, err := io.ReadFull(c, name[:]); err != nil {
			t.Fatal(err)
		}
		return string(name[:])
	}
	const clients = 5
	for range clients {
		if got := served(); got != "a" {
			t.Fatalf("%s serves, and the other gateway of a has room", got)
		}
	}
	if n := a.opened(); n > clients+2 { // a slow machine may take longer than the gateway is spared
		t.Errorf("%d clients made %d attempts, want one more", clients, n)
	}
	a.set(tunnel.Full)
	for range clients {
		if got := served(); got != "b" {
			t.Fatalf("%s serves, and none of its gateways has room", got)
		}
	}
	if n := a.opened(); n > clients+2+4 {
		t.Errorf("gateways that are all full were asked %d times in all", n)
	}
}
