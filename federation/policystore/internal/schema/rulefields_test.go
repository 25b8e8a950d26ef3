package schema

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/routefeed"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// effect is a set of places where a change of one field shows at once, in the federation of routerInputs.
type effect uint8

const (
	inWords effect = 1 << iota // Rules.Words, which status, plans and audit records show
	inTable
	inExplain
	inPodRoute // the route to one pod of a headless service, which routing builds separately
	inRouting  = inWords | inTable | inExplain
)

func (e effect) String() string {
	return fmt.Sprintf("{inWords: %t, inTable: %t, inExplain: %t, inPodRoute: %t}", e&inWords != 0, e&inTable != 0, e&inExplain != 0, e&inPodRoute != 0)
}

// ruleField is a change of one leaf of federation.Rules, from rules in which that leaf has a meaning.
type ruleField struct {
	from  federation.Rules
	to    any
	shows effect
}

func reads(calls ...federation.HTTPRead) federation.Rules {
	return federation.Rules{HTTP: federation.HTTPPolicy{Reads: federation.ReadsOf(calls)}}
}

func ruleFields() map[string]ruleField {
	type rules = federation.Rules
	var (
		none     rules
		weights  = rules{Weights: []federation.RegionWeight{{Region: "us-east", Weight: 1}, {Region: "us-west", Weight: 1}}}
		clusters = rules{ClusterWeights: []federation.ClusterWeight{{Cluster: "us-east", Weight: 1}, {Cluster: "us-west", Weight: 1}}}
		active   = rules{Active: federation.Active{Cluster: "us-east", Lease: time.Minute, Promotion: 1}}
		paused   = rules{Active: federation.Active{Cluster: "us-east", Lease: time.Minute, Promotion: 1, Paused: true}}
		cookie   = rules{HTTP: federation.HTTPPolicy{Session: federation.HTTPSession{Cookie: "route"}}}
		secure   = rules{HTTP: federation.HTTPPolicy{Session: federation.HTTPSession{Cookie: "route", Secure: true}}}
		near     = rules{Near: []federation.ServiceName{{Namespace: "shop", Name: "cart"}}}
		retries  = rules{HTTP: federation.HTTPPolicy{Retries: &federation.HTTPRetries{Attempts: 1, Codes: []int{503}}}}
	)
	west := rules{Regions: []federation.Region{"us-west"}}
	entry := func(from federation.Region, order rules) rules {
		return rules{Callers: []federation.CallerOrder{order.OrderFor(federation.Wave{Regions: []federation.Region{from}})}}
	}
	return map[string]ruleField{
		"Callers.From.Regions":           {entry("us-east", west), []federation.Region{"eu-west"}, inRouting},
		"Callers.From.Clusters":          {entry("us-east", west), []federation.ClusterName{"eu-west"}, inRouting},
		"Callers.Regions":                {entry("eu-west", none), []federation.Region{"us-west"}, inRouting},
		"Callers.Weights.Region":         {entry("eu-west", weights), federation.Region("ap-south"), inRouting},
		"Callers.Weights.Weight":         {entry("eu-west", weights), uint32(9), inRouting},
		"Callers.Clusters":               {entry("eu-west", none), []federation.ClusterName{"us-west"}, inRouting},
		"Callers.ClusterWeights.Cluster": {entry("eu-west", clusters), federation.ClusterName("ap-south"), inRouting},
		"Callers.ClusterWeights.Weight":  {entry("eu-west", clusters), uint32(9), inRouting},
		"Callers.Unlisted":               {entry("eu-west", west), federation.UnlistedNever, inRouting},
		"Unlisted":                       {west, federation.UnlistedNever, inRouting},
		"HoldAfter":                      {none, time.Minute, inWords},        // it acts after a failure
		"Near.Namespace":                 {near, "data", inWords | inExplain}, // it acts once that service is exported
		"Near.Name":                      {near, "db", inWords | inExplain},
		"Regions":                        {none, []federation.Region{"us-west"}, inRouting},
		"Weights.Region":                 {weights, federation.Region("ap-south"), inRouting},
		"Weights.Weight":                 {weights, uint32(9), inRouting},
		"Clusters":                       {none, []federation.ClusterName{"us-west"}, inRouting},
		"ClusterWeights.Cluster":         {clusters, federation.ClusterName("ap-south"), inRouting},
		"ClusterWeights.Weight":          {clusters, uint32(9), inRouting},
		"Active.Cluster":                 {active, federation.ClusterName("us-west"), inRouting | inPodRoute},
		"Active.Lease":                   {active, 10 * time.Second, inWords}, // the exporter's fence reads it
		"Active.Paused":                  {active, true, inRouting | inPodRoute},
		"Active.Promotion":               {active, uint32(2), inWords}, // likewise
		"Active.Halted":                  {paused, true, 0},            // likewise; to users it is Paused
		"Active.Unnumbered":              {active, true, 0},            // only the order of promotions reads it
		"OnPartition":                    {none, federation.PartitionWithdraw, inRouting},
		"MaxRecordAge":                   {none, time.Second, inRouting},
		"MaxAddedLatency":                {none, 100 * time.Millisecond, inRouting},
		"BeyondLatency":                  {rules{MaxAddedLatency: 100 * time.Millisecond}, federation.BeyondServe, inRouting},
		"Spill.Threshold":                {none, uint16(900), inRouting},
		"Spill.Floor":                    {none, uint16(600), inRouting},
		"Spill.Ramp":                     {none, time.Minute, inWords | inTable},
		"Spill.Dwell":                    {none, time.Hour, inWords | inTable},
		"Mode":                           {none, federation.ModeManual, inRouting},
		"Residency.AllowedRegions":       {none, []federation.Region{"eu-west", "us-west"}, inRouting | inPodRoute},
		"Residency.DeniedRegions":        {none, []federation.Region{"us-east"}, inRouting | inPodRoute},
		"Residency.AllowedJurisdictions": {none, []federation.Jurisdiction{"EU"}, inRouting | inPodRoute},
		"Residency.DeniedJurisdictions":  {none, []federation.Jurisdiction{"US"}, inRouting | inPodRoute},
		"Residency.MaxPolicyAge":         {none, time.Hour, inRouting | inPodRoute},
		"Objectives.Availability":        {none, uint32(999_000), inWords | inTable},
		"Objectives.Responses":           {none, true, inWords | inTable},
		"Objectives.LatencyP99":          {none, time.Second, inWords | inTable},
		"Priority":                       {none, federation.PriorityLow, inWords | inTable},
		"HTTP.Timeout":                   {none, time.Minute, inRouting},
		"HTTP.PerTryTimeout":             {none, time.Second, inRouting},
		"HTTP.Retries.Attempts":          {retries, 5, inRouting},
		"HTTP.Retries.Codes":             {retries, []int{429}, inRouting},
		"HTTP.Retries.Backoff":           {retries, time.Second, inRouting},
		"HTTP.Reads.Calls.Service":       {reads(federation.HTTPRead{Service: "shop.Cart"}), "shop.Catalog", inRouting},
		"HTTP.Reads.Calls.Method":        {reads(federation.HTTPRead{Service: "shop.Cart"}), "Get", inRouting},
		"HTTP.Reads.Calls.Path":          {reads(federation.HTTPRead{Path: "/query"}), "/search", inRouting},
		"HTTP.Reads.Calls.Prefix":        {reads(federation.HTTPRead{Path: "/query"}), true, inRouting},
		"HTTP.Session.Header":            {none, "x-user", inRouting},
		"HTTP.Session.Cookie":            {none, "route", inRouting},
		"HTTP.Session.Secure":            {cookie, true, inRouting},
		"HTTP.Session.SameSite":          {secure, "None", inRouting},
		"HTTP.Session.Partitioned":       {secure, true, inRouting},
		"SilenceTimeout":                 {none, time.Minute, inWords | inTable | inPodRoute},
		"ConnectionDrain":                {none, federation.NeverDrain, inWords | inTable | inPodRoute},
		"FailureCodes":                   {none, []int{429}, inWords | inTable},
		"Reset":                          {none, []federation.Setting{federation.SettingOrder}, inWords}, // it acts below a broader policy
		"Degraded":                       {none, federation.DegradedReport, inRouting},
	}
}

