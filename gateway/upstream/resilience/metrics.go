package resilience

import (
	"cmp"
	"maps"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
)

var targetLabels = []string{"service", "cluster"}

func describe(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("causeway_gateway_"+name, help, append(targetLabels[:2:2], labels...), nil)
}

var (
	usedDesc     = describe("target_in_flight", "This gateway's work in flight at a target, by kind: connections, pending, requests.", "kind")
	limitDesc    = describe("target_connection_limit", "How many connections to a target this gateway allows itself: the configured limit, or a lower one after the target answered Overloaded.")
	standingDesc = describe("target_standing_state", "1 for a target's current state in outlier detection.", "standing")
	heldDesc     = describe("target_held_total", "Times that outlier detection ejected a target.")
	shedDesc     = describe("target_shed_total", "Attempts that the circuit breaker did not send to a target, by the limit that was reached.", "limit")
	retriesDesc  = describe("retries_total", "Retries of connections and requests that failed at a target cluster, by whether the retry budget allowed them.", "outcome")
	budgetDesc   = describe("retry_budget_left", "Retries that the budget of a target would allow at once.")
	omittedDesc  = prometheus.NewDesc("causeway_gateway_targets_omitted", "Targets that have no series of their own, because the gateway has more than 3,000.", nil, nil)
)

// maxShownTargets bounds the size of a scrape: a target has nine series or more.
const maxShownTargets = 3000

// Describe implements prometheus.Collector.
func (b *Book) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{usedDesc, limitDesc, standingDesc, heldDesc, shedDesc, retriesDesc, budgetDesc, omittedDesc} {
		ch <- d
	}
}

// Collect implements prometheus.Collector. Targets that were never tried have no series.
func (b *Book) Collect(ch chan<- prometheus.Metric) {
	b.mu.RLock()
	targets := maps.Clone(b.targets)
	b.mu.RUnlock()
	keys := shown(targets)
	for _, k := range keys {
		targets[k].collect(ch, k)
	}
	ch <- prometheus.MustNewConstMetric(omittedDesc, prometheus.GaugeValue, float64(len(targets)-len(keys)))
}

// shown picks the targets that get series: those that outlier detection has ever ejected, then the others by name.
func shown(targets map[Key]*Target) []Key {
	if len(targets) <= maxShownTargets {
		return slices.Collect(maps.Keys(targets))
	}
	var ejected, others firstKeys
	for k, t := range targets {
		if t.wasEjected() {
			ejected.add(k)
		} else {
			others.add(k)
		}
	}
	return append(ejected.cut(), others.cut()...)[:maxShownTargets]
}

// firstKeys keeps the first maxShownTargets keys by name, without sorting all that it is given.
type firstKeys struct {
	keys []Key
	// full says that the first maxShownTargets of keys are sorted, so that nothing behind them is needed.
	full bool
}

func byName(a, b Key) int { return cmp.Or(a.Port.Compare(b.Port), cmp.Compare(a.Cluster, b.Cluster)) }

func (f *firstKeys) add(k Key) {
	if f.full && byName(k, f.keys[maxShownTargets-1]) > 0 {
		return
	}
	if f.keys = append(f.keys, k); len(f.keys) == 2*maxShownTargets {
		f.keys, f.full = f.cut(), true
	}
}

func (f *firstKeys) cut() []Key {
	slices.SortFunc(f.keys, byName)
	return f.keys[:min(len(f.keys), maxShownTargets)]
}

func (t *Target) wasEjected() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.health.Holds() > 0
}

func (t *Target) collect(ch chan<- prometheus.Metric, k Key) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.now()
	labels := []string{k.Port.String(), string(k.Cluster)}
	send := func(d *prometheus.Desc, kind prometheus.ValueType, v int, more ...string) {
		ch <- prometheus.MustNewConstMetric(d, kind, float64(v), append(labels[:2:2], more...)...)
	}
	gauge, counter := prometheus.GaugeValue, prometheus.CounterValue
	send(usedDesc, gauge, t.breaker.use.Connections, "connections")
	send(usedDesc, gauge, t.breaker.use.Pending, "pending")
	send(usedDesc, gauge, t.breaker.use.Requests, "requests")
	send(limitDesc, gauge, t.breaker.limit(now, t.cfg))
	send(standingDesc, gauge, 1, Standing(t.health.State()).String())
	send(heldDesc, counter, t.health.Holds())
	for limit, n := range t.counters.shed {
		send(shedDesc, counter, n, limit)
	}
	send(retriesDesc, counter, t.counters.retries, "allowed")
	send(retriesDesc, counter, t.counters.denied, "denied")
	send(budgetDesc, gauge, max(0, t.budget.left(now, t.cfg)))
}
