package degraded_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
)

// Only the reads fail. Trials are too rare to be seen as a user's return.
func TestSessionsLeaveABrownoutWholeAndReturnOnce(t *testing.T) {
	for seed := range uint64(20) {
		dice, g := rand.New(rand.NewPCG(seed, 1)), degraded.NewGroup(degraded.DefaultConfig()) //nolint:gosec // repeatable
		g.SetPolicy(byDefault)
		targets, places := []*degraded.Target{g.Add("home"), g.Add("standby")}, make([]float64, 1+seed*seed)
		for i := range places {
			places[i] = dice.Float64()
		}
		returned, writesAway := make([]bool, len(places)), 0
		for now := time.Second; now < 3*time.Minute; now += 20 * time.Millisecond {
			user, kind, ill := dice.IntN(len(places)), degraded.Kind{Write: dice.IntN(3) == 0}, now > 30*time.Second && now < 90*time.Second
			trial, at, outcome := targets[0].State() == degraded.OnTrial, 0, degraded.Served
			if !targets[0].TakesSession(now, degraded.Own, kind, dice.Float64(), places[user]) {
				at = 1
			} else if ill && !kind.Write && dice.IntN(10) < 8 {
				outcome = degraded.Failed
			}
			targets[at].Begin(now, kind).End(now+time.Millisecond, outcome)
			switch {
			case ill && kind.Write:
				writesAway += at
			case now < 90*time.Second || trial:
			case at == 1 && (returned[user] || now > 170*time.Second):
				t.Fatalf("seed %d: user %d is away at %s; it had returned: %t", seed, user, now, returned[user])
			case at == 0:
				returned[user] = true
			}
		}
		if writesAway < 600 {
			t.Errorf("seed %d: only %d of about 1,000 writes have gone with the reads", seed, writesAway)
		}
	}
}

// The others call only now and then, so that at times all calls fail.
func TestAUserWhomEveryClusterFailsSendsNoOtherSessionElsewhere(t *testing.T) {
	for seed := range uint64(60) {
		dice, g := rand.New(rand.NewPCG(seed, 2)), degraded.NewGroup(degraded.DefaultConfig())
		g.SetPolicy(byDefault)
		targets, away := []*degraded.Target{g.Add("home"), g.Add("standby")}, 0
		call := func(now time.Duration, user uint32, outcome degraded.Outcome) (at int) {
			kind := degraded.Kind{Client: user, Path: 1}
			if !targets[0].TakesSession(now, degraded.Own, kind, dice.Float64(), float64(user)/40) {
				at = 1
			}
			targets[at].Begin(now, kind).End(now+time.Millisecond, outcome)
			return at
		}
		for now := time.Second; now < 2*time.Minute; now += 100 * time.Millisecond {
			if now > 20*time.Second && dice.IntN(4) == 0 {
				call(now, 1, degraded.Failed)
			} else if now < 20*time.Second || dice.Uint64N(1+seed) == 0 {
				away += call(now, 2+dice.Uint32N(36), degraded.Served)
			}
		}
		if away > 0 {
			t.Errorf("seed %d: %d calls of the other users have gone to the standby", seed, away)
		}
	}
}

func TestSessionsLeaveAClusterThatFailsThemAllAsSoonAsOtherCalls(t *testing.T) {
	failed := func(seed uint64, users uint32, sessions bool) (n int) {
		dice, g := rand.New(rand.NewPCG(seed, 3)), degraded.NewGroup(degraded.DefaultConfig())
		g.SetPolicy(byDefault)
		home, standby := g.Add("home"), g.Add("standby")
		for now := time.Second; now < 40*time.Second; now += 50 * time.Millisecond {
			kind, chance := degraded.Kind{Client: 1 + dice.Uint32N(users)}, dice.Float64()
			switch {
			case sessions && !home.TakesSession(now, degraded.Own, kind, chance, 0.5), !sessions && !home.Takes(now, degraded.Own, kind, chance):
				standby.Begin(now, kind).End(now+time.Millisecond, degraded.Served)
			case now > 30*time.Second:
				home.Begin(now, kind).End(now+time.Millisecond, degraded.Failed)
				n++
			default:
				home.Begin(now, kind).End(now+time.Millisecond, degraded.Served)
			}
		}
		return n
	}
	for _, users := range []uint32{1, 2, 3, 1000} {
		with, without := 0, 0
		for seed := range uint64(20) {
			with, without = with+failed(seed, users, true), without+failed(seed, users, false)
		}
		if t.Logf("%d users: %d calls fail with sessions, and %d without", users, with, without); with > without+without/10 {
			t.Error("want at most a tenth more")
		}
	}
}
