package console

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// answer is one of the overview's cards. Href is the fragment of the view that has the details.
type answer struct {
	Topic  string `json:"topic"`
	Tone   tone   `json:"tone"`
	Title  string `json:"title"`
	Detail string `json:"detail"`
	Href   string `json:"href"`
}

func href(segments ...string) string {
	for i := range segments {
		segments[i] = url.PathEscape(segments[i])
	}
	return "#/" + strings.Join(segments, "/")
}

func filtered[S ~string](state S) string { return href("services") + "?filter=" + string(state) }

// conclude sets the answers and the headline, from the other fields and all ports in the order of their urgency.
func (o *overview) conclude(ports []port) {
	o.Answers = []answer{o.health(), o.traffic(ports), o.latency(), o.objectives()}
	for i, topic := range []string{"Health", "Traffic", "Latency", "Objectives"} {
		o.Answers[i].Topic = topic
	}
	var troubles []string
	o.Tone = o.Answers[0].Tone
	for _, level := range []tone{toneBad, toneWarn} {
		for _, a := range o.Answers {
			if a.Tone == level {
				troubles, o.Tone = append(troubles, a.Title+"."), o.Tone.Worse(level)
			}
		}
	}
	switch {
	case len(troubles) > 0:
		o.Headline = strings.Join(first(troubles, 2), " ")
	case o.Tone == toneGood:
		o.Headline = "All regions are healthy."
	default:
		o.Headline = "The state of some regions is not known."
	}
}

// regionsWith returns the first region that passes a test, and the names of all that do.
func (o *overview) regionsWith(test func(*region) bool) (one *region, names []federation.Region) {
	for i := range o.Regions {
		if r := &o.Regions[i]; test(r) {
			one, names = cmp.Or(one, r), append(names, r.Name)
		}
	}
	return one, names
}

func (o *overview) health() answer {
	if r, names := o.regionsWith(func(r *region) bool { return r.Down }); r != nil {
		title := string(r.Name) + " is unreachable"
		if len(names) > 1 {
			title = explain.FewNames(names) + " are unreachable"
		}
		return answer{Tone: toneBad, Title: title, Detail: r.worst().story(o.Now), Href: href("regions", string(r.Name))}
	}
	for _, level := range []tone{toneBad, toneWarn, toneNone} {
		r, names := o.regionsWith(func(r *region) bool { return r.Label.Tone == level })
		if r == nil {
			continue
		}
		detail := r.worst().story(o.Now)
		if len(names) > 1 {
			detail = "Also " + explain.FewNames(names[1:])
		}
		return answer{Tone: level, Title: r.Headline, Detail: detail, Href: href("regions", string(r.Name))}
	}
	if len(o.Regions) == 0 {
		return answer{Tone: toneNone, Title: "No members known", Detail: "They are read from the policy store", Href: href()}
	}
	return answer{Tone: toneGood, Title: explain.Plural(len(o.Regions), "region", "regions") + " healthy", Detail: "Every cluster is reachable", Href: href("regions")}
}

// story is for how long the cluster has been in its state, and why. The evidence of a degraded one covers a time of its own.
func (c *cluster) story(now time.Time) string {
	switch {
	case c.Since.IsZero() || c.Degraded != "" && !c.Down && !c.Drained:
		return c.Evidence
	case c.Earlier:
		return fmt.Sprintf("For at least %s: %s", ageText(now.Sub(c.Since)), c.Evidence)
	}
	return fmt.Sprintf("For %s: %s", ageText(now.Sub(c.Since)), c.Evidence)
}

func (o *overview) latency() answer {
	if o.TroubledPairs == 0 {
		measured, _ := o.regionsWith(func(r *region) bool { return r.Pair != nil && r.Pair.RTTMS > 0 })
		if measured == nil && !slices.ContainsFunc(o.Pairs, func(p explain.RegionPair) bool { return p.RTTMS > 0 || p.P50MS > 0 }) {
			return answer{Tone: toneNone, Title: "Nothing measured", Detail: "No round trip between regions is known", Href: href("latency")}
		}
		return answer{Tone: toneGood, Title: "No link is slow", Detail: "Round trips between reachable regions are as usual", Href: href("latency")}
	}
	p := o.Pairs[0]
	a := answer{Tone: pairLabels[p.State].Tone.Worse(toneWarn), Href: href("latency", p.From, p.To)}
	switch p.State {
	case explain.PairSlow:
		a.Title, a.Detail = "is slow", explain.MillisText(p.RTTMS)+", usually "+explain.MillisText(p.UsualMS)
	case explain.PairLossy:
		a.Title, a.Detail = "loses packets", fmt.Sprintf("%.1f %% of segments are sent again", 100*p.Loss)
	case explain.PairStale:
		a.Title, a.Detail = "is not reported", "Last report "+ageText(time.Duration(p.AgeMS)*time.Millisecond)+" ago"
	default:
		a.Title, a.Detail = "is "+lowerFirst(cmp.Or(pairLabels[p.State].Text, string(p.State))), fmt.Sprintf("%d of %s down", p.LinksDown, explain.Plural(p.Links, "link", "links"))
	}
	if a.Title = p.From + " → " + p.To + " " + a.Title; o.TroubledPairs > 1 {
		a.Detail += "; " + explain.Plural(o.TroubledPairs-1, "more pair of regions needs", "more pairs of regions need") + " attention"
	}
	return a
}

