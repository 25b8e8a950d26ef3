package mesh_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/config"
	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/observe"
)

// dashboards are the queries of all dashboards. Where begins with the file's name, as in `fleet: panel "Routes" A`.
func dashboards(t *testing.T) (all []observe.Query) {
	t.Helper()
	files, err := fs.Glob(config.Observability, "grafana/*.json")
	if err != nil || len(files) == 0 {
		t.Fatalf("there are no dashboards: %v", err)
	}
	for _, file := range files {
		d, err := observe.ReadDashboard(shipped(t, file))
		if err != nil {
			t.Fatal(err)
		}
		for _, q := range d.Queries() {
			q.Where = strings.TrimSuffix(path.Base(file), ".json") + ": " + q.Where
			all = append(all, q)
		}
	}
	return all
}

// needsFault matches the queries that have an answer only once something has gone wrong, or was rehearsed.
var needsFault = regexp.MustCompile(`^failovers: panel|annotation|panel "(Failover|Degraded|Failed attempts|Failed dials)`)

// offered is what each variable of the dashboards must offer.
func (w *watch) offered() map[string][]string {
	return map[string][]string{
		"observer": {"eu-west", "us-east", "us-west"}, "service": w.called, "protocol": {"grpc", "http", "tcp"},
	}
}

// fill fills in a query's variables as Grafana does, with service as the choice of services.
func fill(t *testing.T, q observe.Query, service string) string {
	t.Helper()
	expr, err := q.Fill(map[string]string{
		"observer": ".*", "service": service, "protocol": ".*", "__interval": scrapeEvery.String(), "__rate_interval": rateInterval, "__range": "1m",
	})
	if err != nil {
		t.Fatal(err)
	}
	return expr
}

// ask puts a query of a dashboard, over all the time that was watched; trouble says why
// the answer is not what its panel needs.
func (w *watch) ask(t *testing.T, q observe.Query) (trouble string) {
	t.Helper()
	if metric, label, ok := q.LabelValues(); ok {
		values, err := w.LabelValues(t.Context(), metric, label)
		if err != nil {
			t.Fatalf("%s: %v", q.Where, err)
		}
		if slices.Sort(values); !slices.Equal(values, w.offered()[label]) {
			return fmt.Sprintf("%s offers %v", q.Where, values)
		}
		return ""
	}
	expr := fill(t, q, ".*")
	series, err := w.Values(t.Context(), expr, w.began, time.Now(), scrapeEvery)
	if err != nil {
		return fmt.Sprintf("%s: %v", q.Where, err)
	}
	if len(series) == 0 {
		return fmt.Sprintf("%s has no data: %s", q.Where, expr)
	}
	for _, one := range series {
		if slices.ContainsFunc(one.Values, func(v float64) bool { return math.IsNaN(v) || math.IsInf(v, 0) }) {
			return fmt.Sprintf("%s has no number for %v: %s", q.Where, one.Labels, expr)
		}
		for _, label := range q.Labels {
			if one.Labels[label] == "" {
				return fmt.Sprintf("%s shows the label %s, which %v lacks", q.Where, label, one.Labels)
			}
		}
	}
	return ""
}

// watches proves what must have data in a healthy federation.
func (w *watch) watches(t *testing.T) {
	open := slices.DeleteFunc(dashboards(t), func(q observe.Query) bool { return needsFault.MatchString(q.Where) })
	asked := len(open)
	eventually(t, dataLimit, func() string {
		var troubles []string
		open = slices.DeleteFunc(open, func(q observe.Query) bool {
			trouble := w.ask(t, q)
			if trouble != "" {
				troubles = append(troubles, trouble)
			}
			return trouble == ""
		})
		return strings.Join(troubles, "\n")
	})
	for _, pair := range w.rtts(t) {
		t.Log(pair)
	}
	eventually(t, time.Minute, func() string { // one may have fired for a moment's stall
		for _, r := range w.rules(t) {
			for _, a := range r.Alerts {
				if a.State == "firing" && a.Labels["severity"] != "info" {
					return fmt.Sprintf("all is well and %s fires: %v", r.Name, a)
				}
			}
		}
		return ""
	})
	t.Logf("%d queries of the dashboards have data", asked)
}

// unfence lifts a fence that its policy no longer has.
func unfence(t *testing.T, author story.Ctl, namespace, service string) {
	t.Helper()
	author.Await(t, "status", namespace+"/Fence."+service)
	author.Run(t, "unfence "+namespace+"/"+service, "is lifted")
}

// showsLease gives a service an active cluster, whose gateways alone must then report a lease.
func (s *scene) showsLease(t *testing.T, w *watch) {
	s.newCatalog(t)
	setActive := func(value string) {
		s.kubectl(t, "eu-west", "-n", "shop", "patch", "routingpolicy", "catalog", "--type=merge", "-p", `{"spec":{"active":`+value+`}}`)
		s.kubectl(t, "eu-west", "-n", "shop", "wait", "routingpolicy/catalog", "--for=condition=Published")
	}
	setActive(`{"cluster":"us-east"}`)
	defer func() { // no drill may hit an active cluster
		setActive("null")
		unfence(t, s.author(), "shop", "catalog")
	}()
	eventually(t, dataLimit, func() string {
		leased := w.over(t, `max by (observer, service) (causeway_gateway_lease_lapsed_state == 0)`)
		if len(leased) != 1 || leased[0]["observer"] != "us-east" || leased[0]["service"] != "shop/catalog" {
			return fmt.Sprintf("the leases are %v", leased)
		}
		return ""
	})
}

