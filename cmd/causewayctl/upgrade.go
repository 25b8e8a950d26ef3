package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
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
program. All are checked first, also by a dry run against their API servers. They are then
upgraded one at a time: the CRDs, then the workloads, whose pods are replaced one by one.
The command stops at the first cluster that does not become ready.

The command refuses to skip a release. It lists each object whose behaviour this version
changes, with what to do about it, and stops until you have done that. With
--accept-changes it goes on. --dry-run changes nothing and prints that list, also for an
installation that is no Helm release.

A cluster keeps the chart values that were set, unless you give others; only image.tag
and image.digests are reset when the version changes. Without a change of version, the
command applies your values. It works for a Helm release named causeway in
causeway-system, even one that you installed with helm. If Flux owns the release, the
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
			return i.upgrade(cmd.Context(), contexts, o)
		},
	}
	i.addTimeout(cmd.Flags(), 10*time.Minute)
	i.addChart(cmd.Flags(), &o.ChartOptions)
	cmd.Flags().BoolVar(&o.Force, "force", false, "allow an older version, one that skips a release, another trust domain, a region or jurisdiction that causewayctl cluster locate has not set, or stopping the built-in policy store in the federation's first cluster")
	cmd.Flags().BoolVar(&o.AcceptChanges, "accept-changes", false, "upgrade although objects will behave differently; --dry-run lists them")
	return cmd
}

// upgrade checks every cluster, and then upgrades them in turn.
func (i *installFlags) upgrade(ctx context.Context, contexts []string, o install.UpgradeOptions) error {
	o.DryRun = i.dryRun
	clusters, plans, faults := make([]*install.Cluster, len(contexts)), make([]*install.Plan, len(contexts)), make([]error, len(contexts))
	for n, name := range contexts {
		var err error
		if clusters[n], err = i.cluster(name); err == nil && i.dryRun {
			err = i.printChanges(ctx, name, clusters[n], o)
		}
		if err == nil {
			plans[n], err = install.PlanUpgrade(ctx, clusters[n], o)
		}
		if err != nil && (!i.dryRun || i.output == "yaml" || !errors.Is(err, install.ErrUnmanaged)) {
			faults[n] = fmt.Errorf("%s: %w", name, err)
		}
	}
	if err := errors.Join(faults...); err != nil {
		return err
	}
	for n, name := range contexts {
		plan := plans[n]
		if plan == nil { // a dry run of an installation that another tool upgrades
			continue
		}
		warn("%s: from %s to %s", name, plan.From, version.Current())
		if err := i.carryOut(ctx, clusters[n], plan, fmt.Sprintf("%s is ready, with the images %s.", name, plan.Images)); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// printChanges prints what an upgrade would change, as YAML. With -o yaml, standard output is the chart's.
func (i *installFlags) printChanges(ctx context.Context, name string, cluster *install.Cluster, o install.UpgradeOptions) error {
	changes, err := install.UpgradeChanges(ctx, cluster, o)
	switch {
	case err != nil:
	case len(changes) == 0:
		warn("%s: the upgrade changes the behaviour of no object", name)
	case i.output == "yaml":
		warn("%s", changes)
	default:
		_, err = fmt.Fprintf(i.out, "# In %q, the upgrade changes these:\n%s", name, changes)
	}
	return err
}
