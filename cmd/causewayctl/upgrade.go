package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/causeway-mesh/causeway/cmd/internal/install"
	"github.com/causeway-mesh/causeway/federation/version"
)

func upgradeCommand(f *flags) *cobra.Command {
	i := &installFlags{flags: f}
	var o install.UpgradeOptions
	cmd := &cobra.Command{
		Use:   "upgrade [CONTEXT...]",
		Short: "Upgrade clusters to the version of this program, or change their chart values",
		Long: `Upgrade the clusters of the given contexts, or that of --context, to the version of this
program. All are checked first. They are then upgraded one at a time: the CRDs, then the
workloads, whose pods are replaced one by one. The command stops at the first cluster
that does not become ready.

A cluster keeps the chart values that were set, unless you give others; only the image
tag follows the version. Without a change of version, the command just applies your
values. It works for every Helm release named causeway. If Flux owns the release, the
command changes nothing, and prints what to put into the HelmRelease.`,
		Example: `  causewayctl upgrade us-east us-west eu-west
  causewayctl upgrade --context eu-west --set gateway.replicas=3`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, contexts []string) error {
			switch {
			case len(contexts) == 0:
				contexts = []string{f.contextName()}
			case f.context != "":
				return errors.New("give the contexts as arguments or with --context, not both")
			case len(contexts) > 1 && (f.output == "yaml" || slices.Contains(o.Overrides.Files, "-")):
				return errors.New("--output yaml and --values - work for one context at a time")
			}
			clusters, plans := make([]*install.Cluster, len(contexts)), make([]*install.Plan, len(contexts))
			for n, name := range contexts {
				var err error
				if clusters[n], err = i.cluster(name); err == nil {
					plans[n], err = clusters[n].PlanUpgrade(cmd.Context(), o)
				}
				if err != nil {
					return fmt.Errorf("%s: %w", name, err)
				}
			}
			for n, name := range contexts {
				warn("%s: from %s to %s", name, plans[n].From, version.Current())
				if note := changedDefault(plans[n].From); note != "" {
					warn("%s", note)
				}
				if err := i.carryOut(cmd.Context(), clusters[n], plans[n], fmt.Sprintf("%s is ready, with the images %s.", name, plans[n].Images)); err != nil {
					return fmt.Errorf("%s: %w", name, err)
				}
			}
			return nil
		},
	}
	i.addTimeout(cmd.Flags(), 10*time.Minute)
	i.addChart(cmd.Flags(), &o.ChartOptions)
	cmd.Flags().BoolVar(&o.Force, "force", false, "allow an older version, one that skips a release, another trust domain, or stopping the founder's policy store")
	return cmd
}

// changedDefault says which default changes with an upgrade from a version, or returns "".
func changedDefault(from string) string {
	if number := releaseOf(from+" ("+from+")", ""); number != "0.5.0" && !strings.HasSuffix(number, "0.4.0") { // an untagged version is its commit
		return ""
	}
	return "note: by default, only failures now move traffic; slowness and unusual statuses are reported. To keep the old behaviour, " +
		"set `degraded: Move` in a RoutingPolicy, or for all services run `causewayctl upgrade --set defaults.degraded=Move` in the cluster that has the defaults"
}
