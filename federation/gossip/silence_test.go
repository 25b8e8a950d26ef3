package gossip

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/gossip/internal/healthlog"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

// asked is a request that a seat without a network has sent.
type asked struct{ to, of federation.ClusterName }

// alone is a seat with carried links to b and c, both of which have just answered, whose
// memberlist counts nobody. It returns what the seat asks for.
func alone(t *testing.T) (*Gossip, *[]asked) {
	t.Helper()
	source := identitytest.NewCA(t, testDomain).Source(testID("a", identity.RoleOperator))
	cfg := DefaultConfig()
	cfg.Federation, cfg.Cluster, cfg.Epoch = testFed, "a", 1
	var sent []asked
	g, err := New(cfg, Deps{
		Certificate: certificate(source), VerifyChain: verifyChain(source), Start: time.Now().Add(-time.Minute),
		carry: func(to federation.ClusterName, kind byte, body []byte) {
			if kind != frameLack {
				return
			}
			holdings, err := healthlog.DecodeDigest(body, testBounds)
			if err != nil {
				t.Error(err)
			}
			for _, h := range holdings {
				sent = append(sent, asked{to, h.Owner})
			}
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	g.SetPeers(map[federation.ClusterName][]string{"b": nil, "c": nil})
	g.members.setRunning(true)
	for _, c := range []federation.ClusterName{"b", "c"} {
		g.connect(c)
		g.members.notes[c] = memberNote{status: Alive, joined: true}
	}
	return g, &sent
}

// connect gives a seat that does not run a carried link to a peer.
func (g *Gossip) connect(c federation.ClusterName) {
	l := newLink(g.links.deps, c)
	l.connectCarried()
	g.links.byPeer[c] = l
}

// listen is the part of look that acts on silence.
func (g *Gossip) listen() {
	g.members.tellOfSilent()
	g.repair.requestOverdue()
}

// silence has a peer owe an answer for so long.
func (g *Gossip) silence(c federation.ClusterName, d time.Duration) {
	g.links.to(c).asked.Store(int64(g.now() - d))
}

// Found by federation/sim, seed 29: an operator that was cut off for a moment took all
// for dead, said so when it was back, and was believed until they had objected.
func TestOthersWordDoesNotMakeDeadWhoAnswersUs(t *testing.T) {
	g, _ := alone(t)
	g.silence("c", 10*time.Second)
	g.members.observe()
	if g.members.notes["b"].status != Suspect || g.members.notes["c"].status != Dead {
		t.Errorf("who answers is %s, who does not is %s", g.members.notes["b"].status, g.members.notes["c"].status)
	}
	g.links.to("b").heard.Store(0)
	g.members.observe()
	if got := g.members.notes["b"].status; got != Dead {
		t.Errorf("whom we never heard ourselves is %s", got)
	}
}

// spoke has an owner's newest word be so old.
func (g *Gossip) spoke(c federation.ClusterName, age time.Duration) {
	g.store.health.Forget(c)
	g.store.health.Merge(c, nil, down(1, 1), age, g.now())
	delete(g.store.requested, c)
}

// Found by federation/sim, seeds 7, 160 and 173: while a leader's own connection to us was
// cut, chance alone decided whether others' digests renewed its word in time. So it did in seed 5
// for a new leader, who had never had a connection to another one.
func TestWhoseWordIsLateIsAskedAfterElsewhere(t *testing.T) {
	for name, cut := range map[string]func(*Gossip){
		"it no longer answers":           func(g *Gossip) { g.silence("c", time.Second) },
		"it was never connected":         func(g *Gossip) { g.links.byPeer["c"] = newLink(g.links.deps, "c") },
		"its own connection has stalled": func(*Gossip) {},
	} {
		g, sent := alone(t)
		g.spoke("b", time.Second)
		g.spoke("c", time.Second)
		g.listen()
		if len(*sent) > 0 {
			t.Errorf("%s: asked for %v though all have spoken", name, *sent)
		}
		cut(g)
		g.spoke("c", 2*time.Second)
		g.listen()
		g.listen() // once a second
		if !slices.Contains(*sent, asked{"b", "c"}) || len(*sent) > relays {
			t.Errorf("%s: asked %v, want b for c's word, once", name, *sent)
		}
		g.silence("b", time.Second)
		g.silence("c", time.Second)
		g.spoke("c", 2*time.Second)
		*sent = nil
		g.listen()
		if len(*sent) > 0 {
			t.Errorf("%s: asked %v, who does not answer either", name, *sent)
		}
	}
}

// Found by federation/sim's TestWhoIsHeardByOthersOnlyIsReachableUnderLoss: chance asked whoever
// answered, again and again one who did not hear the owner either.
func TestWhoMayHearASilentMemberIsAskedForItsWord(t *testing.T) {
	g, sent := alone(t)
	for _, c := range []federation.ClusterName{"d", "e", "f"} {
		g.connect(c)
	}
	g.silence("c", time.Second)
	askers := func(deaf ...federation.ClusterName) map[federation.ClusterName]bool {
		for _, c := range deaf {
			g.members.hint(c, "c")
		}
		*sent = nil
		g.spoke("c", 2*time.Second)
		g.listen()
		out := map[federation.ClusterName]bool{}
		for _, a := range *sent {
			out[a.to] = true
		}
		return out
	}
	if got := askers(); len(got) != relays {
		t.Errorf("asked %v, want %d", got, relays)
	}
	for range 20 { // chance decides
		if got := askers("b", "f"); !got["d"] || !got["e"] {
			t.Fatalf("asked %v, want those who have not said that they do not hear it", got)
		}
	}
	for range 20 {
		if got := askers("b", "d", "f"); !got["e"] {
			t.Fatalf("asked %v, want the only one who may hear it", got)
		}
	}
	if got := askers("b", "d", "e", "f"); len(got) != relays {
		t.Errorf("asked %v though nobody hears it, want %d: they ask others, too", got, relays)
	}
}

// A word by way of others was up to two seconds older than need be.
func TestWhoAsksForAWordIsToldEachNewerBeat(t *testing.T) {
	g, _ := alone(t)
	owner, f, _ := newOwner(t, "c")
	g.store.health.Merge("c", f.Signed, f.Batch, 0, 0)
	b, _ := owner.Heartbeat(10 * healthlog.Tick)
	g.store.health.Renew(b, 10*healthlog.Tick)
	held := g.store.health.Position("c")
	for _, c := range []struct {
		kind  byte
		older uint64
		told  bool
	}{
		{frameLack, 0, false},
		{frameLack, 1, true},
		{frameDigest, 1, false}, // nobody misses it
		{frameDigest, staleTicks, true},
	} {
		told := false
		talk := g.links.deps.replicator.newTalk("b", func(kind byte, _ []byte) error {
			told = told || kind == frameBeat
			return nil
		})
		theirs := held
		theirs.Ticks -= c.older
		if err := talk.take(frame{kind: c.kind, body: healthlog.EncodeDigest([]healthlog.Position{theirs})}, 0); err != nil {
			t.Fatal(err)
		}
		if told != c.told {
			t.Errorf("type %d from one who holds a beat %d ticks older: told one: %t", c.kind, c.older, told)
		}
	}
}

// Found by TestDeathIsKnownToAllSoonAndOnlyOfTheDead, once in some 50 runs: at 5 % loss others had had
// stalls of their own within the seconds before ours, each by itself.
func TestSilencesOneAfterTheOtherAreNoDeath(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, _ := alone(t)
		others := []federation.ClusterName{"b", "d", "e", "f", "h"}
		for _, c := range others[1:] {
			g.connect(c)
		}
		silent := func(told bool) MemberStatus {
			g.silence("c", 0)
			for _, c := range others {
				if told {
					g.members.hint(c, "c")
				}
			}
			time.Sleep(g.cfg.SilenceAfter + time.Millisecond)
			for _, c := range others {
				g.links.to(c).answered(g.now())
			}
			g.members.observe()
			return g.members.notes["c"].status
		}
		g.members.alive["c"] = true
		for _, c := range others {
			g.members.hint(c, "c")
			time.Sleep(100 * time.Millisecond)
			g.links.to("c").answered(g.now())
		}
		if got := silent(false); got != Alive && got != Suspect {
			t.Errorf("who fell silent to one after the other is %s", got)
		}
		if got := silent(true); got != Dead {
			t.Errorf("who is silent to all at once is %s", got)
		}
	})
}

// A third of 250 clusters is lost. What is told of them ends once all know, and the ways
// that go with them are told twice, not one by one.
func TestLostRegionStartsNoStorm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const others, lost = 249, 83
		g, _ := alone(t)
		sent := map[byte]int{}
		g.swim.dialer.carry = func(_ federation.ClusterName, kind byte, _ []byte) { sent[kind]++ }
		peers, ways := map[federation.ClusterName][]string{}, []federation.Leg(nil)
		clear(g.links.byPeer)
		g.peers.gateways = peers
		name := func(i int) federation.ClusterName { return federation.ClusterName(fmt.Sprintf("c%d", i)) }
		for i := range others {
			c := name(i)
			peers[c] = nil
			g.connect(c)
			g.members.alive[c], g.members.notes[c] = true, memberNote{status: Alive, joined: true}
			ways = append(ways, federation.Leg{To: c, Up: true})
		}
		looks := func(d time.Duration) {
			for began := time.Now(); time.Since(began) < d; time.Sleep(lookEvery) {
				g.look()
			}
		}
		g.PublishLegs(ways)
		looks(2 * legsPause)
		clear(sent)
		for i := range lost {
			g.silence(name(i), time.Second)
			g.spoke(name(i), 2*time.Second)
			ways[i].Up, ways[i].Down = false, true
			g.PublishLegs(ways)
			g.listen() // each is late at a look of its own
			time.Sleep(legsPause / (2 * lost))
		}
		looks(2 * legsPause)
		if n := sent[frameLegs]; n != 2*others {
			t.Errorf("the ways were told in %d frames to %d members, want two each", n, others)
		}
		if sent[frameClock] != sent[frameLegs] {
			t.Errorf("clocks were told in %d frames, want one beside all ways", sent[frameClock])
		}
		if sent[frameSilent] == 0 {
			t.Error("nobody is told of the silence")
		}
		for i := range lost { // SWIM has found out
			delete(g.members.alive, name(i))
		}
		looks(time.Second)
		clear(sent)
		looks(10 * time.Second)
		if sent[frameSilent] > 0 || sent[frameLack] < 9*relays || sent[frameLack] > 11*relays {
			t.Errorf("%d frames tell of the dead, %d ask for them, want none and two a second", sent[frameSilent], sent[frameLack])
		}
		for i := range lost {
			if got := g.members.notes[name(i)].status; got != Dead {
				t.Fatalf("%s is %s", name(i), got)
			}
		}
	})
}

