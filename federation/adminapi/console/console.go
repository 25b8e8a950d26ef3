package console

import (
	"cmp"
	"context"
	"embed"
	"encoding/json"
	"io/fs"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/adminapi"
	"github.com/causeway-mesh/causeway/federation/decide/drill"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/version"
)

const (
	// refreshEvery is how often the timeline looks at the engine, and an open page is updated at least.
	refreshEvery = time.Second
	// newsEvery is how often a waiting page's request looks for a new event.
	newsEvery = 100 * time.Millisecond
)

//go:embed web
var web embed.FS

// Deps is what a Console needs. All fields are required.
type Deps struct {
	// View returns what the engine knows now.
	View func() *reconcile.View
	// API is served beside the page. Its Run is the caller's to call.
	API *adminapi.Server
	// Replica is the name of this operator replica.
	Replica string
	// Federation returns the federation's name, or "" while the operator has no certificate.
	Federation func() string
}

// Console serves the page and its data.
type Console struct {
	deps Deps

	mu       sync.Mutex // guards what follows
	view     *reconcile.View
	viewAt   time.Time // when view was first seen
	timeline timeline
	homes    homes
}

// New returns a Console. It starts nothing and opens no listener.
func New(deps Deps) *Console { return &Console{deps: deps} }

// Run keeps the timeline while no page is open, until ctx ends.
func (c *Console) Run(ctx context.Context) error {
	ticker := time.NewTicker(refreshEvery)
	defer ticker.Stop()
	for {
		c.observe()
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
	}
}

// Handler serves the page at /, its data under /api, and the routes of adminapi.
func (c *Console) Handler() http.Handler {
	mux := http.NewServeMux()
	c.deps.API.Register(mux)
	mux.HandleFunc("GET /api/overview", c.serveOverview)
	mux.HandleFunc("GET /api/services", c.serveServices)
	mux.HandleFunc("GET /api/services/{namespace}/{name}", c.serveService)
	mux.HandleFunc("GET /api/map", c.serveMap)
	mux.HandleFunc("GET /api/timeline", c.serveTimeline)
	mux.HandleFunc("GET /api/drills", c.serveDrills)
	mux.HandleFunc("GET /api/drills/{name}", c.serveDrill)
	files, _ := fs.Sub(web, "web") // fails only for an invalid path
	mux.Handle("GET /", http.FileServerFS(files))
	return guard(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// A port-forward chooses the leader for each new connection, so a browser must not keep one to a standby.
		if !c.deps.View().Leading {
			w.Header().Set("Connection", "close")
		}
		mux.ServeHTTP(w, r)
	}))
}

// moment is what the console knows at one time. Nobody changes it.
type moment struct {
	*reconcile.View
	// age is for how long the engine has made no newer View.
	age time.Duration
	// events are those that the console has noted itself, the oldest first; revision grows with each.
	events   []event
	revision uint64
	causes   failoverCauses
	homes    homes
}

// observe takes in the engine's View if it is a new one.
func (c *Console) observe() moment {
	c.mu.Lock()
	defer c.mu.Unlock()
	if v := c.deps.View(); v != c.view {
		now := time.Now()
		c.timeline.observe(v, now)
		if c.view == nil || v.Table != c.view.Table || !v.Leading {
			c.homes = c.homes.next(v.Decisions)
		}
		c.view, c.viewAt = v, now
	}
	return moment{View: c.view, age: time.Since(c.viewAt), events: c.timeline.events, revision: c.timeline.revision, causes: c.timeline.causes, homes: c.homes}
}

// awaitNews returns once the timeline is past the revision that the page has, or after refreshEvery.
// This long poll shows a failover at once, and needs nothing of a port-forward but plain requests.
func (c *Console) awaitNews(ctx context.Context, revision string) moment {
	ctx, cancel := context.WithTimeout(ctx, refreshEvery)
	defer cancel()
	ticker := time.NewTicker(newsEvery)
	defer ticker.Stop()
	for {
		if m := c.observe(); strconv.FormatUint(m.revision, 10) != revision || ctx.Err() != nil {
			return m
		}
		select {
		case <-ctx.Done():
		case <-ticker.C:
		}
	}
}