// leaves returns the settable leaves of a value by their paths. It first gives the value pointers and
// lists of structs of its own, in which it follows the first element. Empty ones yield paths only.
func leaves(v reflect.Value, path string) map[string]reflect.Value {
	kind := v.Kind()
	switch {
	case kind == reflect.Struct:
		out := map[string]reflect.Value{}
		for field, value := range v.Fields() {
			maps.Copy(out, leaves(value, strings.TrimSuffix(path+"."+field.Name, ".CallSettings")))
		}
		return out
	case kind != reflect.Pointer && (kind != reflect.Slice || v.Type().Elem().Kind() != reflect.Struct):
		return map[string]reflect.Value{path[1:]: v}
	case v.IsNil():
		return leaves(reflect.New(v.Type().Elem()).Elem(), path)
	case kind == reflect.Pointer:
		own := reflect.New(v.Type().Elem())
		own.Elem().Set(v.Elem())
		v.Set(own)
		return leaves(own.Elem(), path)
	}
	v.Set(reflect.AppendSlice(reflect.Zero(v.Type()), v))
	return leaves(v.Index(0), path)
}

func TestEveryRuleFieldTakesEffect(t *testing.T) {
	fields := ruleFields()
	paths := slices.Sorted(maps.Keys(leaves(reflect.ValueOf(&federation.Rules{}).Elem(), "")))
	if diff := cmp.Diff(paths, slices.Sorted(maps.Keys(fields))); diff != "" {
		t.Fatalf("ruleFields must list every leaf of federation.Rules; see \"Add a field to a policy\" in CONTRIBUTING.md (-leaves +listed):\n%s", diff)
	}
	for path, field := range fields {
		t.Run(path, func(t *testing.T) {
			before, after := field.from, field.from
			leaves(reflect.ValueOf(&after).Elem(), "")[path].Set(reflect.ValueOf(field.to))
			if before.Identical(after) {
				t.Fatal("Rules.Identical misses the change")
			}
			// Both directions: what is taken out of a policy must go too.
			for _, change := range [][2]federation.Rules{{before, after}, {after, before}} {
				checkStore(t, change[0], change[1])
				checkIncrementalUpdate(t, change[0], change[1])
			}
			checkOnlyResidency(t, after)
			if got := effects(t, before, after) | podEffect(t, before, after); got != field.shows {
				t.Errorf("the change shows %v, want %v", got, field.shows)
			}
		})
	}
}

