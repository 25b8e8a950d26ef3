package routing_test

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// loaded is spilling with a third region, asia, that no policy lists: each has ten endpoints and
// the given load in thousandths.
func loaded(east, west, asia uint16, change func(*federation.Rules)) *fleet {
	f := spilling(change)
	f.join("asia", "asia")
	f.load("us-east", 10, east)
	f.load("us-west", 10, west)
	f.load("asia", 10, asia)
	f.after(time.Minute)
	return f
}

// join adds a cluster with ten ready endpoints.
func (f *fleet) join(c federation.ClusterName, r federation.Region) {
	f.in.Members[c] = federation.Member{Name: c, Region: r}
	f.in.Verdicts[c] = federation.Verdict{Kind: federation.Reachable, RTT: 200 * time.Millisecond}
	f.in.Exports[checkout] = append(f.in.Exports[checkout], export(c, uint64(len(f.in.Exports[checkout])+1)))
	f.ready(c, 10, 10)
}

// losses are the ways in which a cluster can be lost altogether.
func losses() map[string]func(*fleet, federation.ClusterName) {
	return map[string]func(*fleet, federation.ClusterName){
		"nothing is ready": func(f *fleet, c federation.ClusterName) {
			was := f.in.Health[c][port]
			r := was
			r.Ready, r.Capacity, r.Load = 0, 0, federation.Measure{}
			f.in.Health[c][port] = r.Follows(was)
		},
		"its path is dead": func(f *fleet, c federation.ClusterName) {
			f.in.Verdicts[c] = federation.Verdict{Kind: federation.ClusterDown}
		},
		"its path is dead and the policy withdraws it": func(f *fleet, c federation.ClusterName) {
			f.in.Policies[0].OnPartition = federation.PartitionWithdraw
			f.in.Verdicts[c] = federation.Verdict{Kind: federation.ClusterDown}
		},
	}
}

// The next region is not crushed by all that the lost one had: it gets what it has room for.
func TestConnectionsOfALostRegionGoAtOnceToWhereThereIsRoom(t *testing.T) {
	for how, lose := range losses() {
		f := loaded(800, 900, 0, nil)
		f.want(t, "before", 1000, 0)
		lose(f, "us-east")
		for _, when := range []string{"at once", "a round later, by the same loads", "and another"} {
			f.after(0)
			if got := f.shares(); got["us-east"] != 0 || got["us-west"] == 0 || got["us-west"] > 125 || got["us-west"]+got["asia"] != 1000 {
				t.Errorf("%s, %s: %v, and us-west has room for an eighth", how, when, got)
			}
			f.now += 5 * time.Millisecond
		}
	}
}

// What comes back for a moment, or what cannot be seen for one, takes nothing of what is known with it.
func TestHeadroomOutlivesABlinkOfTheHome(t *testing.T) {
	for how, lose := range losses() {
		f := loaded(800, 900, 0, nil)
		well, carries := maps.Clone(f.in.Health["us-east"]), func() {
			// us-west has 8 endpoints' worth of its own calls; all of us-east's are as many.
			f.load("us-west", 10, 800+uint16(800*int(f.shares()["us-west"])/1000))
		}
		run := func(d time.Duration) {
			for end := f.now + d; f.now < end; {
				f.after(500 * time.Millisecond)
				carries()
			}
		}
		lose(f, "us-east")
		run(20 * time.Second)
		f.in.Health["us-east"], f.in.Verdicts["us-east"] = well, federation.Verdict{Kind: federation.Reachable}
		run(2 * time.Second)
		lose(f, "us-east")
		run(40 * time.Second)
		if got := f.shares(); got["us-west"] == 0 || got["us-west"] > 300 {
			t.Errorf("%s: %v, and us-west has room for a quarter", how, got)
		}
	}
}

