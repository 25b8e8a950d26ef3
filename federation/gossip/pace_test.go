package gossip

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/gossip/internal/codec"
	"github.com/causeway-mesh/causeway/federation/gossip/internal/healthlog"
)

// inLarge is a seat of a large federation, whose peer b is of this version and c of the one before.
// told takes the frames of one type that a peer has been sent.
func inLarge(t *testing.T) (g *Gossip, told func(federation.ClusterName, byte) [][]byte) {
	t.Helper()
	g, _ = alone(t)
	g.peers.large.Store(true)
	type key struct {
		to   federation.ClusterName
		kind byte
	}
	sent := map[key][][]byte{}
	g.swim.dialer.carry = func(to federation.ClusterName, kind byte, body []byte) {
		sent[key{to, kind}] = append(sent[key{to, kind}], body)
	}
	if err := errors.Join(g.links.to("b").welcomed(encodeWelcome(healthlog.Position{})), g.links.to("c").welcomed(encodeHello(healthlog.Position{}))); err != nil {
		t.Fatal(err)
	}
	return g, func(to federation.ClusterName, kind byte) [][]byte {
		defer delete(sent, key{to, kind})
		return sent[key{to, kind}]
	}
}

func TestPeerOfTheVersionBeforeIsToldEveryBeatInFull(t *testing.T) {
	g, told := inLarge(t)
	g.Publish(nil)
	for turn := range 40 { // ten seconds
		g.start = g.start.Add(-healthlog.Tick)
		if g.publisher.takeTurn(turn); turn%4 == 0 {
			g.publisher.heartbeat()
		}
	}
	for peer, want := range map[federation.ClusterName][2]int{"b": {5, 1}, "c": {10, 0}} {
		if got := [2]int{len(told(peer, frameBeat)), len(told(peer, frameCompact))}; got != want {
			t.Errorf("%s: beats and switches to compact frames are %v, want %v", peer, got, want)
		}
	}
}

func TestEveryMemberGetsAHeartbeatInEveryTurn(t *testing.T) {
	for _, n := range []int{DefaultConfig().LargeAbove + 2, 50} {
		name := func(i int) federation.ClusterName { return federation.ClusterName(fmt.Sprint("c", i%n)) }
		senders := map[federation.ClusterName][turns]int{}
		for self := range n {
			links := map[federation.ClusterName]*link{}
			for i := 1; i < n; i++ {
				links[name(self+i)] = new(link)
			}
			assignTurns(name(self), links)
			for peer, l := range links {
				counts := senders[peer]
				counts[l.turn.Load()]++
				senders[peer] = counts
			}
		}
		for member, counts := range senders {
			if slices.Min(counts[:]) < (n-1)/turns {
				t.Errorf("among %d, %s gets %v heartbeats", n, member, counts)
			}
		}
	}
}

func TestMembersAgreeOnTheTurnWheneverTheyStarted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, _ := alone(t)
		time.Sleep(3333 * time.Millisecond)
		second, _ := alone(t)
		a, leftOfA := first.currentTurn()
		if b, leftOfB := second.currentTurn(); a%turns != b%turns || leftOfA != leftOfB {
			t.Errorf("turn %d for %s, and turn %d for %s", a%turns, leftOfA, b%turns, leftOfB)
		}
	})
}

func TestAChangedTurnDelaysNoHeartbeat(t *testing.T) {
	g, told := inLarge(t)
	for turn := 1; turn <= 3*turns; turn++ {
		g.links.to("b").turn.Store(int64(turn-1) % turns) // always the one that has just passed
		g.publisher.takeTurn(turn)
	}
	if got := len(told("b", framePing)) + len(told("b", frameBeat)); got != 3 {
		t.Errorf("%d heartbeats in three rounds", got)
	}
}

func TestLargeFederationTellsOnlyTheLegsThatHaveChanged(t *testing.T) {
	g, told := inLarge(t)
	reader, _ := alone(t)
	in := &incoming{receiver: reader.acceptor.receiver, peer: "b"}
	legs := []federation.Leg{{To: "x", Up: true, RTT: 100 * time.Millisecond}, {To: "y", Up: true, RTT: 100 * time.Millisecond}}
	for _, step := range []struct {
		name   string
		change func()
		kind   byte // 0 is nothing
	}{
		{"at first", func() {}, frameLegs},
		{"3 % further", func() { legs[0].RTT += 3 * time.Millisecond }, 0},
		{"and 3 % more", func() { legs[0].RTT += 3 * time.Millisecond }, frameLegChanges},
		{"lossy", func() { legs[1].Loss = 0.25 }, frameLegChanges},
		{"down", func() { legs[1].Up, legs[1].Down = false, true }, frameLegChanges},
		{"a new cluster", func() { legs = append(legs, federation.Leg{To: "z"}) }, frameLegs},
		{"a new connection", g.links.to("b").greet, frameLegs},
	} {
		step.change()
		g.legs.sent = 1 // long ago
		g.PublishLegs(legs)
		if len(told("c", frameLegs)) != 1 {
			t.Errorf("%s: the version before is not told all", step.name)
		}
		var kind byte
		for _, k := range []byte{frameLegs, frameLegChanges} {
			for _, body := range told("b", k) {
				if kind = k; in.take(frame{kind: k, body: body}, 0) != nil {
					t.Fatalf("%s: refused", step.name)
				}
			}
		}
		if kind != step.kind {
			t.Errorf("%s: told by type %d, want %d", step.name, kind, step.kind)
		}
		held := reader.Legs()
		for i := range held {
			held[i].From, held[i].Age = "", 0
		}
		if d := cmp.Diff(legs, held); kind != 0 && d != "" {
			t.Errorf("%s:\n%s", step.name, d)
		}
	}
	earlier := &incoming{receiver: reader.acceptor.receiver, peer: "b"}
	if err := errors.Join(earlier.takeLegs(encodeLegs(nil, 0), 0), in.apiServer([]byte{0})); err != nil || len(reader.Legs()) != len(legs) {
		t.Errorf("an earlier leader's last word stands: %v, %v", reader.Legs(), err)
	}
	if err := in.legChanges(encodeLegs([]federation.Leg{{To: "nowhere"}}, 0), 0); !errors.Is(err, codec.ErrMalformed) {
		t.Errorf("a change of a leg that was never told: %v", err)
	}
}

func TestDigestsAreLeftOutOnlyWhileNothingIsMissed(t *testing.T) {
	change := func(g *Gossip, sequence uint64) {
		g.store.health.Merge("b", nil, healthlog.Batch{Version: federation.Version{Epoch: 1, Sequence: sequence}}, 0, g.now())
	}
	for name, c := range map[string]struct {
		spoil func(*Gossip)
		want  int
	}{
		"all is held":        {func(*Gossip) {}, 1},
		"a small federation": {func(g *Gossip) { g.peers.large.Store(false) }, quietExchanges},
		"an owner unheard":   {func(g *Gossip) { g.store.health.Forget("b") }, quietExchanges},
		"a gap":              {func(g *Gossip) { change(g, 3) }, quietExchanges},
		"an old snapshot": {func(g *Gossip) {
			for n := range uint64(healthlog.SnapshotAfter + 1) {
				change(g, 2+n)
			}
		}, quietExchanges},
	} {
		g, told := inLarge(t)
		for peer := range g.peers.all() {
			g.spoke(peer, 0)
		}
		c.spoil(g)
		for range quietExchanges {
			g.repair.exchange()
		}
		if got := len(slices.Concat(told("b", frameDigest), told("c", frameDigest))); got != c.want {
			t.Errorf("%s: %d digests, want %d", name, got, c.want)
		}
	}
}