func writeJSON[T any](w http.ResponseWriter, response T) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(response) // fails only if the client has disconnected
}

// first returns at most n elements, and never nil, so that JSON shows a list.
func first[T any](all []T, n int) []T { return append([]T{}, all[:min(n, len(all))]...) }

func (c *Console) serveTimeline(w http.ResponseWriter, r *http.Request) {
	kind := eventKind(r.URL.Query().Get("kind"))
	writeJSON(w, first(slices.DeleteFunc(c.observe().allEvents(), func(e event) bool { return kind != "" && e.Kind != kind }), maxEvents))
}

// serveDrills lists the drills, the latest run first.
func (c *Console) serveDrills(w http.ResponseWriter, _ *http.Request) {
	runs := c.deps.View().DrillRuns
	var out []drillSummary
	for _, name := range slices.Sorted(maps.Keys(runs)) {
		out = append(out, drillSummary{Name: name, Phase: drill.Proven(runs[name]).Phase, Began: runs[name].Began})
	}
	slices.SortStableFunc(out, func(a, b drillSummary) int { return b.Began.Compare(a.Began) })
	writeJSON(w, first(out, maxEvents))
}

// serveDrill answers with null for a drill that has not run.
func (c *Console) serveDrill(w http.ResponseWriter, r *http.Request) {
	var report *drillReport
	if run, exists := c.deps.View().DrillRuns[r.PathValue("name")]; exists {
		run = drill.Proven(run)
		report = &drillReport{DrillRun: run, Sum: drill.Sum(run.Readings), Unit: drill.Unit(run.DrillSpec)}
	}
	writeJSON(w, report)
}

// How much of each list the overview has.
const (
	overviewEvents   = 5
	overviewServices = 6
	overviewPairs    = 64
)

// storeStaleAfter is how long the policy store may be unreachable before the page says so. An
// ordinary reconnect takes a second or two.
const storeStaleAfter = 10 * time.Second

func (c *Console) serveOverview(w http.ResponseWriter, r *http.Request) {
	m := c.awaitNews(r.Context(), r.URL.Query().Get("after"))
	pairs := c.deps.API.Latency().Pairs
	troubled, ports := sortPairs(m.View, pairs), m.ports(nil)
	writeJSON(w, overview{
		Now: time.Now(), Revision: m.revision, AgeMS: m.age.Milliseconds(), Version: version.String(), Replica: c.deps.Replica,
		Federation: c.deps.Federation(), Cluster: string(m.Self), Configured: m.Configured, Leading: m.Leading,
		Warnings: warnings(m.View), Regions: regions(m.View, pairs, failingClusters(ports)), Pairs: first(pairs, overviewPairs), TroubledPairs: troubled,
		Services: summarize(ports), Events: first(m.allEvents(), overviewEvents),
	})
}

// sortPairs puts the pairs that need a look first, the worst at the start, and counts them. Links that
// are down or silent because a cluster is down need none: the cluster is reported by itself.
func sortPairs(v *reconcile.View, pairs []explain.RegionPair) (troubled int) {
	hasDead := map[string]bool{}
	for _, m := range v.Members {
		hasDead[string(m.Region)] = hasDead[string(m.Region)] || m.Verdict.Kind.Dead()
	}
	ascending := []explain.PairState{explain.PairStale, explain.PairPartial, explain.PairLossy, explain.PairSlow, explain.PairDown}
	severity := func(p explain.RegionPair) int { return 1 + slices.Index(ascending, p.State) }
	urgency := func(p explain.RegionPair) int {
		if p.State != explain.PairSlow && p.State != explain.PairLossy && (hasDead[p.From] || hasDead[p.To]) {
			return 0
		}
		return severity(p)
	}
	slices.SortStableFunc(pairs, func(a, b explain.RegionPair) int {
		return cmp.Or(cmp.Compare(urgency(b), urgency(a)), cmp.Compare(severity(b), severity(a)), cmp.Compare(b.RTTMS-b.UsualMS, a.RTTMS-a.UsualMS))
	})
	for troubled < len(pairs) && urgency(pairs[troubled]) > 0 {
		troubled++
	}
	return troubled
}

