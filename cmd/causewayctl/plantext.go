package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// signs begin a line: what becomes of a policy.
var signs = map[string]string{"Create": "+ create", "Update": "~ update", "Delete": "- delete", "Unchanged": "= unchanged", "Refused": "! REFUSED"}

// planText is a plan for people: policies, then services by consumer, then what was
// assumed, then the sum.
func planText(w io.Writer, p explain.Plan) {
	planDetailsText(w, p)
	say(w, "\n%s", p.Summary())
}

// intentText is planText for a command that goes on to carry the plan out.
func intentText(w io.Writer, p explain.Plan) {
	planDetailsText(w, p)
	say(w, "\n%s", strings.TrimSuffix(p.Summary(), "; nothing is written"))
}

func planDetailsText(w io.Writer, p explain.Plan) {
	for _, o := range p.Policies {
		planPolicyText(w, o)
	}
	for _, place := range p.Drains {
		say(w, "+ drain %s", place)
	}
	for _, z := range p.Zones {
		say(w, "  in %s: gateways %s; ready pods of exports: %d", z.Cluster, orNone(strings.Join(z.Gateways, ", ")), z.Pods)
		if z.Obstacle != "" {
			say(w, "! %s", z.Obstacle)
		}
	}
	for _, s := range p.Services {
		say(w, "")
		planServiceText(w, s)
	}
	for _, s := range p.Dormant {
		say(w, "\n~ %s  its rules change; no cluster exports it, so no traffic moves", s)
	}
	for _, s := range p.Homeless {
		say(w, "\n! %s  would have no eligible endpoints, except as a last resort", s)
	}
	for _, text := range slices.Concat([]string{p.DrainsActive, p.HeldHomes, p.CutOffHomes}, p.Misspelled, p.Stays) {
		if text != "" {
			say(w, "! %s", text)
		}
	}
	callEffectsText(w, p.Calls)
	say(w, "\nPredicted from what cluster %s knows:", p.Cluster)
	for _, a := range p.Assumes {
		say(w, "  %s", a)
	}
	if p.Stale != "" {
		say(w, "\nWARNING: %s", p.Stale)
	}
}

func say(w io.Writer, format string, args ...any) { _, _ = fmt.Fprintf(w, format+"\n", args...) }

func planPolicyText(w io.Writer, o explain.PlanPolicy) {
	sign := signs[o.Action]
	if sign == "" {
		sign = o.Action // of a newer operator
	}
	say(w, "%s policy %s%s", sign, o.Policy, note(o.Why))
	for _, c := range o.Loses {
		say(w, "    loses %s to the older policy %s (order %d)", contested(c), c.Other, c.Order)
	}
	for _, c := range o.Overrides {
		say(w, "    takes %s from the newer policy %s (order %d)", contested(c), c.Other, c.Order)
	}
	for _, s := range o.Unexported {
		say(w, "    WARNING: no cluster exports %s", s)
	}
	if o.Unplaced != "" {
		say(w, "    WARNING: %s", o.Unplaced)
	}
	for _, text := range o.Ineffective {
		say(w, "    WARNING: %s", text)
	}
	for _, hold := range o.Releases {
		say(w, "    releases the hold of %s", hold)
	}
	for i, wave := range o.Waves {
		planWaveText(w, i+1, wave)
	}
}

// contested names a service, or those of its settings that two policies disagree on.
func contested(c explain.PlanContest) string {
	if len(c.Settings) == 0 {
		return c.Service
	}
	return strings.Join(c.Settings, ", ") + " of " + c.Service
}

func planWaveText(w io.Writer, number int, wave explain.PlanWave) {
	name := fmt.Sprintf("wave %d", number)
	if wave.Rest {
		name += ", all remaining clusters"
	}
	if len(wave.Clusters) == 0 {
		say(w, "    %s: WARNING: selects no cluster that is not already in an earlier wave", name)
		return
	}
	say(w, "    %s: %s", name, strings.Join(wave.Clusters, ", "))
}

