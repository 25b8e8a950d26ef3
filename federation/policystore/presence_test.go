package policystore_test

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// briefest is the shortest lease that etcd grants.
const briefest = 2 * time.Second

// brief elections, and presence that outlives a busy machine's pauses: long enough to tell a lease
// that was given back from one that ran out.
func brief(c *policystore.Config) {
	eager(c)
	c.PresenceTTL, c.ElectionTTL = 20*time.Second, briefest
}

func (s *store) brief(t *testing.T, cluster federation.ClusterName) *client {
	t.Helper()
	c := s.open(t, cluster, brief)
	await(t, "the first read", func() bool { return c.Status().Synced })
	return c
}

func (c *client) sees(cluster federation.ClusterName) bool {
	_, ok := c.State().Presence[cluster]
	return ok
}

func TestPresenceLastsWhileTheClientRunsAndTellsWhatIsApplied(t *testing.T) {
	t.Parallel()
	s := startStore(t)
	a, b := s.brief(t, "a"), s.brief(t, "b")
	if a.SetPresence(federation.Presence{Applied: 7}); b.sees("a") {
		t.Error("present before it was registered")
	}
	a.register(t, "a")
	b.register(t, "b")
	a.publish(t, "a", "x")
	state := a.State()
	for i := range 200 { // far more often than may be written
		a.SetPresence(federation.Presence{Applied: state.ContentRevision - uint64(199-i)%2})
	}
	await(t, "what a has applied", func() bool { return b.State().Presence["a"].Applied == state.ContentRevision })
	if got := s.head(t) - int64(state.Revision); got > 4 { //nolint:gosec // small
		t.Errorf("200 calls made %d writes", got)
	}
	a.SetPresence(federation.Presence{Applied: state.ContentRevision + 1000, Authors: "later"})
	await(t, "the presence that claims too much", func() bool { return b.State().Presence["a"].Authors == "later" })
	if !b.sees("a") || b.State().Presence["a"].Applied != state.ContentRevision {
		t.Errorf("after a while there is %+v", b.State().Presence)
	}
	if got := b.State().ContentRevision; got != state.ContentRevision {
		t.Errorf("content went from %d to %d by presence alone", state.ContentRevision, got)
	}
	began := time.Now()
	a.stop()
	await(t, "a to be gone", func() bool { return !b.sees("a") })
	if took := time.Since(began); took > 15*time.Second {
		t.Errorf("the lease ran out, after %s, instead of being given back", took)
	}
	if !b.sees("b") || len(b.State().Members) != 2 {
		t.Error("more than the presence of a went")
	}
}

func TestPresenceIsRenewedForLongerThanItsLease(t *testing.T) {
	t.Parallel()
	s := startStore(t)
	a := s.open(t, "a", func(c *policystore.Config) { brief(c); c.PresenceTTL = briefest })
	await(t, "the first read", func() bool { return a.Status().Synced })
	a.register(t, "a")
	raw := s.raw(t)
	var lease int64
	var since time.Time
	await(t, "one lease to last", func() bool { // one that a pause has cost is followed by another
		resp, err := raw.Get(t.Context(), "/causeway/v1/prod/presence/a")
		if err != nil {
			t.Fatal(err)
		}
		if len(resp.Kvs) == 0 || resp.Kvs[0].Lease != lease {
			lease, since = 0, time.Now()
		}
		if len(resp.Kvs) > 0 {
			lease = resp.Kvs[0].Lease
		}
		return lease != 0 && time.Since(since) > 3*briefest
	})
}

func TestPresenceOfANameThatIsAnothersIsNotWritten(t *testing.T) {
	s := startStore(t)
	first, second := s.brief(t, "a"), s.brief(t, "a")
	if err := first.Register(t.Context(), member("a", "uid-1")); err != nil {
		t.Fatal(err)
	}
	await(t, "presence", func() bool { return second.sees("a") })
	if err := second.Register(t.Context(), member("a", "uid-2")); err == nil {
		t.Fatal("the name was given twice")
	}
	first.stop()
	await(t, "the presence to go with its owner", func() bool { return !second.sees("a") })
	witness := s.brief(t, "b")
	witness.register(t, "b")
	for _, chance := range []string{"first", "second"} { // each write waits for the pause after the last one
		witness.SetPresence(federation.Presence{Authors: chance})
		await(t, "the "+chance+" chance to write", func() bool { return second.State().Presence["b"].Authors == chance })
	}
	if second.sees("a") {
		t.Error("present by a name that is another's")
	}
}

func TestLosingTheStoreForLongerThanTheLeaseTakesNobodyOut(t *testing.T) {
	t.Parallel()
	s := startStore(t)
	p := s.proxy(t)
	a := s.brief(t, "a")
	b := s.open(t, "b", func(c *policystore.Config) { brief(c); p.through(c); c.PresenceTTL = briefest })
	await(t, "the first read", func() bool { return b.Status().Synced })
	a.register(t, "a")
	b.register(t, "b")
	p.setCut(true)
	await(t, "b's lease to run out", func() bool { return !a.sees("b") })
	if !b.sees("a") || !b.sees("b") {
		t.Error("the loss of the store took somebody out")
	}
	p.setCut(false)
	await(t, "b to be back", func() bool { return a.sees("b") && b.Status().Connected })
}

// Two operators of one cluster, each of which leads by its own opinion: the old one writes
// once more, and takes the key with it when it goes.
func TestPresenceThatAnOldLeaderTakesAlongIsWrittenAgain(t *testing.T) {
	s := startStore(t)
	old, leader, other := s.brief(t, "a"), s.brief(t, "a"), s.brief(t, "b")
	leader.register(t, "a")
	await(t, "presence", func() bool { return other.sees("a") })
	old.register(t, "a")
	old.SetPresence(federation.Presence{Applied: 1})
	await(t, "the old leader's word", func() bool { return other.State().Presence["a"].Applied == 1 })
	old.stop()
	await(t, "the new leader's", func() bool { p, there := other.State().Presence["a"]; return there && p.Applied == 0 })
}

// The backup has the lease too, so the client goes on renewing it.
func TestPresenceThatABackupTakesBackIsWrittenAgain(t *testing.T) {
	t.Parallel()
	s := startStore(t)
	c := s.open(t, "a", func(c *policystore.Config) {
		eager(c)
		c.PresenceTTL = 5 * time.Minute
	})
	await(t, "the first read", func() bool { return c.Status().Synced })
	c.register(t, "a")
	say := func(applied uint64) {
		c.SetPresence(federation.Presence{Applied: applied})
		await(t, "the presence", func() bool { return c.State().Presence["a"].Applied == applied })
	}
	say(1)
	backup := s.snapshot(t)
	c.publish(t, "a", "x")
	say(2)
	s.stop()
	s.restore(t, backup)
	c.awaitReason(t, policystore.Rewound)
	s.accept(t)
	c.awaitReason(t, policystore.Connected)
	other := s.brief(t, "b")
	await(t, "the last presence", func() bool { return other.State().Presence["a"].Applied == 2 })
}
