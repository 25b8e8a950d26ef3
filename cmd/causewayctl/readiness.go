package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation/explain"
)

// surgeText says what the remaining clusters get if the lost users come to them.
func surgeText(w io.Writer, i explain.Impact) {
	for _, t := range i.Targets {
		switch {
		case t.WithUsers != nil:
			say(w, "  with the lost clusters' users, %s would be at %s; it needs %d pods and has %d", t.Cluster, usedText(t.WithUsers), t.PodsNeeded, t.Pods)
		case t.PerPod > 0:
			say(w, "  with the lost clusters' users, each pod in %s would get %.1f times today's busiest pod's calls; to match that pod it needs %d pods and has %d",
				t.Cluster, t.PerPod, t.PodsNeeded, t.Pods)
		}
	}
}

// headroomText counts the ports that would be over capacity, and those of which that is unknown. It is empty if there are none.
func headroomText(services []explain.Impact) string {
	n := map[explain.Headroom]int{}
	for _, i := range services {
		n[i.Headroom]++
	}
	over, withUsers, unknown := n[explain.HeadroomOver], n[explain.HeadroomOverWithUsers], n[explain.HeadroomUnknown]
	if over+withUsers+unknown == 0 {
		return ""
	}
	return fmt.Sprintf(" Over capacity: %d, or %d with the lost clusters' users. Capacity unknown: %d.", over, over+withUsers, unknown)
}

// lacksHeadroom says whether some port that has callers is not known to fit once the lost users come along.
func lacksHeadroom(s explain.Simulation) bool {
	return slices.ContainsFunc(s.Services, func(i explain.Impact) bool { return len(i.Callers) > 0 && i.Headroom != explain.HeadroomEnough })
}

// readinessText sums up the losses of all regions.
func readinessText(w io.Writer, answer []explain.Simulation) {
	var all []explain.Impact
	var rows []string
	broken, unproven := 0, 0
	words := map[explain.Headroom]string{explain.HeadroomEnough: "yes", explain.HeadroomOver: "NO", explain.HeadroomOverWithUsers: "NOT with the lost clusters' users", explain.HeadroomUnknown: "unknown"}
	for _, s := range answer {
		for _, i := range s.Services {
			if all = append(all, i); i.Breaks() {
				broken++
			}
			if !i.Proof.Proves() {
				unproven++
			}
			rows = append(rows, fmt.Sprintf("%s:%s\t%s\t%s\t%s\t%s", i.Service, portText(i.Port, i.Protocol), strings.Join(s.Lost, " and "),
				cmp.Or(i.StandbyText(), "NONE"), orNone(words[i.Headroom]), proofText(i.Proof)))
		}
	}
	if !slices.ContainsFunc(all, func(i explain.Impact) bool { return i.Headroom != "" || len(i.Broken) > 0 }) {
		return
	}
	slices.Sort(rows)
	say(w, "\nSERVICE\tWITHOUT\tSTANDBY\tENOUGH CAPACITY\tLAST DRILL\n%s", strings.Join(rows, "\n"))
	podsText(w, all)
	say(w, "\nOf %d failovers, %d would break, and %d have not been confirmed by a drill.%s", len(all), broken, unproven, headroomText(all))
}

func proofText(p *explain.Proof) string {
	if p == nil {
		return "never"
	}
	when := fmt.Sprintf("%s (%s)", p.At.UTC().Format("2006-01-02 15:04 MST"), p.Drill)
	switch {
	case !p.Passed:
		return "FAILED " + when
	case p.Old:
		return "OLD " + when + ": its pods have been replaced"
	case p.ChecksOnly:
		return "passed " + when + ": checks, without a fault"
	}
	return "passed " + when + ": " + string(p.Evidence)
}

// podsText lists the pods that each cluster needs after its worst loss.
func podsText(w io.Writer, all []explain.Impact) {
	worst := map[string]explain.ImpactTarget{}
	for _, i := range all {
		for _, t := range i.Targets {
			if row := i.Service + "\t" + t.Cluster; t.PodsNeeded > worst[row].PodsNeeded {
				worst[row] = t
			}
		}
	}
	header := "\nSERVICE\tCLUSTER\tPODS\tNEEDED AFTER THE WORST LOSS\tJUDGED BY\n"
	for _, row := range slices.Sorted(maps.Keys(worst)) {
		by := "declared capacity"
		if worst[row].WithUsers == nil {
			by = "today's busiest pod"
		}
		say(w, "%s%s\t%d\t%d\t%s", header, row, worst[row].Pods, worst[row].PodsNeeded, by)
		header = ""
	}
}
