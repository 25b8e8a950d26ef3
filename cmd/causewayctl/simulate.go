package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// errBroken: a simulated loss is explain.Simulation.Broken. Exit code 2,
// and no message: the simulation is one.
var errBroken = errors.New("a loss would break something")

func simulateCommand(f *flags) *cobra.Command {
	var lose, except []string
	var load string
	var each, usersFollow bool
	cmd := &cobra.Command{
		Use:   "simulate --lose region=NAME | --each-region",
		Short: "Predict the effect of losing a region, a cluster or a zone",
		Long: `Predict where each service's connections would go if a region, cluster or zone were lost.
The result shows which clusters would be over capacity, which services would have no
eligible endpoints, and which residency rules exclude a remaining cluster. To tell
whether a cluster would be over capacity, the command needs the annotation
endpoint-connections on the service's exports, or --load. Nothing is changed.

Exits with 2 if a service that the loss affects would lose its last eligible endpoints,
miss an objective, or move to a cluster that is known to fail, or if its last drill for
that loss has failed. Exits with 1 on an error.
--each-region is meant for CI: it also exits with 2 if an availability objective cannot
be checked because capacity or load is unknown. Its output ends with each service's
standby clusters, their capacity, and the service's last drill.

Behind a global load balancer, the users of a lost region come to the remaining ones.
The result shows that load too, and with --users-follow the exit code depends on it.`,
		Example: `  causewayctl simulate --lose region=us-east
  causewayctl simulate --lose region=us-east --lose cluster=eu-west,service=shop/checkout
  causewayctl simulate --each-region --load calls.json -o json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			stay, err := federation.ParseServiceSet(except)
			if err != nil {
				return err
			}
			request := explain.SimulateRequest{Lose: lose, EachRegion: each, Except: stay}
			if load != "" {
				text, err := os.ReadFile(load)
				if err != nil {
					return fmt.Errorf("reading the load: %w", err)
				}
				if err := json.Unmarshal(text, &request.Calls); err != nil {
					return fmt.Errorf(`reading %s: %w; want {"shop/checkout": {"eu-west": 12}}: the endpoints that each cluster's calls keep busy`, load, err)
				}
			}
			return simulate(cmd.Context(), f, request, usersFollow)
		},
	}
	cmd.Flags().StringArrayVar(&lose, "lose", nil, "what is lost: region=NAME or cluster=NAME; append ,service=NAMESPACE/NAME to lose only that service there; or zone=NAME, and append ,cluster=NAME to lose the zone only in that cluster; repeat the flag to lose several together")
	cmd.Flags().StringSliceVar(&except, "except", nil, "services that are not lost and are left out of the result, as NAMESPACE/NAME; may be repeated")
	cmd.Flags().BoolVar(&each, "each-region", false, "simulate the loss of each region in turn, each time together with what --lose names")
	cmd.Flags().BoolVar(&usersFollow, "users-follow", false, "also exit with 2 if a cluster would be over capacity once the users of the lost clusters arrive at the remaining ones, or if that is unknown")
	cmd.Flags().StringVar(&load, "load", "", "JSON file that replaces the measured load with the number of endpoints that each calling cluster keeps busy: {\"shop/checkout\": {\"eu-west\": 12}}")
	return cmd
}

func simulate(ctx context.Context, f *flags, request explain.SimulateRequest, usersFollow bool) error {
	op, err := f.leader(ctx, f.context)
	if err != nil {
		return err
	}
	answer, err := op.Simulate(ctx, request)
	if err != nil {
		return err
	}
	text := func(w io.Writer) {
		if simulateText(w, answer); request.EachRegion {
			readinessText(w, answer)
		}
	}
	if err := f.print(answer, text); err != nil {
		return err
	}
	if slices.ContainsFunc(answer, func(s explain.Simulation) bool {
		return s.Broken || request.EachRegion && s.Unjudged || usersFollow && lacksHeadroom(s)
	}) {
		return errBroken
	}
	return nil
}

func simulateText(w io.Writer, answer []explain.Simulation) {
	for i, s := range answer {
		if i > 0 {
			say(w, "")
		}
		say(w, "Without %s, as predicted by cluster %s:", strings.Join(s.Lost, " and "), s.Cluster)
		if len(s.Services) == 0 {
			say(w, "  nothing changes: no service is exported there")
		}
		for _, one := range s.Services {
			impactText(w, one)
			breaksThroughText(w, one.Service, s.Calls)
		}
		callEffectsText(w, s.Calls)
		say(w, "\n%s", strings.TrimSpace(s.Headline+"\n"+verdictText(s)+headroomText(s.Services)))
	}
}

