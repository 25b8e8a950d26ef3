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
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/adminapi"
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
	mux.HandleFunc("POST /api/whatif/{region}", c.serveWhatIf)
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
	// at is when the View was first seen, and began when this leader term was.
	at, began time.Time
	// events are those that the console has noted itself, the oldest first; revision grows with each.
	events            []event
	revision          uint64
	causes            failoverCauses
	homes             homes
	runs              watchedRuns
	outages, degraded episodes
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
	t := &c.timeline
	return moment{
		View: c.view, at: c.viewAt, began: t.began, events: t.events, revision: t.revision, causes: t.causes, homes: c.homes,
		runs: t.runs, outages: t.outages, degraded: t.degraded,
	}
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
		out = append(out, drillSummary{Name: name, Phase: runs[name].Phase, Began: runs[name].Began, Label: drillLabel(runs[name].Phase)})
	}
	slices.SortStableFunc(out, func(a, b drillSummary) int { return b.Began.Compare(a.Began) })
	writeJSON(w, first(out, maxEvents))
}

// serveDrill answers with null for a drill that has not run.
func (c *Console) serveDrill(w http.ResponseWriter, r *http.Request) {
	var report *drillReport
	if run, exists := c.deps.View().DrillRuns[r.PathValue("name")]; exists {
		report = reportOf(run)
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
	o := overview{
		Now: time.Now(), Revision: m.revision, AgeMS: time.Since(m.at).Milliseconds(), Version: version.String(), Replica: c.deps.Replica,
		Federation: c.deps.Federation(), Cluster: string(m.Self), Configured: m.Configured, Leading: m.Leading,
		Warnings: warnings(m.View), Regions: m.regions(pairs, failingClusters(ports)), Pairs: first(pairs, overviewPairs), TroubledPairs: troubled,
		Services: summarize(ports), Events: first(m.allEvents(), overviewEvents), PairLabels: pairLabels,
	}
	o.conclude(ports)
	writeJSON(w, o)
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

func (m moment) regions(pairs []explain.RegionPair, failing map[federation.ClusterName]bool) []region {
	byName, traffic := map[federation.Region]*region{}, m.RegionTraffic()
	var own federation.Region
	degraded := map[federation.ClusterName]string{}
	for name, c := range degradedClusters(m.View) {
		degraded[name] = c.String()
	}
	for _, one := range m.Members {
		r := byName[one.Region]
		if r == nil {
			r = &region{Name: one.Region, Requests: requestsOf(traffic[one.Region])}
			byName[one.Region] = r
		}
		if one.Self {
			r.Own, own = true, one.Region
		}
		r.Clusters = append(r.Clusters, m.cluster(&one, degraded[one.Name], failing[one.Name]))
	}
	for i, p := range pairs {
		if r := byName[federation.Region(p.To)]; r != nil && p.From == string(own) {
			r.Pair = &pairs[i]
		}
	}
	out := make([]region, 0, len(byName))
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		r := byName[name]
		r.Label, r.Down = r.label(), !slices.ContainsFunc(r.Clusters, func(c cluster) bool { return !c.unreachable() })
		r.Headline = string(name) + ": " + lowerFirst(r.Label.Text)
		out = append(out, *r)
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
	note(v.SelfRemoved(), "This cluster is no longer a member: "+v.NameConflict)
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
		out = append(out, h.String()+".")
	}
	for _, j := range failed[:min(len(failed), shown)] {
		out = append(out, j.String()+". Repair it and test it again to end this warning.")
	}
	note(max(len(holds), len(failed)) > shown, "There are more: `causewayctl status` lists them.")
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
		node := mapNode{ID: id, Services: sizes[id], Cause: gravest[id].Cause, Failing: gravest[id].Failing > 0}
		if why := gravest[id]; why.Cause != "" {
			node.Label = label{severity(routeOK, &why), diagnosisText(why.Cause)}
		}
		out.Nodes = append(out.Nodes, node)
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
	filter, now := r.URL.Query().Get("filter"), c.observe()
	found := slices.DeleteFunc(now.ports(nil), func(p port) bool { return !matches(p.searchText(), filter) })
	writeJSON(w, struct {
		Matches int    `json:"matches"`
		Ports   []port `json:"ports"`
		// Denied are the first services that are not imported because of access rules.
		Denied []string `json:"denied,omitempty"`
	}{len(found), first(found, maxListedPorts), first(now.denied(filter), maxListedPorts)})
}
