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

// returningUsers are 40 users whose calls routing gives back to their home, after the standby has served them.
type returningUsers struct {
	home, standby *degraded.Target
	dice          *rand.Rand
	now           time.Duration
}

func newReturningUsers(seed uint64) *returningUsers {
	g := degraded.NewGroup(degraded.DefaultConfig())
	g.SetPolicy(byDefault)
	return &returningUsers{home: g.Add("home"), standby: g.Add("standby"), dice: rand.New(rand.NewPCG(seed, 4))}
}

// serve has a target serve calls of all users for 5 s.
func (u *returningUsers) serve(at *degraded.Target) {
	for i := range uint32(100) {
		u.now += 50 * time.Millisecond
		at.Begin(u.now, degraded.Kind{Client: 1 + i%40}).End(u.now+time.Millisecond, degraded.Served)
	}
}

// call says whether a user's call stays at home, and ends it with the outcome for the cluster that gets it.
func (u *returningUsers) call(user uint32, atHome, atStandby degraded.Outcome) (stays bool) {
	u.now += 50 * time.Millisecond
	kind, at, outcome := degraded.Kind{Client: user, Write: u.dice.IntN(3) == 0}, u.standby, atStandby
	if stays = u.home.TakesSession(u.now, degraded.Own, kind, u.dice.Float64(), float64(user-1)/40); stays {
		at, outcome = u.home, atHome
	}
	at.Begin(u.now, kind).End(u.now+time.Millisecond, outcome)
	return stays
}

func TestOneUsersFailuresInAReturnSendNoOtherSessionBack(t *testing.T) {
	for seed := range uint64(40) {
		u, failing := newReturningUsers(seed), 1+uint32(seed)
		u.serve(u.home)
		u.serve(u.standby)
		u.home.Returning(u.now)
		outcome := []degraded.Outcome{degraded.Failed, degraded.Throttled}[seed%2]
		for u.now < 3*time.Minute {
			if user := 1 + u.dice.Uint32N(40); user == failing || u.dice.IntN(4) == 0 {
				u.call(failing, outcome, outcome)
			} else if !u.call(user, degraded.Served, degraded.Served) {
				t.Fatalf("seed %d: user %d has gone to the standby at %s", seed, user, u.now)
			}
		}
	}
}

func TestSessionsGoBackFromAStepThatFailsManyOfThem(t *testing.T) {
	for seed := range uint64(40) {
		u, away := newReturningUsers(seed), 0
		u.serve(u.home)
		u.serve(u.standby)
		u.home.Returning(u.now)
		for u.home.State() == degraded.Trusted && u.now < time.Minute { // at first only one user fails
			u.call(40, degraded.Failed, degraded.Served)
			u.call(1+u.dice.Uint32N(39), degraded.Served, degraded.Served)
		}
		for range 400 {
			if !u.call(1+u.dice.Uint32N(40), []degraded.Outcome{degraded.Served, degraded.Failed}[u.dice.IntN(2)], degraded.Served) {
				away++
			}
		}
		if away < 100 {
			t.Errorf("seed %d: only %d of 400 calls have gone to the standby", seed, away)
		}
	}
}
