package reconcile

import (
	"fmt"
	"maps"
	"path"
	"reflect"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// HTTPRules are this cluster's HTTPRoutes and GRPCRoutes in compiled form.
type HTTPRules struct {
	// Epoch is the leader term in which they were read. In any other, the first table waits; see rulesWait.
	Epoch uint64
	// ByPort has each parent's rules in the order of precedence.
	ByPort map[federation.ServicePort][]httprule.Rule
	// Warnings describe the routes that are not among them.
	Warnings []string
}

// pending says that a controller provides rules, and has not read them in this leader term. h may be nil.
func (h *HTTPRules) pending(epoch uint64) bool { return h != nil && h.Epoch != epoch }

// BackendUse says that a rule of Parent sends requests, or copies of them, to Backend.
type BackendUse struct {
	Parent, Backend federation.ServicePort
	Mirror          bool
}

// BackendRefusal is why a BackendUse is invalid.
type BackendRefusal struct {
	// NotImported says that the table lacks the backend. Otherwise a residency or a fence forbids the use.
	NotImported bool
	Message     string
}

// HTTPRouting is what the last table has made of the HTTPRules. It is immutable.
type HTTPRouting struct {
	// Rules are those in the table. A parent that is not imported has none.
	Rules   map[federation.ServicePort][]httprule.Rule
	Refused map[BackendUse]BackendRefusal

	declared *HTTPRules
}

// Follows says whether the table was made from these rules.
func (h *HTTPRouting) Follows(rules *HTTPRules) bool { return reflect.DeepEqual(h.declared, rules) }

// Warnings are those of the HTTPRules.
func (h *HTTPRouting) Warnings() []string {
	if h.declared == nil {
		return nil
	}
	return h.declared.Warnings
}

// Routes names, for each port, the routes that have it as their parent or as a backend: "HTTPRoute/orders".
func (h *HTTPRouting) Routes() map[federation.ServicePort][]string {
	out := map[federation.ServicePort][]string{}
	for parent, rules := range h.Rules {
		for i := range rules {
			route := path.Dir(rules[i].Name)
			out[parent] = append(out[parent], route)
			for n := range rules[i].Backends {
				if b := &rules[i].Backends[n]; b.Invalid == "" {
					out[b.Port] = append(out[b.Port], route)
				}
			}
		}
	}
	for port, routes := range out {
		out[port] = slices.Compact(slices.Sorted(slices.Values(routes)))
	}
	return out
}

// httpRouter puts the rules into each table. It checks them against that same table, so that no table has a
// parent's stricter residency without the refusal of a backend that lacks it.
type httpRouter struct {
	current HTTPRouting
	// routes were made from plain and access.
	plain, routes map[federation.ServicePort]table.Route
	access        map[federation.ServiceName]*access.Rules
}

// attach adds the rules to a table that is not published yet, and already has its access rules.
func (h *httpRouter) attach(t *table.Table, declared *HTTPRules) {
	if declared == nil || len(declared.ByPort) == 0 {
		*h = httpRouter{current: HTTPRouting{declared: declared}}
		return
	}
	if declared != h.current.declared || !federation.SameMap(h.plain, t.Routes) || !federation.SameMap(h.access, t.Access) {
		h.plain, h.access, h.routes = t.Routes, t.Access, maps.Clone(t.Routes)
		h.current = HTTPRouting{Rules: map[federation.ServicePort][]httprule.Rule{}, Refused: map[BackendUse]BackendRefusal{}, declared: declared}
		for port, rules := range declared.ByPort {
			if parent, imported := t.Routes[port]; imported {
				check := backendCheck{table: t, parent: &parent, refused: h.current.Refused, verdicts: map[BackendUse]string{}}
				parent.HTTPRules = check.rules(rules)
				h.routes[port], h.current.Rules[port] = parent, parent.HTTPRules
			}
		}
	}
	t.Routes = h.routes
}

// backendCheck judges the backends and mirrors of one parent. It marks the parent if one of them needs callers,
// since a gateway identifies a client before it has read a request.
type backendCheck struct {
	table    *table.Table
	parent   *table.Route
	refused  map[BackendUse]BackendRefusal
	verdicts map[BackendUse]string
}

// rules returns the rules with refused backends marked, and without refused mirrors.
func (c *backendCheck) rules(declared []httprule.Rule) []httprule.Rule {
	rules := slices.Clone(declared)
	for i := range rules {
		r := &rules[i]
		r.Filters.Mirrors, r.Backends = c.mirrors(r.Filters.Mirrors), slices.Clone(r.Backends)
		for n := range r.Backends {
			if b := &r.Backends[n]; b.Invalid == "" {
				b.Invalid, b.Filters.Mirrors = c.refusal(b.Port, false), c.mirrors(b.Filters.Mirrors)
			}
		}
	}
	if len(c.refused) == 0 {
		return declared // tables compare the same slice in constant time
	}
	return rules
}

func (c *backendCheck) mirrors(declared []httprule.Mirror) (allowed []httprule.Mirror) {
	for _, m := range declared {
		if c.refusal(m.Port, true) == "" {
			allowed = append(allowed, m)
		}
	}
	return allowed
}

// refusal returns "" for a port that the parent's requests may be sent to.
func (c *backendCheck) refusal(port federation.ServicePort, mirror bool) string {
	use := BackendUse{c.parent.Port, port, mirror}
	if verdict, judged := c.verdicts[use]; judged {
		return verdict
	}
	backend, imported := c.table.Routes[port]
	var verdict string
	switch stricter := stricterResidency(c.parent.Residencies, backend.Residencies); {
	case !imported:
		verdict = fmt.Sprintf("%s is not imported in this cluster: see `causewayctl explain %[1]s`", port)
	case stricter != nil:
		verdict = fmt.Sprintf("%s has a weaker residency than %s sets for %s: give it the same rule", port, stricter.Policy, c.parent.Port.Service)
	case mirror && backend.Fence.On:
		verdict = fmt.Sprintf("%s has an active cluster, where copies would repeat writes: mirror to an export without a fence", port)
	default:
		c.parent.NeedsCallers = c.parent.NeedsCallers || c.table.CallerNeeded(&backend)
	}
	if c.verdicts[use] = verdict; verdict != "" {
		c.refused[use] = BackendRefusal{NotImported: !imported, Message: verdict}
	}
	return verdict
}

// stricterResidency returns a residency of the parent that forbids what the backend's together allow, or nil.
// It compares rules and not today's members, since a cluster may join anywhere.
func stricterResidency(parent, backend []table.BoundResidency) *table.BoundResidency {
	var all federation.Residency
	for i := range backend {
		r := &backend[i]
		all.AllowedRegions = allowedByBoth(all.AllowedRegions, r.AllowedRegions)
		all.AllowedJurisdictions = allowedByBoth(all.AllowedJurisdictions, r.AllowedJurisdictions)
		all.DeniedRegions = append(all.DeniedRegions, r.DeniedRegions...)
		all.DeniedJurisdictions = append(all.DeniedJurisdictions, r.DeniedJurisdictions...)
		if r.MaxPolicyAge > 0 && (all.MaxPolicyAge == 0 || r.MaxPolicyAge < all.MaxPolicyAge) {
			all.MaxPolicyAge = r.MaxPolicyAge
		}
	}
	for i := range parent {
		if parent[i].Tighter(all) {
			return &parent[i]
		}
	}
	return nil
}

// allowedByBoth intersects two lists, of which an empty one allows every place.
func allowedByBoth[T ~string](a, b []T) []T {
	if len(a) == 0 || len(b) == 0 {
		return slices.Concat(a, b)
	}
	if both := slices.DeleteFunc(slices.Clone(a), func(place T) bool { return !slices.Contains(b, place) }); len(both) > 0 {
		return both
	}
	return []T{""} // an unknown place is never allowed
}
