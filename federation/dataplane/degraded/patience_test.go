package degraded_test

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
)

// session is a worker's connection, on which it makes a query each second.
type session struct {
	call    degraded.Call
	at      int // the target; -1 is closed
	givesUp time.Duration
}

// pool plays workers for two minutes, from the standby on. A query that hangs is given up after a timeout. recalled says
// that a fault has displaced them; otherwise routing has, and the connection drain ends one each second.
func pool(workers int, timeout time.Duration, recalled bool, hangs func(target int) bool) (badPercent float64, away int) {
	g := degraded.NewGroup(degraded.DefaultConfig())
	g.Connections = true
	g.SetPolicy(byDefault)
	targets, sessions := []*degraded.Target{g.Add("home"), g.Add("standby")}, make([]session, workers)
	connect := func(now time.Duration, at int) session {
		s := session{call: targets[at].Begin(now, degraded.Kind{}), at: at}
		s.call.Accepted()
		s.call.End(now+time.Millisecond, degraded.Served)
		return s
	}
	for i := range sessions {
		sessions[i] = connect(time.Second, 1)
	}
	var calls, bad float64
	for second := range 120 {
		now, drained := time.Duration(second+10)*time.Second, false
		if _, probe := targets[0].ReviewRecall(now); probe && recalled {
			targets[0].NoteProbe(now, true, true)
		}
		away = 0
		for i := range sessions {
			s, now := &sessions[i], now+time.Second*time.Duration(i)/time.Duration(workers)
			switch {
			case s.givesUp > now:
				continue
			case s.givesUp != 0:
				s.call.Note(now, degraded.GaveUp)
				s.at = -1
			case s.at == 1 && !recalled && !drained && second < workers && targets[0].State() == degraded.Trusted:
				targets[0].Returning(now)
				s.at, drained = -1, true
			case s.at == 1 && targets[0].TakeRecall(now):
				s.at = -1
			}
			if s.at < 0 && targets[0].Takes(now, degraded.Own, degraded.Kind{}, 0.5) {
				*s = connect(now, 0)
			} else if s.at < 0 {
				*s = connect(now, 1)
			}
			if calls++; hangs(s.at) {
				bad, s.givesUp = bad+1, now+timeout
			}
			away += s.at
		}
	}
	return 100 * bad / calls, away
}

func TestAReturnIsStoppedByClientsThatGiveUpMoreThanAtTheStandby(t *testing.T) {
	for _, recalled := range []bool{true, false} {
		for workers := 6; workers <= 40; workers += 3 {
			for timeout := time.Second; timeout <= 10*time.Second; timeout += 3 * time.Second {
				if bad, _ := pool(workers, timeout, recalled, func(target int) bool { return target == 0 }); bad > 10 {
					t.Errorf("%d workers, timeout %s, recalled %t: %.0f %% of the queries hang", workers, timeout, recalled, bad)
				}
				for _, everywhere := range []bool{false, true} {
					if _, away := pool(workers, timeout, recalled, func(int) bool { return everywhere }); away > 0 {
						t.Errorf("%d workers, timeout %s, recalled %t, hangs everywhere %t: %d stay away", workers, timeout, recalled, everywhere, away)
					}
				}
			}
		}
	}
}