func regions(v *reconcile.View, pairs []explain.RegionPair, failing map[federation.ClusterName]bool) []region {
	byName, traffic := map[federation.Region]*region{}, v.RegionTraffic()
	var own federation.Region
	degraded := map[federation.ClusterName]string{}
	for name, c := range degradedClusters(v) {
		degraded[name] = c.String()
	}
	for _, m := range v.Members {
		r := byName[m.Region]
		if r == nil {
			r = &region{Name: m.Region, Requests: requestsOf(traffic[m.Region])}
			byName[m.Region] = r
		}
		if m.Self {
			r.Own, own = true, m.Region
		}
		r.Clusters = append(r.Clusters, cluster{
			Name: m.Name, Verdict: m.Verdict.Kind, Down: m.Verdict.Kind.Dead(), Cause: m.Verdict.Cause, AgeMS: m.Verdict.Age.Milliseconds(), Degraded: degraded[m.Name], Failing: failing[m.Name], Via: m.Via,
			Drained: slices.ContainsFunc(v.Drains, func(d reconcile.HeldDrain) bool { return d.Holds && d.Covers(m.Member, federation.ServiceName{}) }),
		})
	}
	for i, p := range pairs {
		if r := byName[federation.Region(p.To)]; r != nil && p.From == string(own) {
			r.Pair = &pairs[i]
		}
	}
	out := make([]region, 0, len(byName))
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		out = append(out, *byName[name])
	}
	return out
}

func warnings(v *reconcile.View) []string {
	out := []string{}
	if !v.Leading || !v.Configured {
		return out
	}
	note := func(applies bool, text string) {
		if applies {
			out = append(out, text)
		}
	}
	note(v.SelfRemoved(), "This cluster is no member any more: "+v.NameConflict)
	note(v.NameConflict != "" && !v.SelfRemoved(), "Another cluster holds this cluster's name: "+v.NameConflict)
	note(!v.StoreSynced, "The policy store has not been read yet ("+v.Store.Reason+"). Members, services and policies may be missing or out of date.")
	note(v.StoreSynced && !v.Store.Connected && v.Store.Age >= storeStaleAfter,
		"The policy store was last heard "+v.Store.Age.Round(time.Second).String()+" ago ("+v.Store.Reason+"). Members, policies, drains and drills are as of then.")
	note(!v.Gossip.Running, "Gossip is not running ("+v.Gossip.Reason+"). Other clusters' health and latency are not updated.")
	note(!slices.ContainsFunc(v.Gateways, func(g reconcile.GatewayView) bool { return g.Connected }), "No gateway reports to this operator. This cluster's traffic and latency are unknown.")
	note(v.APIServerLost, "This cluster's API server does not answer. Local endpoints are as last seen.")
	note(v.LeaseLost && !v.APIServerLost, "This cluster's API server delays or refuses writes. Endpoints are current; imports, policies and promotions wait.")
	const shown = 3
	holds, failed := v.HoldStatus(), slices.DeleteFunc(v.FailedDestinations(), func(j federation.Judgement) bool { return j.Live })
	for _, h := range holds[:min(len(holds), shown)] {
		out = append(out, strings.ReplaceAll(h.String(), "`", `"`)+".")
	}
	for _, j := range failed[:min(len(failed), shown)] {
		out = append(out, j.String()+".")
	}
	note(max(len(holds), len(failed)) > shown, `There are more: "causewayctl status" lists them.`)
	return out
}

// A map shows what a reader can take in. The rest is counted, and a click away.
const (
	maxMapNodes = 24
	maxMapEdges = 40
	// maxMapNamespaces bounds the namespaces that are offered.
	maxMapNamespaces = 200
)