func impactText(w io.Writer, i explain.Impact) {
	say(w, "\n%s:%s", i.Service, portText(i.Port, i.Protocol))
	say(w, "  CALLER\tGOES TO\tWOULD GO TO")
	for _, c := range i.Callers {
		after := partsText(c.After)
		if c.Dark {
			after = "nowhere"
		}
		if c.Shed > 0 {
			after += fmt.Sprintf(", %.1f%% refused", 100*c.Shed)
		}
		say(w, "  %s\t%s\t%s", withEntry(c.Cluster, c.Entry), partsText(c.Before), after)
	}
	say(w, "  TARGET\tCAPACITY USED\tWOULD BE")
	for _, t := range i.Targets {
		say(w, "  %s\t%s\t%s", t.Cluster, usedText(t.Before), usedText(t.After))
	}
	surgeText(w, i)
	for _, cluster := range i.DarkAlready {
		say(w, "  %s has no eligible endpoints now, and would have none", cluster)
	}
	for _, cluster := range i.Held {
		say(w, "  %s", heldText(i.Service, string(cluster)))
	}
	rules := map[string]bool{}
	for _, c := range i.Callers {
		for _, rule := range c.Forbidden {
			rules[rule] = true
		}
	}
	for _, rule := range slices.Sorted(maps.Keys(rules)) {
		say(w, "  residency excludes %s", rule)
	}
	if len(i.HTTPRoutes) > 0 {
		say(w, "  %s routes requests from or to this port; the prediction is for this import alone", strings.Join(i.HTTPRoutes, ", "))
	}
	if len(i.Unjudged) > 0 {
		say(w, "  UNKNOWN whether the availability objective is met: no capacity or load is known for %s", strings.Join(i.Unjudged, ", "))
	}
	for _, broken := range i.Broken {
		say(w, "  BROKEN %s", broken)
	}
	say(w, "  Outcome: %s", strings.TrimSpace(i.Outcome.Label()+". "+i.Why+" "+i.Next))
}

func verdictText(s explain.Simulation) string {
	broken, dark, unjudged := 0, 0, 0
	for _, i := range s.Services {
		switch {
		case i.Breaks():
			broken++
		case len(i.DarkAlready) > 0:
			dark++
		case len(i.Unjudged) > 0:
			unjudged++
		}
	}
	switch {
	case broken > 0 && s.Calls != nil && len(s.Calls.BreaksThrough) > 0:
		return fmt.Sprintf("Service ports that would break: %d of %d. Services that would break through them: %d.", broken, len(s.Services), len(s.Calls.BreaksThrough))
	case broken > 0:
		return fmt.Sprintf("Service ports that would break: %d of %d.", broken, len(s.Services))
	case dark > 0:
		return fmt.Sprintf("Service ports that are affected: %d. The loss breaks none, but %d already have no eligible endpoints.", len(s.Services), dark)
	case unjudged > 0:
		return fmt.Sprintf("Service ports that are affected: %d. All keep eligible endpoints; the availability of %d cannot be checked.", len(s.Services), unjudged)
	case headroomText(s.Services) != "":
		return fmt.Sprintf("Service ports that are affected: %d. All keep eligible endpoints.", len(s.Services))
	}
	return fmt.Sprintf("Service ports that are affected: %d. All keep eligible endpoints and meet their objectives.", len(s.Services))
}

func partsText(parts map[string]float64) string {
	names := slices.SortedFunc(maps.Keys(parts), func(a, b string) int {
		return cmp.Or(cmp.Compare(parts[b], parts[a]), cmp.Compare(a, b))
	})
	out := make([]string, 0, len(names))
	for _, name := range names {
		out = append(out, fmt.Sprintf("%s %.1f%%", name, 100*parts[name]))
	}
	return orNone(strings.Join(out, ", "))
}

// usedText shows a part of a capacity; unknown is no number.
func usedText(part *float64) string {
	if part == nil {
		return "unknown"
	}
	over := ""
	if *part > 1 {
		over = " OVER"
	}
	return fmt.Sprintf("%.0f%%%s", 100**part, over)
}