func (o *overview) traffic(ports []port) answer {
	states := o.Services.States
	find := func(test func(*port) bool) *port {
		for i := range ports {
			if test(&ports[i]) {
				return &ports[i]
			}
		}
		return nil
	}
	in := func(state routeState) *port { return find(func(p *port) bool { return p.State == state }) }
	counted := func(t tone, state routeState, one, many, detail string) answer {
		return answer{Tone: t, Title: explain.Plural(states[state], "service "+one, "services "+many), Detail: detail, Href: filtered(state)}
	}
	named := func(p *port, title string) answer {
		return answer{Tone: p.Tone, Title: title, Detail: p.Finding, Href: href(append([]string{"services"}, strings.Split(p.Service, "/")...)...)}
	}
	// A failover nearly always fails some calls, and must show all the same.
	failing := find(func(p *port) bool { return p.Tone == toneBad && p.State != routeMoved })
	degraded := cmp.Or(find(func(p *port) bool { return p.Tone == toneBad && p.State == routeDegraded }), failing, in(routeDegraded))
	switch {
	case states[routeUnserved] > 0:
		detail := "No reachable cluster takes the traffic"
		if states[routeMoved] > 0 {
			detail += fmt.Sprintf("; %d more moved", states[routeMoved])
		}
		return counted(toneBad, routeUnserved, "is unserved", "are unserved", detail)
	case states[routeShedding] > 0:
		return counted(toneBad, routeShedding, "is shedding load", "are shedding load", "The remaining clusters lack capacity")
	case degraded != nil && degraded.State == routeDegraded && states[routeDegraded] > 0:
		return counted(degraded.Tone, routeDegraded, "is degraded", "are degraded", degraded.Degraded[0])
	case failing != nil:
		return named(failing, "Calls to "+failing.Service+" fail")
	case states[routeMoved] > 0:
		return o.moved(find(func(p *port) bool { return p.Tone == toneBad }))
	}
	for _, state := range []routeState{routeReturning, routeMoving} {
		if p, verb := in(state), lowerFirst(string(state)); states[state] > 0 {
			return counted(toneWarn, state, "is "+verb+": "+federation.WholePercent(*p.Progress), "are "+verb, p.Service+" "+p.Headline)
		}
	}
	switch troubled := find(func(p *port) bool { return p.Cause != "" }); {
	case states[routeSpilling] > 0:
		return counted(toneWarn, routeSpilling, "spills traffic", "spill traffic", "Too few endpoints are ready in the preferred cluster")
	case states[routeAdvised] > 0:
		return counted(toneWarn, routeAdvised, "should move", "should move", "The mode Advise leaves the move to you")
	case troubled != nil:
		return named(troubled, troubled.Service+": "+diagnosisText(troubled.Cause))
	case len(ports) == 0:
		return answer{Tone: toneNone, Title: "No services", Detail: "This cluster imports none", Href: href("services")}
	case states[routeReduced] > 0:
		return counted(toneInfo, routeReduced, "has fewer usable clusters", "have fewer usable clusters", cmp.Or(in(routeReduced).Finding, "Calls go to the best cluster that is left"))
	}
	return answer{Tone: toneGood, Title: "Nothing has moved", Detail: "Every service goes to its usual cluster", Href: href("services")}
}

// moved is the answer on traffic while services are away from home. failing is nil if no calls fail.
func (o *overview) moved(failing *port) answer {
	s := &o.Services
	to := explain.FewNames(s.MovedTo)
	if len(s.MovedTo) > 2 {
		to = fmt.Sprintf("%d regions", len(s.MovedTo))
	}
	var from []string
	for _, d := range s.MovedFrom {
		from = append(from, fmt.Sprintf("%s (%s)", d.Region, d.Why))
	}
	a := answer{Tone: toneWarn, Title: explain.Plural(s.States[routeMoved], "service", "services") + " moved to " + to, Detail: "From " + explain.FewNames(from), Href: filtered(routeMoved)}
	if failing != nil {
		a.Tone, a.Detail = toneBad, a.Detail+"; calls to "+failing.Service+" failed in the last 10 s"
	}
	return a
}

func (o *overview) objectives() answer {
	n := o.Services.Objectives
	descending := []struct {
		state            objectiveState
		one, many, alone string
		tally            string
	}{
		{objectiveBurning, "error budget is burning fast", "error budgets are burning fast", "Rollouts wait, and drills are refused", ""},
		{objectiveMissed, "service misses its objectives", "services miss their objectives", "In the last 5 minutes", "missed"},
		{objectiveLate, "service answers later than promised", "services answer later than promised", "In the last minute", "late"},
		{objectiveMet, "service meets its objectives", "services meet their objectives", "In the last 5 minutes", "met"},
		{objectiveUnknown, "service has too few calls to tell", "services have too few calls to tell", "Objectives are judged by real calls", "with too few calls to tell"},
	}
	for i, worst := range descending {
		if n[worst.state] == 0 {
			continue
		}
		var others []string
		for _, other := range descending[i+1:] {
			if n[other.state] > 0 {
				others = append(others, fmt.Sprintf("%d %s", n[other.state], other.tally))
			}
		}
		return answer{
			Tone: objectiveLabels[worst.state].Tone, Title: explain.Plural(n[worst.state], worst.one, worst.many),
			Detail: cmp.Or(strings.Join(others, ", "), worst.alone), Href: filtered(worst.state),
		}
	}
	return answer{Tone: toneNone, Title: "No objectives set", Detail: "Set spec.objectives in a RoutingPolicy", Href: href("services")}
}
