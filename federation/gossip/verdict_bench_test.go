//go:build bench

package gossip

import (
	cli "flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/liveness"
)

var (
	clusters = cli.Int("clusters", 250, "clusters of TestBenchFalseVerdicts")
	minutes  = cli.Float64("minutes", 1, "its virtual minutes")
)

// TestBenchFalseVerdicts prints how often an operator is wrong about one that is up, at
// 5 % loss, in a federation too large for federation/sim: its 62,000 links would be as
// many TLS connections in one process, some 10 GiB. Here frames go from gossip to gossip
// without, and the rest is the same: what lies above gossip is liveness, as the engine
// feeds it, and every path to a gateway answers.
func TestBenchFalseVerdicts(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(300)) // what 62,000 links hold is large, and lives long
	span := time.Duration(*minutes * float64(time.Minute))
	watch, took := &verdictWatch{kinds: map[[2]federation.ClusterName]federation.VerdictKind{}}, time.Duration(0)
	watch.keepIn(t, fmt.Sprintf("false-verdicts-%d-seed-%d.csv", *clusters, *seed))
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, newWorld(0.05, *seed), *clusters)
		defer f.stop()
		f.settled(t, 3*time.Minute)
		watch.follow(f, 10*time.Second, false)
		began := cpu(t)
		sent := f.frames()
		watch.tell = func(at time.Duration) {
			each := float64(f.frames()-sent) / at.Seconds() / float64(*clusters)
			fmt.Fprintf(os.Stderr, "seed %d: %s of %s of virtual time after %s of a processor, %d false verdicts, %.0f frames a second from each\n",
				*seed, at, span, (cpu(t) - began).Round(time.Second), watch.count, each)
		}
		watch.follow(f, span, true)
		took = cpu(t) - began
	})
	fmt.Printf("false_verdicts_%d_virtual_hours %.3f h\n", *clusters, span.Hours())
	fmt.Printf("false_verdicts_%d_speed %.2f s/s\n", *clusters, span.Seconds()/took.Seconds())
	fmt.Printf("false_verdicts_%d %d verdicts\n", *clusters, watch.count)
}

// frames is how many were sent so far.
func (w *world) frames() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.sent
}

const tellEvery = 30 * time.Second

// verdictWatch counts moments at which somebody who is up begins to be called something
// else than Reachable, or something else again.
type verdictWatch struct {
	kinds map[[2]federation.ClusterName]federation.VerdictKind // what is not Reachable
	count int
	file  *os.File               // nil keeps none
	tell  func(at time.Duration) // of progress, every tellEvery; nil tells nobody
}

func (v *verdictWatch) keepIn(t *testing.T, name string) {
	t.Helper()
	if *out == "" {
		return
	}
	err := os.MkdirAll(*out, 0o755)
	if err == nil {
		v.file, err = os.Create(filepath.Join(*out, name))
	}
	if err == nil {
		_, err = fmt.Fprintln(v.file, "at_s,reader,subject,verdict,reason,cause")
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = v.file.Close() })
}

// follow has every operator judge at the engine's tick, and once more each time that gossip
// changes.
func (v *verdictWatch) follow(f *fleet, d time.Duration, counts bool) {
	const tick, look = 500 * time.Millisecond, 50 * time.Millisecond
	held, known := map[*node]map[federation.ClusterName]liveness.Held{}, map[*node]quiet{}
	for _, x := range f.nodes {
		known[x] = f.quiet(x)
	}
	for began, n := time.Now(), 0; time.Since(began) < d; n++ {
		time.Sleep(look)
		if at := time.Duration(n+1) * look; v.tell != nil && at%tellEvery == 0 {
			v.tell(at)
		}
		for i, x := range f.nodes {
			if (n+i)%int(tick/look) != 0 && !changed(x) {
				continue
			}
			held[x] = liveness.Judge(known[x].now(x), held[x], time.Since(f.start))
			for c, h := range held[x] {
				v.note(time.Since(began), x, c, h, counts)
			}
		}
	}
}

func changed(x *node) bool {
	select {
	case <-x.Changed():
		return true
	default:
		return false
	}
}

func (v *verdictWatch) note(at time.Duration, x *node, of federation.ClusterName, h liveness.Held, counts bool) {
	if h.Kind == federation.Reachable && len(v.kinds) == 0 {
		return
	}
	pair := [2]federation.ClusterName{x.cfg.Cluster, of}
	if h.Kind == federation.Reachable {
		delete(v.kinds, pair)
		return
	}
	if v.kinds[pair] == h.Kind {
		return
	}
	v.kinds[pair] = h.Kind
	if !counts {
		return
	}
	v.count++
	if v.file != nil {
		_, _ = fmt.Fprintf(v.file, "%.3f,%s,%s,%s,%s,%q\n", at.Seconds(), x.name, of, h.Kind, h.Reason, h.Cause)
	}
}

// quiet is what an operator of a quiet federation knows besides gossip: every path has
// answered within its idle beat.
type quiet struct {
	legs     []federation.Leg
	evidence map[federation.ClusterName]liveness.Evidence // its paths stand; the rest is gossip's
}

func (f *fleet) quiet(x *node) quiet {
	q := quiet{legs: f.legs(x), evidence: make(map[federation.ClusterName]liveness.Evidence, len(f.nodes)-1)}
	for _, o := range f.nodes {
		if o == x {
			continue
		}
		rtt := 2 * oneWay(x.name, o.name)
		q.evidence[o.cfg.Cluster] = liveness.Evidence{
			Self: x.cfg.Cluster, Others: len(f.nodes) - 1,
			Paths: []table.PathReport{{Cluster: o.cfg.Cluster, State: table.PathUp, RTT: rtt, Silence: time.Second}},
		}
	}
	return q
}

// now adds what gossip says at this moment.
func (q quiet) now(x *node) map[federation.ClusterName]liveness.Evidence {
	x.PublishLegs(q.legs)
	members, spoken := x.Members(), x.Spoken()
	for c, e := range q.evidence {
		age, heard := spoken[c]
		if !heard {
			age = -1
		}
		e.Member, e.Owner = liveness.Membership(members[c].Status), liveness.Owner{Age: age, Slack: members[c].Slack}
		q.evidence[c] = e
	}
	return q.evidence
}