// drawMap sums the pairs up for a view. causes has the gravest diagnosis of each service that has one.
func drawMap(pairs []explain.Pair, causes map[string]explain.Diagnosis, view mapView) serviceMap {
	services, sizes := map[string]bool{}, map[string]int{}
	for i := range pairs {
		services[callerOf(&pairs[i])], services[pairs[i].Service] = true, true
	}
	delete(services, otherClients)
	for service := range services {
		sizes[namespaceOf(service)]++
	}
	nodeOf := func(service string) string {
		if view.around != "" || namespaceOf(service) == view.namespace || view.namespace == "" && (len(services) < maxMapNodes || len(sizes) == 1) {
			return service
		}
		return namespaceOf(service)
	}
	out := serviceMap{Services: len(services), Namespaces: first(slices.Sorted(maps.Keys(sizes)), maxMapNamespaces), Nodes: []mapNode{}}
	edges := view.edges(pairs, nodeOf)
	shown, kept := keepReadable(edges)
	out.Edges, out.Omitted = kept, len(edges)-len(kept)
	for namespace := range sizes {
		if nodeOf(namespace+"/") == namespace && view.namespace == "" && len(shown) < maxMapNodes {
			shown[namespace] = true // its calls may all stay inside
		}
	}
	gravest := map[string]explain.Diagnosis{}
	for _, service := range slices.Sorted(maps.Keys(causes)) {
		if was := gravest[nodeOf(service)]; causes[service].Graver(&was) {
			gravest[nodeOf(service)] = causes[service]
		}
	}
	for _, id := range slices.Sorted(maps.Keys(shown)) {
		out.Nodes = append(out.Nodes, mapNode{ID: id, Services: sizes[id], Cause: gravest[id].Cause, Failing: gravest[id].Failing > 0})
	}
	return out
}

// keepReadable takes edges in their order while they fit, and returns them with their nodes.
func keepReadable(edges []*mapEdge) (nodes map[string]bool, kept []mapEdge) {
	nodes, kept = map[string]bool{}, []mapEdge{}
	for _, e := range edges {
		needed := 0
		for _, id := range []string{e.From, e.To} {
			if !nodes[id] {
				needed++
			}
		}
		if len(kept) < maxMapEdges && len(nodes)+needed <= maxMapNodes && (e.hops == 0 || needed < 2) {
			nodes[e.From], nodes[e.To], kept = true, true, append(kept, *e)
		}
	}
	slices.SortFunc(kept, func(a, b mapEdge) int { return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To)) })
	return nodes, kept
}

func (c *Console) serveMap(w http.ResponseWriter, r *http.Request) {
	now, view := c.observe(), mapView{around: r.URL.Query().Get("around"), namespace: r.URL.Query().Get("namespace")}
	causes := map[string]explain.Diagnosis{}
	var centre *explain.Diagnosis
	var centreTone tone
	for _, port := range slices.SortedFunc(maps.Keys(now.Decisions), federation.ServicePort.Compare) {
		d, known := now.Diagnoser().Diagnosis(port)
		service := port.Service.String()
		if was := causes[service]; known && d.Cause != explain.CauseUndecided && d.Graver(&was) {
			causes[service] = d
		}
		if known && service == view.around && (centre == nil || d.Graver(centre)) {
			centre, centreTone = &d, now.port(now.Decisions[port], reconcile.PortTraffic{}).Tone
		}
	}
	graph := now.Diagnoser().CallGraph()
	out := drawMap(now.Diagnoser().Pairs(graph), causes, view)
	out.Partial, out.Diagnosis, out.Tone = graph.Partial, centre, centreTone
	writeJSON(w, out)
}

// maxListedPorts bounds the answer to GET /api/services; its filter finds the others.
const maxListedPorts = 200

func (c *Console) serveServices(w http.ResponseWriter, r *http.Request) {
	filter := strings.ToLower(r.URL.Query().Get("filter"))
	now := c.observe()
	matches := slices.DeleteFunc(now.ports(nil), func(p port) bool {
		text := p.Service + ":" + p.Port + " " + string(p.To.Cluster) + " " + string(p.To.Region) + " " + string(p.State) + " " + string(p.Objectives.State) + " " + string(p.Cause)
		return !strings.Contains(strings.ToLower(text), filter)
	})
	writeJSON(w, struct {
		Matches int    `json:"matches"`
		Ports   []port `json:"ports"`
		// Denied are the first services that are not imported because of access rules.
		Denied []string `json:"denied,omitempty"`
	}{len(matches), first(matches, maxListedPorts), first(now.denied(filter), maxListedPorts)})
}

// serveService answers with no port for a service that the cluster does not import.
func (c *Console) serveService(w http.ResponseWriter, r *http.Request) {
	writeJSON(w, c.observe().ports(&federation.ServiceName{Namespace: r.PathValue("namespace"), Name: r.PathValue("name")}))
}