// Nobody's connections fail for want of room unless a policy says that they may.
func TestWhereNobodyHasRoomOnlyTheLowestClassIsShedOnAForecast(t *testing.T) {
	for how, lose := range losses() {
		for priority, sheds := range map[federation.Priority]bool{federation.PriorityLow: true, federation.PriorityNormal: false, "": false, federation.PriorityHigh: false} {
			f := loaded(800, 1000, 1000, func(r *federation.Rules) { r.Priority = priority })
			f.in.Health["asia"][port] = func() federation.HeldRecord { r := f.in.Health["asia"][port]; r.Load.PerMille = 990; return r }()
			lose(f, "us-east")
			f.after(0)
			if got := f.shares(); got["us-west"]+got["asia"] != 1000 {
				t.Errorf("%s, class %q: new connections go to %v", how, priority, got)
			}
			if got := f.result.Table.Routes[port].Shed; (got > 0) != sheds {
				t.Errorf("%s, class %q: %d are shed", how, priority, got)
			}
		}
	}
	f := loaded(800, 1300, 1300, nil)
	losses()["its path is dead"](f, "us-east")
	f.after(0)
	if f.result.Table.Routes[port].Shed == 0 {
		t.Error("all that is left is loaded beyond 125 %, and the class Normal is not shed")
	}
}

func TestHeadroomIsExplained(t *testing.T) {
	f := loaded(800, 900, 1000, func(r *federation.Rules) { r.Priority = federation.PriorityLow })
	losses()["nothing is ready"](f, "us-east")
	f.after(0)
	d := f.result.Decisions[port]
	says := ""
	for _, s := range d.Steps(candidate(t, d, "us-west")) {
		says += s.Value + "\n" + s.Instead + "\n"
	}
	for _, want := range []string{"capacity for 1 of the 8 endpoints' worth", "90 % are refused, as priority Low", "its load falls"} {
		if !strings.Contains(says, want) {
			t.Errorf("nothing says %q:\n%s", want, says)
		}
	}
}

// Half of a region is lost: what is left of it bears no more than when one endpoint of that half
// still stood.
func TestALostClusterCountsInItsRegion(t *testing.T) {
	for how, lose := range losses() {
		f := spilling(nil)
		f.join("us-east-2", "us-east")
		f.after(time.Minute)
		lose(f, "us-east-2")
		f.until(time.Minute)
		if got := f.shares(); got["us-east"] != 714 || got["us-west"] != 286 {
			t.Errorf("%s: %v, and half of the region is left of 70 %%", how, got)
		}
	}
}

// Several clusters lose the same home. They decide each for itself, by loads that are told late
// and that follow slowly, as connections end: together they must not fill one region while
// another is idle.
func TestManyCallersDoNotSpendTheSameHeadroom(t *testing.T) {
	const callers = 8
	for name, follows := range map[string]float64{"connections end at once": 1, "after 2 s": 0.25, "after 10 s": 0.05} {
		f := loaded(900, 500, 100, nil)
		fleets := make([]*fleet, callers)
		for i := range fleets {
			one := *f
			one.in.Health = maps.Clone(f.in.Health)
			losses()["its path is dead"](&one, "us-east")
			fleets[i] = &one
		}
		used := [2]float64{5, 1} // in us-west and asia, in endpoints; each has ten
		told := [4][2]float64{used, used, used, used}
		worst := 0.0
		for range 600 { // five minutes
			sent := [2]float64{5, 1}
			for i, one := range fleets {
				for j, c := range []federation.ClusterName{"us-west", "asia"} {
					one.in.Health[c] = maps.Clone(one.in.Health[c])
					one.load(c, 10, uint16(told[0][j]*100))
				}
				one.after(500*time.Millisecond + time.Duration(i))
				got := one.shares()
				sent[0] += 9.0 / callers * float64(got["us-west"]) / 1000
				sent[1] += 9.0 / callers * float64(got["asia"]) / 1000
			}
			for j := range used {
				used[j] += follows * (sent[j] - used[j])
			}
			copy(told[:], told[1:])
			told[len(told)-1] = used
			worst = max(worst, used[0], used[1])
		}
		if worst > 11.5 || used[0] < 8 || used[0] > 10.2 {
			t.Errorf("%s: a region of ten endpoints had up to %.1f in use; us-west has %.1f in the end", name, worst, used[0])
		}
	}
}
