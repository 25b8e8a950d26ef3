package fault

import (
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
)

// TestReading is a black hole of us-east from 1 s to 3 s: connections go round it with a
// second try until 1.8 s, one of them in vain, and home again from 3.5 s on.
func TestReading(t *testing.T) {
	ms := time.Millisecond
	m := &meter{detected: 1300 * ms, decided: 1790 * ms}
	for at := 100 * ms; at < 5000*ms; at += 100 * ms {
		s := sample{Probed{Cluster: "us-east", Attempts: 1}, at, 70 * ms}
		switch {
		case at < 1000*ms || at >= 3500*ms:
		case at == 1200*ms:
			s.Probed, s.took = Probed{Attempts: 3, Err: errors.New("nobody")}, 400*ms
		case at < 1800*ms:
			s.Probed, s.took = Probed{Cluster: "us-west", Attempts: 2}, 300*ms
		default:
			s.Cluster, s.took = "us-west", 140*ms
		}
		m.add(s)
	}
	order := breaking("1")
	order.Slow = 350 * ms
	got := m.reading(&run{Order: order, began: 1000 * ms, lifted: 3000 * ms})
	want := federation.DrillReading{
		Drill: "region", Run: "1", From: "us-east", To: "us-west", Injected: true, Lifted: true,
		Detected: 300 * ms, Decided: 790 * ms, FirstSuccess: 300 * ms, Steady: 800 * ms, Stall: 560 * ms, Connections: 20, Failed: 1,
		Latency: 140 * ms, Failback: 500 * ms,
		Before: []uint32{7: 9, federation.DrillBuckets - 1: 0}, During: []uint32{8: 12, 9: 7, federation.DrillBuckets - 1: 0},
	}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
}

func TestAnAnswerThatArrivesAfterADelaysEndCountsOnlyIfItIsBad(t *testing.T) {
	ms := time.Millisecond
	order := breaking("1")
	order.Fault, order.Slow = federation.Fault{Kind: federation.FaultDelay, Delay: 100 * ms}, 350*ms
	m, accepted := &meter{}, Probed{Cluster: "us-east", Attempts: 1}
	m.add(sample{accepted, 2800 * ms, 180 * ms})
	m.add(sample{accepted, 2950 * ms, 80 * ms})
	m.add(sample{Probed{Err: errors.New("nobody"), Attempts: 1}, 2960 * ms, 80 * ms})
	m.add(sample{accepted, 2900 * ms, 400 * ms})
	got := m.reading(&run{Order: order, began: 1000 * ms, lifted: 3000 * ms})
	if d := cmp.Diff([]uint32{8: 1, 9: 1, federation.DrillBuckets - 1: 0}, got.During); d != "" || got.Failed != 1 || got.Slow != 1 {
		t.Errorf("%+v\n%s", got, d)
	}
}

func TestReadingOfWhatNeverRecovers(t *testing.T) {
	m := &meter{}
	m.add(sample{Probed{Cluster: "us-east", Attempts: 1}, time.Second, time.Millisecond})
	m.add(sample{Probed{Err: errors.New("nobody"), Attempts: 1}, 3 * time.Second, time.Millisecond})
	got := m.reading(&run{Order: breaking("1"), began: 2 * time.Second, lifted: 4 * time.Second})
	if got.Steady != 0 || got.FirstSuccess != 0 || got.Failback != 0 || got.Failed != 1 {
		t.Errorf("%+v", got)
	}
}

// On its way home more and more goes there: one connection that has says little.
func TestTrafficIsHomeWhenAllOfItHasBeenForASecond(t *testing.T) {
	m, order := &meter{}, breaking("1")
	begin := func(from, to int, cluster func(n int) federation.ClusterName) {
		for n := from; n < to; n++ {
			m.add(sample{Probed{Cluster: cluster(n), Attempts: 1}, time.Duration(n) * 100 * time.Millisecond, time.Millisecond})
		}
	}
	home := func(int) federation.ClusterName { return "us-east" }
	ramp := func(n int) federation.ClusterName { return []federation.ClusterName{"us-east", "us-west"}[n/7%2] }
	begin(1, 20, home)
	begin(20, 40, func(int) federation.ClusterName { return "us-west" })
	run := &run{Order: order, began: 2 * time.Second, lifted: 4 * time.Second}
	begin(40, 77, ramp) // home since 7 s
	if got := m.reading(run).Failback; got != 0 {
		t.Errorf("home after %s, while some still go elsewhere", got)
	}
	begin(77, 95, home)
	if got := m.reading(run).Failback; got != 3*time.Second {
		t.Errorf("home after %s", got)
	}
}

func TestFailuresBeforeTheFaultAreTold(t *testing.T) {
	m := &meter{}
	m.add(sample{Probed{Err: errors.New("nobody"), Attempts: 1}, time.Second, time.Millisecond})
	if got := m.reading(&run{Order: breaking("1")}); got.Failed != 1 || got.Injected {
		t.Errorf("%+v", got)
	}
}

// Of many services each is asked in its turn.
func TestAServiceThatIsAskedLateIsNotKnownToHaveRecoveredBefore(t *testing.T) {
	for first, want := range map[time.Duration]time.Duration{50 * time.Millisecond: time.Millisecond, 700 * time.Millisecond: 700 * time.Millisecond} {
		m, order := &meter{}, breaking("1")
		order.Slow = time.Second
		for n := range 5 {
			m.add(sample{Probed{Cluster: "us-west", Attempts: 1}, time.Second + first + time.Duration(n)*800*time.Millisecond, time.Millisecond})
		}
		if got := m.reading(&run{Order: order, began: time.Second}); got.Steady != want {
			t.Errorf("first asked after %s: recovered after %s, want %s", first, got.Steady, want)
		}
	}
}
