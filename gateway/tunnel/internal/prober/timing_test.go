package prober

import (
	"math"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/tcpinfo"
)

// newProber watches a path in use, on a clock that stands still.
func newProber(group string, now time.Duration) *Prober {
	cfg := Config{Interval: 200 * time.Millisecond, IdleInterval: time.Second, Silence: 600 * time.Millisecond, JitterMax: 300 * time.Millisecond, Group: group}
	return New(cfg, Deps{Now: func() time.Duration { return now }, Pace: func() Pace { return Fast }, Wake: func() {}})
}

func TestOwnLatenessIsNotThePeersSilence(t *testing.T) {
	const ms = time.Millisecond
	p := deadline{since: 1000 * ms}
	p.woke(1200*ms, 1200*ms, 0) // punctual
	if got := p.ends(600 * ms); got != 1600*ms {
		t.Fatalf("ends at %s", got)
	}
	p.woke(1900*ms, 1400*ms, 0) // we were not scheduled for half a second
	if got := p.ends(600 * ms); got != 2100*ms {
		t.Fatalf("after a stall of 500 ms it ends at %s", got)
	}
	p.woke(2010*ms, 2000*ms, 0) // a timer's usual lateness is not forgiven
	if got := p.ends(600 * ms); got != 2100*ms {
		t.Fatalf("it ends at %s", got)
	}
	p.woke(2050*ms, 2050*ms, 2040*ms) // a sign of life
	if got := p.ends(600 * ms); got != 2640*ms {
		t.Fatalf("after a sign it ends at %s", got)
	}
}

// A machine that is always late still finds a dead peer: only lateness is forgiven.
func TestTheDeadlineEndsHoweverLateWeAre(t *testing.T) {
	p, now := deadline{}, time.Duration(0)
	for rounds := 0; ; rounds++ {
		due := min(now+200*time.Millisecond, p.ends(600*time.Millisecond))
		now = due + 150*time.Millisecond
		p.woke(now, due, 0)
		if now >= p.ends(600*time.Millisecond) {
			return
		}
		if rounds > 20 {
			t.Fatalf("at %s silence ends only at %s", now, p.ends(600*time.Millisecond))
		}
	}
}

func TestHeartbeatsToOneClusterShareAMomentAndClustersAreSpread(t *testing.T) {
	moments := map[time.Duration]bool{}
	for _, cluster := range []string{"us-east", "us-west", "eu-west", "ap-south", "sa-east", "af-south"} {
		var of time.Duration
		for i, instance := range []string{"gw-0", "gw-1"} {
			p := newProber(cluster, time.Second)
			for _, now := range []time.Duration{10 * time.Second, 10*time.Second + 130*time.Millisecond} {
				next := p.NextPing(now)
				if next <= now || next-now > p.cfg.Interval {
					t.Fatalf("%s after %s comes %s", cluster, now, next)
				}
				moment := next % p.cfg.Interval
				if i+int(now-10*time.Second) > 0 && moment != of {
					t.Fatalf("%s, %s beats at %s of the interval, not at %s", cluster, instance, moment, of)
				}
				of = moment
			}
		}
		moments[of] = true
	}
	if len(moments) < 3 {
		t.Errorf("six clusters share %d moments", len(moments))
	}
}

func TestOtherWorkIsDueWhenHeartbeatsWakeTheGateway(t *testing.T) {
	for _, every := range []time.Duration{3 * time.Second, 5 * time.Second} {
		for now := time.Duration(0); now < 2*every; now += 137 * time.Millisecond {
			group := now.String()
			wait := newProber(group, now).UntilSlot(every)
			if due := now + wait; wait <= 0 || wait > every || due%(time.Second/slots) > time.Microsecond || newProber(group, due).UntilSlot(every) != every {
				t.Fatalf("at %s, work of every %s is due at %s", now, every, due)
			}
		}
	}
}

func TestJitterLengthensTheTimeoutWithinABound(t *testing.T) {
	p := newProber("a", time.Second)
	for range 20 {
		p.noteRTT(60 * time.Millisecond)
	}
	if got := p.Timeout(); got != 660*time.Millisecond {
		t.Fatalf("a steady path is silent after %s", got)
	}
	for range 20 {
		p.noteRTT(50 * time.Millisecond)
		p.noteRTT(90 * time.Millisecond)
	}
	if got := p.Timeout(); got < 700*time.Millisecond {
		t.Errorf("a jittery path is silent after %s already", got)
	}
	for range 20 {
		p.noteRTT(10 * time.Millisecond)
		p.noteRTT(2 * time.Second)
	}
	if got, most := p.Timeout()-p.RTT(), 900*time.Millisecond; got > most {
		t.Errorf("beyond the round trip a wild path may be silent for %s, want %s at most", got, most)
	}
}

func TestLossIsThePartOfSegmentsThatWasSentAgain(t *testing.T) {
	var m lossMeter
	if m.ratio() != 0 {
		t.Fatal("nothing was sent, something was lost")
	}
	var was tcpinfo.Segments
	for i := range uint32(1000) {
		is := tcpinfo.Segments{Sent: was.Sent + 10, Resent: was.Resent + i%2}
		m.add(was, is, time.Second, lossDecay)
		was = is
	}
	if got := m.ratio(); math.Abs(got-0.05) > 0.002 {
		t.Errorf("1 of 20 is lost, the ratio says %f", got)
	}
	for range 300 { // five minutes without loss
		is := tcpinfo.Segments{Sent: was.Sent + 10, Resent: was.Resent}
		m.add(was, is, time.Second, lossDecay)
		was = is
	}
	if got := m.ratio(); got > 0.005 {
		t.Errorf("what was lost five minutes ago still counts: %f", got)
	}
}