func checkoutPort() federation.ServicePort {
	return federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: "checkout"}, Port: 80}
}

func checkoutPolicy(rules federation.Rules, generation int64) *federation.Policy {
	return &federation.Policy{
		ID: federation.PolicyID{Origin: "eu-west", Namespace: "shop", Name: "checkout"}, Order: 1,
		PolicyVersion: federation.PolicyVersion{Generation: generation, Targets: []federation.ServiceName{checkoutPort().Service}, Rules: rules},
	}
}

// checkStore writes a policy over its previous value, as the store does.
func checkStore(t *testing.T, before, after federation.Rules) {
	t.Helper()
	var value []byte
	for i, rules := range []federation.Rules{before, after} {
		p := checkoutPolicy(rules, int64(i+1))
		var err error
		if value, err = EncodePolicy(p, value, nil); err != nil {
			t.Fatal(err)
		}
		read, err := DecodePolicy(Ref{Cluster: p.ID.Origin, Namespace: p.ID.Namespace, Name: p.ID.Name}, value, 1)
		if err != nil || !read.Identical(rules) {
			t.Errorf("the store's schema loses the field: %v (-written +read):\n%s", err, cmp.Diff(rules, read.Rules))
		}
	}
}

// checkOnlyResidency: a policy that is taken for a bare residency decides nothing else.
func checkOnlyResidency(t *testing.T, rules federation.Rules) {
	t.Helper()
	rules.Residency.MaxPolicyAge = time.Minute
	if got, want := rules.OnlyResidency(), rules.Identical(federation.Rules{Residency: rules.Residency}); got != want {
		t.Errorf("Rules.OnlyResidency is %t, want %t", got, want)
	}
}

// routerInputs has something for each rule to act on: us-east is near and half ready, us-west is far and
// has an old record, and the link to ap-south is dead.
func routerInputs(rules federation.Rules, generation int64) routing.Inputs {
	port := checkoutPort()
	in := routing.Inputs{
		Self: "eu-west", Federation: "prod", Policies: []*federation.Policy{checkoutPolicy(rules, generation)},
		Members:   map[federation.ClusterName]federation.Member{"eu-west": {Name: "eu-west", Region: "eu-west", TrustDomain: "d"}},
		Locations: map[federation.ClusterName]federation.Location{"eu-west": {Region: "eu-west", Jurisdiction: "EU"}},
		Exports:   map[federation.ServiceName][]federation.Export{},
		Health:    map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord{},
		Verdicts: map[federation.ClusterName]federation.Verdict{
			"us-east": {Kind: federation.Reachable, RTT: 64 * time.Millisecond}, "us-west": {Kind: federation.Reachable, RTT: 146 * time.Millisecond},
			"ap-south": {Kind: federation.LinkDown},
		},
		Egress: map[federation.ServicePort]routing.EgressPort{port: {Port: 20000, AppProtocol: "http"}},
	}
	for _, e := range []struct {
		cluster federation.ClusterName
		order   uint64
		ready   uint32
		age     time.Duration
	}{{"us-east", 1, 5, 0}, {"us-west", 2, 10, 5 * time.Second}, {"ap-south", 3, 10, 0}} {
		c := e.cluster
		in.Members[c] = federation.Member{Name: c, Region: federation.Region(c), TrustDomain: "d"}
		in.Locations[c] = federation.Location{Region: federation.Region(c), Jurisdiction: "US"}
		in.Exports[port.Service] = append(in.Exports[port.Service], federation.Export{
			Cluster: c, Service: port.Service, Order: e.order, Ports: []federation.ExportedPort{{Name: "http", Port: port.Port, Protocol: federation.TCP}},
		})
		in.Health[c] = map[federation.ServicePort]federation.HeldRecord{
			port: {HealthRecord: federation.HealthRecord{Cluster: c, Port: port, Ready: e.ready, Total: 10}, Age: e.age},
		}
	}
	return in
}

