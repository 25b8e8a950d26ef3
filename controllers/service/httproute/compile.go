package httproute

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayapi "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
)

// maxTotalSize bounds the size of all ports' rules, which every gateway receives in its first table.
const maxTotalSize = 8 << 20

// reasonConflicted is the reason that GEP-1294 gives to a route that one of another kind displaces.
const reasonConflicted gatewayapi.RouteConditionReason = "Conflicted"

// compilation is all routes of the cluster, with the rules that they give each port.
type compilation struct {
	rules    map[federation.ServicePort][]httprule.Rule
	outcomes []outcome

	directory directory
	claims    map[federation.ServicePort]claim
	totalSize int
	// share bounds the size of each namespace. wanted is what each asks for, and granted what it has got.
	share           int
	wanted, granted map[string]int
}

// claim is what the routes that were accepted so far have of a port.
type claim struct {
	first *route
	size  int
}

// outcome is what became of a route at each parent that is Causeway's.
type outcome struct {
	route   *route
	parents []parentOutcome
}

type parentOutcome struct {
	ref gatewayapi.ParentReference
	// problem is one of the parent as a whole.
	problem *problem
	// attachments has one for each selected port.
	attachments []attachment
}

type attachment struct {
	*translation
	// refusal is nil if the rules are among the port's.
	refusal *problem
}

// compile sorts routes.
func compile(d directory, routes []*route) *compilation {
	slices.SortFunc(routes, compareRoutes)
	c := compileWithin(d, routes, maxTotalSize)
	if share := namespaceShare(c.wanted); share < maxTotalSize {
		return compileWithin(d, routes, share)
	}
	return c
}

func compileWithin(d directory, routes []*route, share int) *compilation {
	c := &compilation{directory: d, rules: map[federation.ServicePort][]httprule.Rule{}, claims: map[federation.ServicePort]claim{},
		share: share, wanted: map[string]int{}, granted: map[string]int{}}
	for _, r := range routes {
		c.outcomes = append(c.outcomes, c.add(r))
	}
	for port, rules := range c.rules {
		if r := c.claims[port].first; len(rules) == 0 { // a port without rules would send all requests to the parent
			c.rules[port] = []httprule.Rule{{Name: fmt.Sprintf("%s/%s/0", r.kind, r.GetName()), Invalid: "no match is valid: see the route's status"}}
		}
		slices.SortStableFunc(rules, func(a, b httprule.Rule) int { return compareMatches(&a.Match, &b.Match) })
	}
	return c
}

func (c *compilation) add(r *route) outcome {
	out := outcome{route: r}
	attached := map[federation.ServicePort]attachment{} // a Service and its import may both be parents
	for _, ref := range r.parents {
		ports, p := c.directory.parentPorts(r, ref)
		if len(ports) == 0 && p == nil {
			continue
		}
		parent := parentOutcome{ref: ref, problem: p}
		for _, port := range ports {
			if _, done := attached[port]; !done {
				t := translateOrRefuse(c.directory, r, port)
				attached[port] = attachment{t, c.attach(r, t)}
			}
			parent.attachments = append(parent.attachments, attached[port])
		}
		out.parents = append(out.parents, parent)
	}
	return out
}