func planServiceText(w io.Writer, s explain.PlanService) {
	name := s.Service + ":" + portText(s.Port, s.Protocol)
	for _, c := range s.Consumers {
		say(w, "%s", shift(name, c))
		if before, after := tries(c.Before), tries(c.After); before != after {
			say(w, "      order before: %s", before)
			say(w, "      order after:  %s", after)
		}
		if c.Before.Rule != c.After.Rule || c.Before.Entry != c.After.Entry || c.Before.OnPartition != c.After.OnPartition ||
			c.Before.MaxRecordAgeMS != c.After.MaxRecordAgeMS || !slices.Equal(c.Before.Rules, c.After.Rules) {
			say(w, "      rules before: %s", rules(c.Before))
			say(w, "      rules after:  %s", rules(c.After))
		}
	}
	planSettingsText(w, name, s.Consumers)
	if s.Moved > 0 || !slices.ContainsFunc(s.Consumers, func(c explain.PlanConsumer) bool { return len(c.After.ClusterShare) > 0 }) { // it counts regions
		say(w, "  %s  from all %d clusters: %s -> %s (%s of new connections move)", name, s.Importers, shares(s.Before), shares(s.After), part(s.Moved))
	}
	destinationsText(w, s.Destinations)
	planHTTPText(w, name, s.Consumers)
	planDenialsText(w, name, s.Denials)
	for _, region := range s.Evacuates {
		say(w, "  %s  EVACUATES %s", name, region)
	}
}

// shift says in one line what becomes of one consumer's new connections.
func shift(name string, c explain.PlanConsumer) string {
	before, after := places(c.Before.Share), places(c.After.Share)
	switch {
	case len(c.After.Tiers) == 0 && len(c.Before.Tiers) > 0:
		return fmt.Sprintf("! %s  from %s:  %s -> no target left: new connections FAIL", name, c.Cluster, before)
	case len(c.After.ClusterShare) > 0 && !maps.Equal(c.Before.ClusterShare, c.After.ClusterShare):
		if len(c.Before.ClusterShare) > 0 {
			before = places(c.Before.ClusterShare)
		}
		return fmt.Sprintf("~ %s  from %s:  %s -> %s (by cluster)", name, c.Cluster, before, places(c.After.ClusterShare))
	case c.Moved == 0:
		return fmt.Sprintf("~ %s  from %s:  stays with %s", name, c.Cluster, before)
	}
	return fmt.Sprintf("~ %s  from %s:  %s -> %s (%s of new connections)", name, c.Cluster, before, after, part(c.Moved))
}

// places are the regions of a share; with their parts where there are several.
func places(share map[string]float64) string {
	if len(share) == 1 {
		for region := range share {
			return region
		}
	}
	return shares(share)
}

func shares(share map[string]float64) string {
	var out []string
	for _, region := range slices.Sorted(maps.Keys(share)) {
		out = append(out, region+" "+part(share[region]))
	}
	if len(out) == 0 {
		return "no target"
	}
	return strings.Join(out, ", ")
}

func part(p float64) string {
	if percent := 100 * p; percent > 0 && percent < 1 {
		return "< 1 %"
	}
	return federation.WholePercent(p)
}

// tries are the targets in order, which has the last resorts last; those of one tier are joined by +.
func tries(s explain.PlanSide) string {
	var out []string
	for _, lastResorts := range []bool{false, true} {
		for _, tier := range s.Tiers {
			var names []string
			for _, t := range tier {
				if t.LastResort == lastResorts {
					names = append(names, targetText(t, s.Held))
				}
			}
			if len(names) > 0 {
				out = append(out, strings.Join(names, " + "))
			}
		}
	}
	if len(out) == 0 {
		return "nothing"
	}
	return strings.Join(out, ", ")
}

func targetText(t explain.PlanTarget, held []string) string {
	name := fmt.Sprintf("%s (weight %d)", t.Cluster, t.Weight)
	if t.LastResort {
		name += " as a last resort"
	}
	if slices.Contains(held, t.Cluster) {
		name += " (awaiting failback)"
	}
	return name
}

func rules(s explain.PlanSide) string {
	first := fmt.Sprintf("%s; onPartition: %s", withEntry(s.Rule, s.Entry), s.OnPartition)
	if s.MaxRecordAgeMS > 0 {
		first += "; maxRecordAge: " + age(s.MaxRecordAgeMS)
	}
	return strings.Join(append([]string{first}, s.Rules...), "; ")
}
