//go:build bench

package failoverbench

import (
	"context"
	"flag"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/load"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

var (
	chosen      = flag.String("workloads", "", "regular expression that selects the workloads of the brownout benchmark by name")
	illFor      = flag.Duration("ill-for", 40*time.Second, "how long a brownout lasts")
	withHaproxy = flag.Bool("haproxy", true, "run haproxy beside Causeway in the brownout benchmark")
)

const (
	haproxy = "haproxy"

	// wellFor is the traffic before the onset, and grace the time after it in which bad calls do not count.
	wellFor, grace = 10 * time.Second, 10 * time.Second
	// slowCall is what a good call may take.
	slowCall = time.Second
	// returnLimit is how long after the cure a return is waited for.
	returnLimit = 75 * time.Second
	// shareWindow is the time over which a region's share is taken.
	shareWindow = 5 * time.Second
)

// phase is workloads that run at the same time, and what befalls the network meanwhile.
type phase struct {
	name      string
	workloads []workload
	every     time.Duration // between two calls of each deployment
	// well is the time from the first call to the onset, and ill that from the onset to the cure.
	well, ill time.Duration
	// fault begins at the onset. Optional.
	fault func(*brownoutRig, *testing.T) (cure func())
}

// timeline is when things happened in a phase.
type timeline struct{ start, onset, cure, end time.Time }

// TestBenchBrownout runs each workload through Causeway and through haproxy, and fails where Causeway misses a goal.
func TestBenchBrownout(t *testing.T) {
	const usual, flood = time.Second / 20, time.Second / 500
	pattern, err := regexp.Compile(*chosen)
	must(t, err)
	phases := []phase{
		{"incidents", incidents(), usual, wellFor, incidentLasts, nil},
		{"pods", podWorkloads, usual, wellFor, *illFor, nil},
		// Calls that succeeded before would leave a retry budget that is not the failing calls' own.
		{"retries", retryWorkloads, flood, 0, 15 * time.Second, nil},
		{"cut-off", cutOffWorkloads, usual, wellFor, *illFor, (*brownoutRig).cutOffSecondNode},
		{"loss", lossWorkloads, usual, wellFor, *illFor, (*brownoutRig).loseAFifth},
		{"long-link", longLinkWorkloads, usual, wellFor, *illFor, (*brownoutRig).breakAndLengthen},
	}
	for i := range phases {
		phases[i].workloads = slices.DeleteFunc(slices.Clone(phases[i].workloads), func(w workload) bool { return !pattern.MatchString(w.name) })
	}
	if phases = slices.DeleteFunc(phases, func(p phase) bool { return len(p.workloads) == 0 }); len(phases) == 0 {
		t.Fatalf("no workload's name matches %q: brownout_workloads_test.go lists them", *chosen)
	}
	phases = inBatches(phases)
	r, scores, port := newBrownoutRig(t), scores{}, firstPodPort
	for _, p := range phases {
		t.Run(p.name, func(t *testing.T) {
			deploy := func(system string) (all []*deployment) {
				for _, w := range p.workloads {
					port++
					d := newDeployment(w, system, port, p.every)
					d.startPods(t, r.rig)
					all = append(all, d)
				}
				return all
			}
			ours, theirs := deploy(Ours), []*deployment(nil)
			r.export(t, ours)
			if *withHaproxy {
				theirs = deploy(haproxy)
				r.startCheckingProxies(t, theirs)
			}
			all := slices.Concat(ours, theirs)
			times := p.play(t, r, all)
			for _, w := range p.workloads {
				t.Run(w.name, func(t *testing.T) {
					scores.judge(t, times, slices.DeleteFunc(slices.Clone(all), func(d *deployment) bool { return d.name != w.name }))
				})
			}
		})
	}
	scores.print(t)
}

// inBatches splits phases so that two cores carry each one's calls, through the link emulator, without delaying them.
func inBatches(phases []phase) (batches []phase) {
	const most = 7
	for _, p := range phases {
		for some := range slices.Chunk(p.workloads, most) {
			batch := p
			batch.workloads = some
			batches = append(batches, batch)
		}
	}
	return batches
}

// play runs the clients through the onset and the cure, and returns when all their calls have ended. Pods that are ill
// everywhere are not cured, and their workloads, like the harmless ones, run for twice the time.
func (p phase) play(t *testing.T, r *brownoutRig, all []*deployment) (times timeline) {
	t.Helper()
	awaitPreferred(t, all)
	ctx, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	times.start = time.Now()
	for i, d := range all {
		clients.Go(func() {
			<-time.After(p.every * time.Duration(i) / time.Duration(len(all))) // not all at the same instants
			d.run(ctx)
		})
	}
	<-time.After(p.well) // the load is the measurement, here and below
	times.onset = time.Now()
	for _, d := range all {
		d.onset = times.onset
		d.ill.Store(true)
	}
	cure := func() {}
	if p.fault != nil {
		cure = p.fault(r, t)
	}
	<-time.After(time.Until(times.onset.Add(p.ill)))
	times.cure = time.Now()
	cure()
	for _, d := range all {
		d.ill.Store(d.everywhere && d.verdict != failsFew)
	}
	if slices.ContainsFunc(all, func(d *deployment) bool { return d.verdict == stays || d.verdict == splits }) {
		<-time.After(p.ill)
	}
	for _, d := range all {
		// haproxy never brings a pool back.
		returns := d.verdict == leaves || d.verdict == alsoLeaves || d.verdict == failsFew && (d.pool == 0 || d.system == Ours)
		for returns && time.Since(times.cure) < returnLimit {
			if _, back := d.returnedAfter(times.cure, time.Now().Add(-clientTimeout)); back {
				break
			}
			<-time.After(time.Second)
		}
	}
	times.end = time.Now()
	stop()
	clients.Wait()
	for _, d := range all {
		keep(t, fmt.Sprintf("brownout-%s-%s.csv", d.name, d.system), func(w io.Writer) error { return load.WriteCSV(w, times.onset, d.load.Results()) })
	}
	return times
}

// awaitPreferred waits until each deployment's preferred cluster has answered five calls in a row through each proxy.
func awaitPreferred(t *testing.T, all []*deployment) {
	t.Helper()
	var waits sync.WaitGroup
	for _, d := range all {
		waits.Go(func() {
			row := map[string]int{} // by proxy
			var last string
			if !polltest.Within(3*time.Minute, func() bool {
				cluster, proxy, err := d.probe(t.Context())
				if row[proxy]++; cluster != d.preferred() {
					last = fmt.Sprintf("%q, %v", cluster, err)
					clear(row)
				}
				return len(row) == replicas && slices.Min(slices.Collect(maps.Values(row))) >= 5
			}) {
				t.Errorf("%s of %s is not served by %s through both proxies: answers in a row are %v, after %s", d.name, d.system, d.preferred(), row, last)
			}
		})
	}
	if waits.Wait(); t.Failed() {
		t.FailNow()
	}
}