// attach gives a port all of a route's rules, or says why it gets none.
func (c *compilation) attach(r *route, t *translation) *problem {
	held, size := c.claims[t.port], 0
	for i := range t.rules {
		size += t.rules[i].Size()
	}
	switch count := len(c.rules[t.port]) + len(t.rules); {
	case r.unusable != nil:
		return r.unusable
	case len(r.rules) == 0:
		return problemf(gatewayapi.RouteReasonUnsupportedValue, "the route has no rules: add one")
	case t.invalid != nil && !slices.ContainsFunc(r.parents, r.inForceFor):
		return t.invalid
	case held.first != nil && held.first.kind != r.kind:
		return problemf(reasonConflicted, "the %s %s displaces it on %s: give each route's parentRef a port of its own", held.first.kind, held.first.GetName(), t.port)
	case count > httprule.MaxRules:
		return problemf(gatewayapi.RouteReasonUnsupportedValue, "with the older routes, %s would have %d matches, and the limit is %d: remove some", t.port, count, httprule.MaxRules)
	case held.size+size > httprule.MaxSize:
		return problemf(gatewayapi.RouteReasonUnsupportedValue, "with the older routes, the rules of %s would have %d bytes, and the limit is %d: remove some", t.port, held.size+size, httprule.MaxSize)
	}
	namespace := r.GetNamespace()
	if c.wanted[namespace] += size; c.granted[namespace]+size > c.share || c.totalSize+size > maxTotalSize {
		return problemf(gatewayapi.RouteReasonUnsupportedValue, "the cluster's rules exceed their limit of %d bytes, and this namespace's would have %d, where its share is %d: remove some",
			maxTotalSize, c.granted[namespace]+size, c.share)
	}
	c.granted[namespace] += size
	c.rules[t.port] = append(c.rules[t.port], t.rules...)
	c.claims[t.port], c.totalSize = claim{cmp.Or(held.first, r), held.size + size}, c.totalSize+size
	return nil
}

// refused describes the routes that apply to no port of a parent, unless they are left to another, and those with rules that serve no request.
func (c *compilation) refused() (out []string) {
	for _, o := range c.outcomes {
		if r := o.route; r.unusable != nil && len(r.parents) == 0 {
			out = append(out, fmt.Sprintf("the %s %s has no effect: %s", r.kind, client.ObjectKeyFromObject(r), r.unusable.message))
		}
		for _, parent := range o.parents {
			why := parent.problem
			if len(parent.attachments) > 0 {
				why = parent.attachments[0].refusal
			}
			applies := slices.ContainsFunc(parent.attachments, func(a attachment) bool { return a.refusal == nil })
			if !applies && why.reason != reasonConflicted {
				out = append(out, fmt.Sprintf("the %s %s has no effect on %s: %s", o.route.kind, client.ObjectKeyFromObject(o.route), parent.ref.Name, why.message))
			}
			if p := parent.unserved(); p != nil {
				out = append(out, fmt.Sprintf("the %s %s fails requests to %s: %s", o.route.kind, client.ObjectKeyFromObject(o.route), parent.ref.Name, p.message))
			}
		}
		for _, ref := range o.route.parents {
			if why := c.directory.mistake(o.route, ref); why != "" {
				out = append(out, fmt.Sprintf("the %s %s has no effect on %s: %s", o.route.kind, client.ObjectKeyFromObject(o.route), ref.Name, why))
			}
		}
	}
	return out
}

// compareMatches puts the match that takes precedence first. The matches of a port are all of one kind, so the
// criteria of the other kind tie.
func compareMatches(a, b *httprule.Match) int {
	return cmp.Or(
		cmp.Compare(pathRank(a.Path), pathRank(b.Path)), cmp.Compare(prefixLength(b.Path), prefixLength(a.Path)),
		cmp.Compare(min(len(b.Method), 1), min(len(a.Method), 1)),
		cmp.Compare(len(b.GRPCService.Value), len(a.GRPCService.Value)), cmp.Compare(len(b.GRPCMethod.Value), len(a.GRPCMethod.Value)),
		cmp.Compare(len(b.Headers), len(a.Headers)), cmp.Compare(len(b.Query), len(a.Query)),
	)
}

// pathRank has expressions before prefixes. Gateway API leaves their place open, and the prefix / would hide them.
func pathRank(path httprule.Text) int {
	return slices.Index([]httprule.MatchType{httprule.Exact, httprule.Regexp, httprule.Prefix}, path.Type)
}

// prefixLength does not count a trailing slash, which means nothing in a prefix.
func prefixLength(path httprule.Text) int {
	if path.Type != httprule.Prefix {
		return 0
	}
	return len(strings.TrimSuffix(path.Value, "/"))
}