// rtts are the directed pairs of regions, of which the heat map must have every one.
func (w *watch) rtts(t *testing.T) []string {
	t.Helper()
	var pairs []string
	eventually(t, dataLimit, func() string {
		series, err := w.Range(t.Context(), "max by (from, to) (causeway_engine_region_rtt_seconds)", w.began, time.Now(), scrapeEvery)
		if err != nil {
			return err.Error()
		}
		pairs = pairs[:0]
		for _, s := range series {
			pairs = append(pairs, s["from"]+" → "+s["to"])
		}
		if len(pairs) != 6 {
			return fmt.Sprintf("the heat map has %v, want 6 directed pairs", pairs)
		}
		return ""
	})
	return pairs
}

func (w *watch) rules(t *testing.T) []observe.Rule {
	t.Helper()
	rules, err := w.Rules(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if len(rules) == 0 {
		t.Fatal("Prometheus has no rules")
	}
	return rules
}

// metricNames finds our metrics and recorded rules in an expression.
var metricNames = regexp.MustCompile(`\bcauseway[_:][a-z0-9_:]+`)

// watched proves the rest, after neighbours have cut off a region, stopped its gateways
// and its API server. It is the last question: what comes after has the machine to itself.
func (w *watch) watched(t *testing.T) {
	defer w.stop()
	for _, q := range dashboards(t) {
		if trouble := w.ask(t, q); trouble != "" {
			t.Error(trouble)
		}
	}
	fired := map[string]bool{}
	for _, r := range w.rules(t) {
		if r.Health != "ok" {
			t.Errorf("rule %s is %s: %s", r.Name, r.Health, r.LastError)
		}
		w.measured(t, r)
		for _, s := range w.over(t, `ALERTS{alertname="`+r.Name+`"}`) {
			fired[s["alertname"]] = true
		}
	}
	for _, name := range []string{"CausewayPeerDead", "CausewayPeerControlPlaneDown", "CausewayFailover", "CausewayDrillRefused"} {
		if !fired[name] {
			t.Errorf("%s was never true", name)
		}
	}
	w.onPage(t)
	w.timesFailovers(t)
	causes := w.over(t, `sum by (from, cause) (causeway_engine_failovers_total{observer="eu-west", service="shop/checkout:80"})`)
	if !slices.ContainsFunc(causes, func(s observe.Series) bool { return s["from"] == "us-east" && strings.HasSuffix(s["cause"], "Down") }) {
		t.Errorf("no failover away from a dead us-east was counted: %v", causes)
	}
	t.Logf("true at some time: %v; failovers: %v", fired, causes)
}

// onPage: everything of ours that was scraped is on the page of metrics.
func (w *watch) onPage(t *testing.T) {
	t.Helper()
	page, err := os.ReadFile("../../docs/reference/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	names, err := w.LabelValues(t.Context(), `{__name__=~"causeway_.+"}`, "__name__")
	if err != nil || len(names) == 0 {
		t.Fatalf("no metric of ours was scraped: %v", err)
	}
	for _, name := range names {
		row := func(name string) bool { return bytes.Contains(page, []byte("| `"+name+"` |")) }
		if !row(name) && !row(histogramPart.ReplaceAllString(name, "")) {
			t.Errorf("docs/reference/metrics.md does not have %s", name)
		}
	}
}

// histogramPart is what a histogram adds to its name.
var histogramPart = regexp.MustCompile(`_(bucket|sum|count)$`)

// measured: each metric that a rule speaks of exists, and what it records has values.
func (w *watch) measured(t *testing.T, r observe.Rule) {
	t.Helper()
	names := metricNames.FindAllString(r.Query, -1)
	if r.Type == "recording" {
		names = append(names, r.Name)
	}
	if len(names) == 0 {
		t.Errorf("rule %s speaks of no metric of ours: %s", r.Name, r.Query)
	}
	for _, name := range names {
		if len(w.over(t, name)) == 0 {
			t.Errorf("rule %s speaks of %s, which nothing exposes", r.Name, name)
		}
	}
	for _, a := range r.Alerts {
		if text := fmt.Sprint(a.Annotations); strings.Contains(text, "<error") || strings.Contains(text, "<no value>") {
			t.Errorf("rule %s tells %s", r.Name, text)
		}
	}
}

// over asks over all the time that was watched.
func (w *watch) over(t *testing.T, expr string) []observe.Series {
	t.Helper()
	series, err := w.Range(t.Context(), expr, w.began, time.Now(), scrapeEvery)
	if err != nil {
		t.Fatal(err)
	}
	return series
}