// Under loss some connections among very many are always stalled. Telling all of each made
// more frames than all beats together, and so did telling all once a single other one agreed:
// who is told asks, and of so many who ask one has no answer in time, and agrees. Telling none
// until others agree would delay a death.
func TestInLargeFederationsASilenceIsToldToSomeUntilEnoughAgree(t *testing.T) {
	for others, first := range map[int]int{everybody: everybody - 1, 200: some} {
		g, _ := alone(t)
		told, peers := map[federation.ClusterName]int{}, map[federation.ClusterName][]string{}
		g.swim.dialer.carry = func(to federation.ClusterName, kind byte, _ []byte) {
			if kind == frameSilent {
				told[to]++
			}
		}
		clear(g.links.byPeer)
		for i := range others {
			c := federation.ClusterName(fmt.Sprintf("c%d", i))
			peers[c] = nil
			g.connect(c)
		}
		g.SetPeers(peers)
		g.silence("c7", time.Second)
		g.listen()
		g.listen() // once a second
		if len(told) != first || told["c7"] > 0 {
			t.Errorf("of %d others %d were told at first, want %d", others, len(told), first)
		}
		for i := range enough {
			if len(told) != first {
				t.Errorf("of %d others %d were told once %d had agreed, want %d", others, len(told), i, first)
			}
			g.members.hint(federation.ClusterName(fmt.Sprintf("c%d", 9+i)), "c7")
			g.listen()
		}
		if len(told) != others-1 {
			t.Errorf("of %d others %d were told once enough had agreed", others, len(told))
		}
	}
}
