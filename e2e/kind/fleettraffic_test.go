//go:build e2ekind

package kind_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/rules"
	"github.com/causeway-mesh/causeway/e2e/kind"
	"github.com/causeway-mesh/causeway/e2e/load"
)

// fleetInterval is the pause between calls. kind builds clusters on the same two cores meanwhile.
const fleetInterval = 200 * time.Millisecond

// traffic calls the fenced database from every cluster, and the unfenced checkout from eu-west, which is never rebuilt.
type traffic struct {
	checkout *kind.Load
	database map[string]*kind.Load
	// writer is the cluster that should serve the database now.
	writer string
	began  time.Time
	// killed are the times in which a cluster was killed, and kept the calls to the database from such clusters.
	killed [][2]time.Time
	kept   []load.Result
}

func (c *traffic) callDatabase(t *testing.T, cluster string) {
	l, err := lab.StartLoad(within(t, 2*time.Minute), cluster, "db-calls", "http://db.shop.svc.cluster.local:5432", fleetInterval)
	c.database[cluster] = must(t, l, err)
}

func (c *traffic) startCalls(t *testing.T) {
	c.database, c.writer = map[string]*kind.Load{}, lost
	for _, cluster := range clusters() {
		c.callDatabase(t, cluster)
	}
	l, err := lab.StartLoad(within(t, 2*time.Minute), consumer, "checkout-calls", "http://checkout.shop.svc.cluster.local", fleetInterval)
	c.checkout = must(t, l, err)
}

// count begins the time in which calls from eu-west must not fail.
func (c *traffic) count(t *testing.T) {
	c.awaitWriter(t)
	noError(t, c.checkout.AwaitServedBy(within(t, 3*time.Minute), lost, 10))
	c.began = time.Now()
}

func (c *traffic) awaitWriter(t *testing.T) {
	t.Helper()
	noError(t, c.database[consumer].AwaitServedBy(within(t, 2*time.Minute), c.writer, 5))
}

func resultsOf(t *testing.T, l *kind.Load) []load.Result {
	results, err := l.Results(within(t, time.Minute))
	return must(t, results, err)
}

// awaitRefusals waits until a cluster has made further calls to the database, of which none may have been answered.
func (c *traffic) awaitRefusals(t *testing.T, cluster string) {
	since := time.Now()
	noError(t, kind.Await(within(t, time.Minute), "calls in "+cluster, func(context.Context) error {
		if calls := load.Between(resultsOf(t, c.database[cluster]), since, time.Now()); len(calls) < 25 || load.Failed(calls) < len(calls) {
			return fmt.Errorf("%d of %d were refused", load.Failed(calls), len(calls))
		}
		return nil
	}))
}

func (c *traffic) kill(t *testing.T, cluster string) {
	c.kept = append(c.kept, resultsOf(t, c.database[cluster])...)
	from := time.Now()
	noError(t, lab.Destroy(within(t, 2*time.Minute), cluster))
	c.killed = append(c.killed, [2]time.Time{from, time.Now()})
}

// judge checks that us-east has served the database, then eu-west, and never another or both.
func (c *traffic) judge(t *testing.T, name string) {
	all := c.kept
	for _, l := range c.database {
		all = append(all, resultsOf(t, l)...)
	}
	load.Sort(all)
	keep(t, name+"-db", all)
	noError(t, rules.Fence{Active: lost, Successor: consumer}.OneWriter(all))
	fenced := load.Between(resultsOf(t, c.database[consumer]), c.began, time.Now())
	load.Sort(fenced)
	var gap, longest time.Duration
	for _, r := range fenced {
		if r.Err != nil {
			gap += fleetInterval
		} else if gap > 0 {
			t.Logf("the database was closed for %s until %s", gap, r.Scheduled.Format(time.TimeOnly))
			gap, longest = 0, max(longest, gap)
		}
	}
	figure(t, name+"_fenced_longest_gap", longest.Seconds(), "s")
	figure(t, name+"_fenced_gaps", (time.Duration(load.Failed(fenced)) * fleetInterval).Seconds(), "s")
	noneFailed(t, name, slices.DeleteFunc(since(t, c.checkout, name+"-checkout", c.began), func(r load.Result) bool {
		return slices.ContainsFunc(c.killed, func(k [2]time.Time) bool { return r.Scheduled.Add(r.Latency).After(k[0]) && r.Scheduled.Before(k[1]) })
	}))
}