func checkIncrementalUpdate(t *testing.T, before, after federation.Rules) {
	t.Helper()
	var incremental, full routing.Router
	in := routerInputs(before, 1)
	incremental.Update(in, routing.News{}, time.Hour)
	full.Update(in, routing.News{}, time.Hour)
	in.Policies = []*federation.Policy{checkoutPolicy(after, 2)}
	incremental.Update(in, routing.News{}, time.Hour+time.Second)
	full.Update(in, routing.News{All: true}, time.Hour+time.Second)
	if diff := cmp.Diff(checkoutRoute(full.Table()), checkoutRoute(incremental.Table())); diff != "" {
		t.Errorf("Decision.alike or Route.Equal misses the field (-full +incremental update):\n%s", diff)
	}
}

// plainRoute is a Route without its method Equal, which is under test.
type plainRoute table.Route

func checkoutRoute(t table.Table) plainRoute { return plainRoute(t.Routes[checkoutPort()]) }

// effects also sends each table through the feed's encoding.
func effects(t *testing.T, before, after federation.Rules) (shows effect) {
	t.Helper()
	var tables [2]table.Table
	var explained [2][]explain.Service
	for i, rules := range []federation.Rules{before, after} {
		result, _ := routing.Compute(routerInputs(rules, 1), routing.State{}, time.Hour)
		tables[i], explained[i] = result.Table, explain.Explained([]routing.Decision{result.Decisions[checkoutPort()]})
		wire, err := routefeed.Encode(tables[i])
		if err != nil {
			t.Fatal(err)
		}
		received, err := routefeed.Decode(wire)
		if diff := cmp.Diff(checkoutRoute(tables[i]), checkoutRoute(received), cmpopts.EquateEmpty()); err != nil || diff != "" {
			t.Errorf("the feed loses the field: %v (-sent +received):\n%s", err, diff)
		}
	}
	if !slices.Equal(before.Words(), after.Words()) {
		shows |= inWords
	}
	if !cmp.Equal(checkoutRoute(tables[0]), checkoutRoute(tables[1])) {
		shows |= inTable
		if tables[0].Routes[checkoutPort()].Equal(tables[1].Routes[checkoutPort()]) {
			t.Error("Route.Equal misses the field, so the feed sends no update")
		}
	}
	if listed := !slices.Equal(explained[0][0].Settings, explained[1][0].Settings); listed != (shows&inWords != 0) {
		t.Errorf("explain lists the settings %v, and then %v", explained[0][0].Settings, explained[1][0].Settings)
	}
	if !cmp.Equal(explained[0], explained[1], cmpopts.IgnoreFields(explain.Service{}, "Settings")) {
		shows |= inExplain
	}
	return shows
}

// podEffect also sends each route to the pod through the feed's encoding.
func podEffect(t *testing.T, before, after federation.Rules) effect {
	t.Helper()
	pod := table.PodPort{Port: checkoutPort(), Pod: federation.PodID{Cluster: "us-east", Name: "checkout-0"}}
	var routes [2]plainRoute
	for i, rules := range []federation.Rules{before, after} {
		in := routerInputs(rules, 1)
		in.PodEgress = map[table.PodPort]uint16{pod: 20001}
		export := &in.Exports[pod.Port.Service][0]
		export.Pods = []federation.PodSet{{Ports: export.Ports, Pods: []federation.Pod{{Hostname: pod.Pod.Name, Ready: true}}}}
		result, _ := routing.Compute(in, routing.State{}, time.Hour)
		routes[i] = plainRoute(result.Table.PodRoutes[pod])
		wire, err := routefeed.Encode(result.Table)
		if err != nil {
			t.Fatal(err)
		}
		received, err := routefeed.Decode(wire)
		if diff := cmp.Diff(routes[i], plainRoute(received.PodRoutes[pod]), cmpopts.EquateEmpty()); err != nil || diff != "" {
			t.Errorf("the feed loses the field of a pod's route: %v (-sent +received):\n%s", err, diff)
		}
	}
	if cmp.Equal(routes[0], routes[1]) {
		return 0
	}
	return inPodRoute
}
